package report

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// maxChanges is the number of changes that a node keeps, and maxChangeArgs bounds the bytes of the arguments of each.
	maxChanges, maxChangeArgs = 50, 512
	// spreadPause is the least time between two messages about this node's changes.
	spreadPause = time.Second
	// The pauses of CatchUp double from firstPause to lastPause.
	firstPause, lastPause = time.Second / 4, time.Minute
)

// changing maps the commands that count as changes to the command whose right shows their arguments. That command tells the same.
var changing = map[string][]string{
	"flushall": nil, "flushdb": nil, "swapdb": nil, "quord.setting": nil,
	"config|set":     {"CONFIG", "GET", "*"},
	"quord.keyspace": {"QUORD.KEYSPACE", "LIST"},
	"acl|setuser":    {"ACL", "LIST"}, "acl|deluser": {"ACL", "LIST"}, "quord.users": {"ACL", "LIST"},
}

// MayChange reports whether a name of the command table is that of a command that can be a Change.
func MayChange(name string) bool {
	_, listed := changing[name]
	return listed
}

// IsChange reports whether a command changes all keys of a database, a setting or a user.
func IsChange(name string, args [][]byte) bool {
	is := func(word string) func([]byte) bool {
		return func(arg []byte) bool { return len(arg) == len(word) && strings.EqualFold(string(arg), word) }
	}
	switch name {
	case "quord.setting":
		return !slices.ContainsFunc(args[3:], is("dryrun"))
	case "quord.users":
		return len(args) > 2 && !slices.ContainsFunc(args[3:], is("dryrun"))
	case "quord.keyspace":
		return len(args) > 3 && !slices.ContainsFunc(args[4:], is("dryrun"))
	}
	return MayChange(name)
}

// Change is a command of an administrator that has taken effect, or may have.
type Change struct {
	ID   string `json:"id"`
	Node string `json:"node"`
	// Command is a name of the command table. Args has no secrets.
	Command  string `json:"command"`
	Args     string `json:"args"`
	Database uint8  `json:"database"`
	User     string `json:"user"`
	Addr     string `json:"addr"`
	// Outcome is OK, or the first word of an error that leaves the effect open.
	Outcome string `json:"outcome"`
	// Count is the number of times in a row that a user has sent the command from one host. TimeMillis and Addr are of the last.
	Count      int   `json:"count"`
	TimeMillis int64 `json:"time_ms"`
}

// repeats reports whether a change differs from another one only in its time and its client's port.
func (c Change) repeats(o Change) bool {
	for _, x := range []*Change{&c, &o} {
		x.Addr, _, _ = net.SplitHostPort(x.Addr) // "" for a Unix socket
		x.ID, x.Count, x.TimeMillis = "", 0, 0
	}
	return c == o
}

// Changes holds the latest changes of the whole cluster in memory. Each node tells the others of its own, so they outlive it.
type Changes struct {
	cfg *Config

	mu        sync.Mutex
	list      []Change // guarded by mu: the oldest first
	unsent    bool     // guarded by mu: this node has a change that it has not told
	spreading bool     // guarded by mu: the goroutine runs
}

// exchange gives changes to a node, and asks for those that the sender lacks.
type exchange struct {
	Given []Change `json:"given,omitempty"`
	// Known has the Count of the sender's changes, by their IDs. If it is nil, the sender wants none.
	Known map[string]int `json:"known"`
}

// Note logs a change by a client of this node, and keeps it. It sets the change's ID, Node, Count and time, and waits for no other node.
func (cs *Changes) Note(c Change) {
	c.Args = shortened(c.Args, maxChangeArgs)
	cs.cfg.Log.Info("an administrative command was executed", "command", c.Command, "args", c.Args, "db", c.Database,
		"user", c.User, "client", c.Addr, "outcome", c.Outcome)
	c.ID, c.Node, c.Count, c.TimeMillis = rand.Text(), cs.cfg.Self, 1, cs.cfg.Now().UnixMilli()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, last := range slices.Backward(cs.list) {
		if last.Node != c.Node {
			continue
		}
		if c.repeats(last) {
			c.ID, c.Count = last.ID, last.Count+1
		}
		break
	}
	cs.merge([]Change{c})
	cs.unsent = true
	if !cs.spreading {
		cs.spreading = true
		go cs.spread()
	}
}

// merge adds changes, and drops the oldest ones beyond maxChanges. cs.mu is held.
func (cs *Changes) merge(changes []Change) {
	for _, c := range changes {
		at := slices.IndexFunc(cs.list, func(known Change) bool { return known.ID == c.ID })
		if at < 0 {
			cs.list = append(cs.list, c)
		} else if c.Count > cs.list[at].Count {
			cs.list = append(slices.Delete(cs.list, at, at+1), c)
		}
	}
	slices.SortStableFunc(cs.list, func(a, b Change) int { return cmp.Compare(a.TimeMillis, b.TimeMillis) })
	cs.list = slices.Delete(cs.list, 0, max(len(cs.list)-maxChanges, 0))
}

// spread sends this node's changes to the others, until there has been no new one for spreadPause.
func (cs *Changes) spread() {
	for {
		cs.mu.Lock()
		own := slices.DeleteFunc(slices.Clone(cs.list), func(c Change) bool { return c.Node != cs.cfg.Self })
		due := cs.unsent && cs.cfg.Stopping.Err() == nil
		cs.spreading, cs.unsent = due, false
		cs.mu.Unlock()
		if !due {
			return
		}
		cs.cfg.Ask(encode(question{Changes: &exchange{Given: own}}), patience)
		select {
		case <-time.After(spreadPause):
		case <-cs.cfg.Stopping.Done():
		}
	}
}

// CatchUp fetches the changes after a start, so that they outlive a rolling restart. It returns when a node has answered, after about
// a minute without one, or when ctx ends.
func (cs *Changes) CatchUp(ctx context.Context) {
	for pause := firstPause; !cs.Fetch() && pause <= lastPause; pause *= 2 {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// Fetch asks all nodes for the changes that this one has missed, because it was down or cut off. It reports whether any has answered.
func (cs *Changes) Fetch() (answered bool) {
	e := exchange{Known: map[string]int{}}
	cs.mu.Lock()
	for _, c := range cs.list {
		e.Known[c.ID] = c.Count
	}
	cs.mu.Unlock()
	for _, text := range cs.cfg.Ask(encode(question{Changes: &e}), patience) {
		var a answer
		if json.Unmarshal(text, &a) == nil { // a node of an older version has none
			cs.answer(&exchange{Given: a.Changes})
			answered = true
		}
	}
	return answered
}

func (cs *Changes) answer(e *exchange) (lacking []Change) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.merge(e.Given)
	for _, c := range cs.list {
		if e.Known != nil && e.Known[c.ID] < c.Count {
			lacking = append(lacking, c)
		}
	}
	return lacking
}

// List returns the changes, the oldest first. User and Addr are empty unless the viewer may run CLIENT LIST. Args is empty unless
// the viewer may read the users, parameters or prefixes that it names.
func (cs *Changes) List(v Viewer) []Change {
	cs.mu.Lock()
	list := slices.Clone(cs.list)
	cs.mu.Unlock()
	if v.Rights.All() {
		return list
	}
	seesClients := v.Require(0, "CLIENT", "LIST") == nil
	for i := range list {
		c := &list[i]
		if !seesClients {
			c.User, c.Addr = "", ""
		}
		right, known := changing[c.Command]
		namesKeys := c.Command == "quord.keyspace" || c.Command == "acl|setuser"
		if !known || right != nil && v.Require(0, right...) != nil || namesKeys && !v.Rights.ReadsAllKeys() {
			c.Args = ""
		}
	}
	return list
}
