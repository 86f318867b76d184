package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Pipelines counts what the clients with pipelines have done. These send scripts, and MSET, MGET and DEL over tablets.
// Each client has its own keys, so it knows every reply in advance. It checks the promises:
//   - the commands on a key are executed in order and once, and their effects stay;
//   - a write that answers TRYAGAIN or CLUSTERDOWN has no effect, and no other write of its pipeline has one;
//   - after a failed write, the pipeline has no successful one on that key;
//   - EVALSHA finds a loaded script in every tablet, unless the script's home is out of reach.
type Pipelines struct {
	// Judged counts the replies that were compared with the expected ones, Scripts those of them to scripts.
	Judged, Scripts int
	// Redirected, Supplied, Divided, Enclosed and Skipped are the sums of all pipelines.
	Redirected, Supplied, Divided, Enclosed, Skipped int
}

// pipeliner is a client with pipelines.
type pipeliner struct {
	l      *Load
	name   int
	chance *rand.Rand
	keys   [pipelineKeys]*ownKey
	named  int    // number of keys and scripts so far
	loaded string // the text of a script that the cluster knows, or ""
	busy   bool
	last   bool // the final read has been sent
}

// ownKey is a counter that only one client uses.
type ownKey struct {
	name  string
	value int  // 0 while the key is absent
	lost  bool // a write with an unknown outcome may still change it
}

// ownCommand is a command with its model.
type ownCommand struct {
	args  []string
	keys  []*ownKey
	write bool
	// apply changes the keys, and returns the right reply.
	apply func() string
}

const (
	pipelineKeys   = 8
	pipelineLength = 10 // commands, at most
	pipelineThink  = 200 * ms
	// commandTrips is the number of round trips for an average command of a pipeline: two requests, each to a leader and its followers.
	commandTrips = 4
	// pipelineDelay bounds the time between the planning and the sending of a pipeline, in which a tablet may be split.
	pipelineDelay = 200 * ms

	countScript = "return redis.call('INCR', KEYS[1])"
	readScript  = "return redis.call('GET', KEYS[1])"
	// A script without declared keys begins in the tablet of its first argument.
	keylessScript = "return redis.call('INCR', ARGV[2])"
)

// pipeline starts clients with pipelines.
func (l *Load) pipeline(clients int) {
	for i := range clients {
		c := &pipeliner{l: l, name: i, chance: l.w.generator("pipelines of client %d", i)}
		l.pipeliners = append(l.pipeliners, c)
		c.pause()
	}
}

func (c *pipeliner) pause() { c.l.w.after(between(c.chance, 0, 2*pipelineThink), c.next) }

// next sends the client's next pipeline. The last one reads all its keys.
func (c *pipeliner) next() {
	w := c.l.w
	m := w.serving(c.chance)
	if m == nil {
		c.pause()
		return
	}
	for i, k := range c.keys {
		if k != nil && k.lost {
			c.l.unjudged++
		}
		if k == nil || k.lost {
			c.named++
			c.keys[i] = &ownKey{name: fmt.Sprintf("w%d.%d", c.name, c.named)}
		}
	}
	commands := []ownCommand{getAll(c.keys[:])}
	c.last, c.busy = !c.l.open, true
	if !c.last {
		commands = make([]ownCommand, 1+c.chance.IntN(pipelineLength))
		draw := c.draw
		if c.chance.IntN(4) == 0 {
			draw = c.drawMixed
		}
		for i := range commands {
			commands[i] = draw()
		}
	}
	var lines [][]string
	for _, cmd := range commands {
		lines = append(lines, cmd.args)
	}
	q := m.Plan(lines)
	w.after(between(c.chance, 0, pipelineDelay), func() {
		q.sendDrawn()
		c.await(q, commands)
	})
}

// await judges a pipeline when it is over.
func (c *pipeliner) await(q *Pipeline, commands []ownCommand) {
	w, p := c.l.w, q.p
	if q.Over() {
		c.judge(q, commands)
		c.busy = false
		if !c.last {
			c.pause()
		}
		return
	}
	if !p.paused && w.now-max(q.stepped, p.woke) > w.replyTimeout() {
		w.violate("a pipeline has no end after %v: %s at %s", w.replyTimeout(), commands[0].args, p.m.Name())
	}
	w.after(20*ms, func() { c.await(q, commands) })
}

// draw chooses a command.
func (c *pipeliner) draw() ownCommand {
	var keys []*ownKey
	for _, i := range c.chance.Perm(pipelineKeys)[:1+c.chance.IntN(4)] {
		keys = append(keys, c.keys[i])
	}
	k := keys[0]
	switch c.chance.IntN(10) {
	case 0:
		return readOne(k, "GET", k.name)
	case 1:
		return getAll(keys)
	case 2:
		return setAll(keys, 1+c.chance.IntN(1000))
	case 3:
		return deleteAll(keys)
	case 4:
		return increment(k, "EVAL", countScript, "1", k.name)
	case 5:
		return increment(k, "EVAL", keylessScript, "0", keys[len(keys)-1].name, k.name)
	case 6:
		return readOne(k, "EVAL_RO", readScript, "1", k.name)
	case 7, 8:
		if c.loaded != "" && c.chance.IntN(20) > 0 {
			return increment(k, "EVALSHA", digestOf(c.loaded), "1", k.name)
		}
		c.named++
		text := fmt.Sprintf("%s -- %d.%d", countScript, c.name, c.named) // no tablet has it
		return ownCommand{args: []string{"SCRIPT", "LOAD", text}, apply: func() string {
			c.loaded = text
			return bulk(digestOf(text))
		}}
	}
	return increment(k, "INCR", k.name)
}

// drawMixed chooses a read or a write of one of two keys, so that writes enclose reads. Some replies are too long for that.
func (c *pipeliner) drawMixed() ownCommand {
	k := c.keys[c.chance.IntN(2)]
	switch n := c.chance.IntN(10); {
	case n == 0:
		return getAll(slices.Repeat([]*ownKey{k}, 350))
	case n < 5:
		return readOne(k, "GET", k.name)
	}
	return increment(k, "INCR", k.name)
}

func digestOf(text string) string { return script.DigestOf([]byte(text)).String() }

// reply returns the reply to GET.
func (k *ownKey) reply() string {
	if k.value == 0 {
		return "_\r\n"
	}
	return bulk(strconv.Itoa(k.value))
}

func readOne(k *ownKey, args ...string) ownCommand {
	return ownCommand{args: args, keys: []*ownKey{k}, apply: k.reply}
}

func increment(k *ownKey, args ...string) ownCommand {
	return ownCommand{args: args, keys: []*ownKey{k}, write: true, apply: func() string {
		k.value++
		return fmt.Sprintf(":%d\r\n", k.value)
	}}
}

// withKeys returns the arguments of a command on several keys. Each key is followed by the same words.
func withKeys(name string, keys []*ownKey, words ...string) []string {
	args := []string{name}
	for _, k := range keys {
		args = append(append(args, k.name), words...)
	}
	return args
}

func getAll(keys []*ownKey) ownCommand {
	return ownCommand{args: withKeys("MGET", keys), keys: keys, apply: func() string {
		reply := fmt.Sprintf("*%d\r\n", len(keys))
		for _, k := range keys {
			reply += k.reply()
		}
		return reply
	}}
}

func setAll(keys []*ownKey, value int) ownCommand {
	return ownCommand{args: withKeys("MSET", keys, strconv.Itoa(value)), keys: keys, write: true, apply: func() string {
		for _, k := range keys {
			k.value = value
		}
		return "+OK\r\n"
	}}
}

func deleteAll(keys []*ownKey) ownCommand {
	return ownCommand{args: withKeys("DEL", keys), keys: keys, write: true, apply: func() string {
		n := 0
		for _, k := range keys {
			n, k.value = n+min(k.value, 1), 0
		}
		return fmt.Sprintf(":%d\r\n", n)
	}}
}

// judge compares the replies of a pipeline with the model.
func (c *pipeliner) judge(q *Pipeline, commands []ownCommand) {
	w, total := c.l.w, &c.l.pipelines
	total.Redirected, total.Supplied, total.Divided = total.Redirected+q.Redirected, total.Supplied+q.Supplied, total.Divided+q.Divided
	total.Enclosed, total.Skipped = total.Enclosed+q.Enclosed, total.Skipped+q.Skipped
	applied, retry := false, false
	var failed []*ownKey // by writes that were certainly not applied
	for i, cmd := range commands {
		reply := "-UNCERTAIN the connection broke"
		if q.Replies != nil {
			reply = q.Replies[i]
		}
		complain := func(why string) {
			w.violate("client %d at %s is answered %s to %s, command %d of its pipeline; %s",
				c.name, q.p.m.Name(), say(reply), strings.Join(cmd.args, " "), i+1, why)
		}
		refused := pipeline.Repeatable([]byte(reply))
		retry = retry || refused
		switch {
		case reply[0] == '-' && c.last:
			complain("the cluster has settled")
		case refused, strings.HasPrefix(reply, "-UNCERTAIN other commands"):
			if cmd.write && len(cmd.keys) == 1 {
				failed = append(failed, cmd.keys[0])
			}
		case strings.HasPrefix(reply, "-UNCERTAIN"):
			for _, k := range cmd.keys {
				k.lost = k.lost || cmd.write
			}
		case strings.HasPrefix(reply, "-NOSCRIPT") && q.homeless, strings.HasPrefix(reply, "-OOM") && c.l.mayLackRoom:
		default:
			applied = applied || cmd.write
			if cmd.write && slices.ContainsFunc(cmd.keys, func(k *ownKey) bool { return slices.Contains(failed, k) }) {
				complain("an earlier write to its key has failed")
			}
			if want := cmd.apply(); reply != want && !slices.ContainsFunc(cmd.keys, func(k *ownKey) bool { return k.lost }) {
				complain("want " + say(want))
			}
			total.Judged++
			if strings.HasPrefix(cmd.args[0], "EVAL") {
				total.Scripts++
			}
		}
	}
	if applied && retry {
		w.violate("client %d at %s is asked to repeat a pipeline with an applied write: %q", c.name, q.p.m.Name(), q.Replies)
	}
}
