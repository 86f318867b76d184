package waits

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// waitKey is a key of a tablet.
type waitKey struct {
	tablet   uint32
	database uint8
	key      string
}

// conditionName identifies a condition. Two conditions that differ only in their timeouts have the same name.
type conditionName struct {
	tablet   uint32
	database uint8
	text     string
}

// nameOf returns the name of a condition.
func nameOf(t uint32, c *request.Command) conditionName {
	return conditionName{t, c.Database, c.Spec.Name + string(bytes.Join(c.Args[eval.ConditionStart:], []byte{0}))}
}

// condition is the question of a client to the leader of a tablet.
type condition struct {
	request.Command
	tablet uint32
	keys   []waitKey // in the order of the arguments; a key may be named twice
	rivals string    // see eval.Rivals
}

func newCondition(t uint32, cmd request.Command) condition {
	c := condition{Command: cmd, tablet: t, rivals: eval.Rivals(cmd.Args)}
	cmd.EachKey(func(database uint8, key []byte) bool {
		c.keys = append(c.keys, waitKey{t, database, string(key)})
		return true
	})
	return c
}

// questionOf returns the condition of a command that waits for data. ok is false for all other commands.
func questionOf(cmd *request.Command) (question request.Command, ok bool) {
	if !cmd.Waits() {
		return request.Command{}, false
	}
	question = request.NewCommand(cmd.Spec.Blocking.Condition(cmd.Args, 0, 0)...)
	question.Database = cmd.Database
	return question, true
}

// part returns the condition for the key at position i alone.
func (c *condition) part(i int) request.Command {
	one := c.Command
	if len(c.keys) > 1 {
		one.Args = eval.ConditionOf(c.Args, []int{i})
	}
	return one
}

// check evaluates a condition, or a part of one. An error counts as data for all clients, whose commands will report it.
func (w *Waits) check(t uint32, cmd request.Command) (ready int, o request.Outcome) {
	g := w.node.Replica(t)
	if g == nil || !g.Leading() {
		return 0, request.NotLeader
	}
	reply, o := g.Peek(w.node.Now, []request.Command{cmd})
	if o != request.Done {
		return 0, o
	}
	v, _, err := resp.Parse(reply)
	if err != nil || v.Kind != ':' {
		return eval.ForAll, request.Done
	}
	n, _ := resp.ParseInt(v.Text)
	return int(n), request.Done
}
