package server

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/latency"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/family"
	"github.com/quorddb/quord/internal/serving/hot"
)

const (
	// shownHotKeys is the number of hot keys in the status.
	shownHotKeys = 10
	// hotKeysWait is how long the status waits for the hot keys of other nodes.
	hotKeysWait = 500 * time.Millisecond
	// hotKeysQuestion asks a node for its hot keys; see Server.Answer.
	hotKeysQuestion = "hotkeys"
)

// readCopy appends the reply to a read at the level stale to b.inline, if the copy of a hot value can give it. The command then takes
// no part in the plan, so the other commands on its tablet do not take it along to the leader.
func (b *batch) readCopy(cmd *request.Command, age time.Duration) bool {
	out, ok := b.srv.hot.Read(b.inline, cmd, age)
	if !ok {
		return false
	}
	if n := len(out) - len(b.inline); n > freeReplies {
		if !b.replies.Take(b.claim, int64(n)) { // a read in the plan can wait for memory
			return false
		}
		b.reserved += n
	}
	b.inline = out
	b.reads.add(&b.srv.counted.reads[request.Stale][byCopy], 1)
	return true
}

// notePipeline gives a short pipeline of writes to the detector of families.
func notePipeline(c *session, calls []call) {
	var keys [family.MaxPipeline][]byte
	if len(calls) < 2 || len(calls) > len(keys) {
		return
	}
	for i := range calls {
		k, ok := &calls[i], false
		if k.kind == plannedCall && k.queue == nil {
			keys[i], ok = family.WrittenKey(k.entry.spec, k.args)
		}
		if !ok {
			return
		}
	}
	c.srv.cfg.Families.NotePipeline(&c.families, uint8(c.database.Load()), keys[:len(calls)])
}

// quordStatus implements QUORD.STATUS. It adds the hot keys and the latency of all nodes, and names only keys that the user may read.
func quordStatus(c *session, _ [][]byte, out []byte) []byte {
	s := c.srv
	hides := func(database int, key string) bool {
		return !mayRead(&c.rights.now().Rights, uint8(database), []byte(key))
	}
	hidesPrefix := func(p admin.Prefix) bool { return !mayReadPrefix(&c.rights.now().Rights, p.Prefix) }
	return s.operator.Status(s.ctx, out, func(status *admin.Status) {
		keys := slices.DeleteFunc(hot.Sum(s.explainClients(status).keys), func(k admin.HotKey) bool { return hides(k.Database, k.Key) })
		status.HotKeys = hot.First(keys, shownHotKeys)
		if largest := status.LargestCollection; largest != nil && hides(largest.Database, largest.Key) {
			status.LargestCollection = nil
		}
		if status.LargestSlot != nil {
			shown := *status.LargestSlot
			shown.Keyspaces = slices.DeleteFunc(slices.Clone(shown.Keyspaces), func(k admin.KeyspaceName) bool {
				return k.Prefix != "" && hidesPrefix(admin.Prefix{Prefix: k.Prefix})
			})
			if status.LargestSlot = &shown; len(shown.Keyspaces) == 0 && !c.rights.now().Rights.All() {
				status.LargestSlot = nil
			}
		}
		status.Transactions.BusiestPrefixes = slices.DeleteFunc(slices.Clone(status.Transactions.BusiestPrefixes), hidesPrefix)
		if f := status.Families; f != nil {
			f.Proposed = slices.DeleteFunc(f.Proposed, func(p admin.Prefix) bool { return hidesPrefix(p) })
		}
	})
}

// explainClients adds the latency of all nodes to a status, and the warnings that concern clients. It returns the activity of all nodes.
func (s *Server) explainClients(status *admin.Status) *activity {
	if s.repeatsEvents() {
		status.Warnings = append(slices.Clip(status.Warnings), repeatedEventsWarning)
	}
	status.Warnings = append(slices.Clip(status.Warnings), s.users.Warnings()...)
	all := s.ownActivity()
	all.add(s.othersHotKeys.ask(s.backend))
	all.latency.Explain(status, s.params.Load().objective)
	return all
}

// Warnings returns those that QUORD.STATUS adds to the status of the node. It asks all other nodes. No warning names a key.
func (s *Server) Warnings() []string {
	status := admin.Status{Warnings: []string{}}
	s.explainClients(&status)
	return status.Warnings
}

// activity is the part of the status that the sessions of some nodes report.
type activity struct {
	keys    []admin.HotKey
	latency latency.Report
}

func (s *Server) ownActivity() *activity {
	a := &activity{s.hot.Report(), s.latency.Report()}
	if p := &a.latency.Pauses; p.Count > 0 {
		id := s.backend.Identity()
		p.Node = fmt.Sprintf("node %.8s (%s)", id.NodeID, id.Addr)
	}
	return a
}

func (a *activity) add(other *activity) {
	a.keys = append(a.keys, other.keys...)
	a.latency.Add(&other.latency)
}

// append appends the answer to hotKeysQuestion.
func (a *activity) append(out []byte) []byte { return a.latency.Append(hot.AppendReport(out, a.keys)) }

func decodeActivity(answer []byte) *activity {
	keys, err := resp.Len(answer)
	if err != nil {
		return &activity{}
	}
	return &activity{hot.DecodeReport(answer[:keys]), latency.Decode(answer[keys:])}
}

// othersHotKeys asks the other nodes for their hot keys, and with them for their latency. Callers share the question that is under way.
type othersHotKeys struct {
	mu       sync.Mutex
	question *hotKeysAnswers // guarded by mu; nil if none is under way
}

// hotKeysAnswers are the answers to one question.
type hotKeysAnswers struct {
	until time.Time // callers wait no longer
	done  chan struct{}
	sum   activity // valid after done
}

// ask returns the activity of the other nodes, or none if a node has not answered within hotKeysWait: an operator needs the status most
// when a node hangs. The caller must not modify it.
func (o *othersHotKeys) ask(backend Backend) *activity {
	o.mu.Lock()
	q := o.question
	if q == nil {
		q = &hotKeysAnswers{until: time.Now().Add(hotKeysWait), done: make(chan struct{})}
		o.question = q
		go func() {
			for _, report := range backend.AskAll(resp.AppendCommand(nil, "quord.status", hotKeysQuestion), 0) {
				q.sum.add(decodeActivity(report))
			}
			o.mu.Lock()
			defer o.mu.Unlock()
			o.question = nil
			close(q.done)
		}()
	}
	o.mu.Unlock()
	select {
	case <-q.done:
		return &q.sum
	case <-time.After(time.Until(q.until)):
		return &activity{}
	}
}
