package server

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// selectDB implements SELECT index.
func (c *session) selectDB(args [][]byte, out []byte) []byte {
	n, problem := command.ParseDatabase(args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	c.database.Store(uint32(n))
	return resp.AppendOK(out)
}

// command returns an internal command on the selected database.
func (c *session) command(args ...[]byte) request.Command {
	cmd := request.NewCommand(args...)
	cmd.Database, cmd.RESP3 = uint8(c.database.Load()), c.proto == 3
	return cmd
}

// keyCounts holds the number of keys in each tablet.
type keyCounts []tabletKeys

// tabletKeys is the number of keys of each database in one tablet.
type tabletKeys struct {
	slots slot.Range // of the tablet when the keys were counted
	keys  [record.Databases]keyCount
}

// keyCount is a number of keys, and how many of them have an expiry.
type keyCount struct{ keys, expiring int64 }

// total counts the keys of a database in all tablets.
func (k keyCounts) total(database int) (n keyCount) {
	for i := range k {
		n.keys += k[i].keys[database].keys
		n.expiring += k[i].keys[database].expiring
	}
	return n
}

// in returns the counts of the given tablets, which are in the order of their slots.
func (k keyCounts) in(tablets []slot.Range) (some keyCounts) {
	for _, t := range k {
		if i := tabletAfter(tablets, t.slots.First); i < len(tablets) && tablets[i].First <= t.slots.First {
			some = append(some, t)
		}
	}
	return some
}

// all returns the number of keys in all databases and tablets.
func (k keyCounts) all() (n int64) {
	for db := range record.Databases {
		n += k.total(db).keys
	}
	return n
}

// countKeys counts the keys of all tablets, or returns the text of an error. It updates Server.keys.
func (s *Server) countKeys() (counts keyCounts, problem string) {
	s.fanout.EachTablet(s.fanout.Tablets(), false, request.NewCommand([]byte("_len")), func(ended []*request.Request) bool {
		for _, r := range ended {
			var reply []byte
			reply, problem = fanout.Answer(r)
			if problem != "" {
				return false
			}
			n, rest, err := resp.Elements(reply)
			var count [record.Databases]keyCount
			for db := range count {
				for _, number := range []*int64{&count[db].keys, &count[db].expiring} {
					if err == nil && n == 2*len(count) {
						*number, rest, err = resp.IntAt(rest)
					}
				}
			}
			if err != nil || n != 2*len(count) {
				problem = fmt.Sprintf("ERR internal error: a tablet answered %.64q", reply)
				return false
			}
			counts = append(counts, tabletKeys{slot.Range{First: uint16(r.Tablet), End: r.TabletEnd}, count})
		}
		return true
	})
	if problem == "" {
		s.keys.mu.Lock()
		s.keys.counts, s.keys.at = counts, time.Now()
		s.keys.mu.Unlock()
	}
	return counts, problem
}

func (c *session) dbSize(_ [][]byte, out []byte) []byte {
	before := c.srv.backend.Slots().Layout()
	counts, problem := c.srv.countKeys()
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if c.keysHaveMoved(before) {
		return c.readAllTablets("dbsize", out)
	}
	return resp.AppendInt(out, counts.in(c.srv.tablets(c.clusterAware)).total(int(c.database.Load())).keys)
}

// keysHaveMoved reports whether keys may have gone to other tablets since the node had a layout. Questions to each tablet may then have
// found a key twice, or not at all. Clients of Redis Cluster ask only for this node's tablets, and expect that.
func (c *session) keysHaveMoved(since *slot.Layout) bool {
	now := c.srv.backend.Slots()
	return !c.clusterAware && now.Len() > 1 && (since.IsMoving() || now.Layout().MovesBegun() > since.MovesBegun())
}

// readAllTablets has the coordinator execute a read without arguments, which then sees all tablets at one moment.
func (c *session) readAllTablets(name string, out []byte) []byte {
	r := c.srv.fanout.AskOne(func(slots *slot.Map) *request.Request { return fanout.Coordinated(slots, c.command([]byte(name))) })
	if f := pipeline.OfRead(r.Failure); f != nil {
		return resp.AppendError(out, f.Error())
	}
	return appendAnswer(out, r)
}

func (c *session) flushAll(args [][]byte, out []byte) []byte {
	return c.flushDatabases(args, request.NewCommand([]byte("_clearall")), out)
}

func (c *session) flushDB(args [][]byte, out []byte) []byte {
	return c.flushDatabases(args, c.command([]byte("_clear")), out)
}

func (c *session) flushDatabases(args [][]byte, cmd request.Command, out []byte) []byte {
	if !command.ValidFlush(args) {
		return resp.AppendError(out, errSyntax)
	}
	cmd.Attempt = c.pipeline.Attempt
	if !c.clusterAware && c.srv.backend.Rules().Coordinator { // a cluster client sends the command to every master
		return appendAnswer(out, c.srv.fanout.ChangeTogether(cmd))
	}
	reply := c.changeAll(cmd, c.srv.tablets(c.clusterAware), "emptied", nil)
	if !isError(reply) && cmd.Database == 0 { // as it is for FLUSHALL
		if problem := dropIndexesAfterFlush(c); problem != "" {
			return resp.AppendError(out, problem)
		}
	}
	return append(out, reply...)
}

// swapDB implements SWAPDB index1 index2.
func (c *session) swapDB(args [][]byte, out []byte) []byte {
	a, b, problem := command.ParseSwap(args)
	switch {
	case problem != "":
		return resp.AppendError(out, problem)
	case a == b:
		return resp.AppendOK(out)
	}
	cmd := c.command([]byte("_swap"), strconv.AppendUint(nil, uint64(a), 10), strconv.AppendUint(nil, uint64(b), 10))
	cmd.Attempt = c.pipeline.Attempt
	if c.srv.backend.Rules().Coordinator {
		return appendAnswer(out, c.srv.fanout.ChangeTogether(cmd))
	}
	return c.changeAll(cmd, c.srv.fanout.Tablets(), "changed", out)
}

// quordAttempt implements QUORD.ATTEMPT BEGIN job | JOIN attempt. BEGIN answers with a new attempt, when no tablet takes the writes of
// the job's earlier ones any more. After both, the writes of the connection belong to the attempt.
func (c *session) quordAttempt(args [][]byte, out []byte) []byte {
	if err := c.srv.backend.Format().Require(format.Attempts, "QUORD.ATTEMPT"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	attempt, ok := command.ParseAttempt(args[2])
	switch {
	case bytes.EqualFold(args[1], []byte("begin")):
		attempt = 1 + rand.Uint32N(math.MaxUint32)
		if problem := c.beginAttempt(args[2], attempt); problem != "" {
			return resp.AppendError(out, "TRYAGAIN the attempt has not begun: "+problem)
		}
	case !ok || !bytes.EqualFold(args[1], []byte("join")):
		return resp.AppendError(out, errSyntax+": QUORD.ATTEMPT BEGIN job | JOIN attempt")
	}
	c.pipeline.Attempt = attempt
	c.level.CompareAndSwap(nil, new(request.Level)) // a copy compares before it writes, so no keyspace may give it stale reads
	return resp.AppendInt(out, int64(attempt))
}

// beginAttempt supersedes the earlier attempts of a job wherever writes are decided, or returns the text of an error.
func (c *session) beginAttempt(job []byte, attempt uint32) (problem string) {
	cmd := request.NewCommand([]byte("_attempt"), bytes.Clone(job), strconv.AppendUint(nil, uint64(attempt), 10))
	reply := c.changeAll(cmd, c.srv.fanout.Tablets(), "told", nil) // an error also of a tablet that has the old format
	if !isError(reply) && c.srv.backend.Rules().Coordinator {
		// The coordinator may have evaluated a write of an earlier attempt. It ends that batch before it answers.
		reply = appendAnswer(nil, c.srv.fanout.ChangeTogether(request.NewCommand([]byte("_attempt"))))
	}
	if isError(reply) {
		return string(reply[1 : len(reply)-2])
	}
	ctx, cancel := context.WithTimeout(c.srv.ctx, c.srv.cfg.AdminTimeout)
	defer cancel()
	if err := c.srv.backend.RecordAttempt(ctx, attempt); err != nil {
		return err.Error()
	}
	return ""
}

// fence asks a tablet, and returns an error unless the attempt of the connection is the latest one of its job.
func (c *session) fence() error {
	ask := request.NewCommand([]byte("_attempt"))
	ask.Attempt = c.pipeline.Attempt
	if _, problem := fanout.Answer(c.srv.askSlot(0, ask)); problem != "" {
		return operator.Refusal(problem)
	}
	return nil
}

// fenced returns the context for changes of the registry.
func (c *session) fenced() context.Context {
	if c.pipeline.Attempt == 0 {
		return c.srv.ctx
	}
	return operator.WithFence(c.srv.ctx, c.fence)
}

// unlessSuperseded refuses a change of the whole cluster if the attempt of the connection is superseded. That may happen later, too, so
// a change of the libraries carries the attempt, and one of the registry has the context of fenced.
func unlessSuperseded(handle handler) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		if c.pipeline.Attempt != 0 {
			if err := c.fence(); err != nil {
				return resp.AppendError(out, err.Error())
			}
		}
		return handle(c, args, out)
	}
}

// appendAnswer appends the only reply of an ended request, or its error.
func appendAnswer(out []byte, r *request.Request) []byte {
	reply, problem := fanout.Answer(r)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return append(out, reply...)
}

// changeAll executes a write on the given tablets. Each tablet is changed atomically, the keyspace as a whole is not. If a
// tablet fails, changeAll continues with the others, but starts no new group of tablets after AdminTimeout, because each
// group may take a full request timeout. Without a failure there is no time limit. done says in an error what was done
// to the other tablets.
func (c *session) changeAll(cmd request.Command, all []slot.Range, done string, out []byte) []byte {
	now := c.srv.cfg.Now
	deadline := now().Add(c.srv.cfg.AdminTimeout)
	changed, first, uncertain := 0, "", false
	tablets := c.srv.fanout.EachTablet(all, true, cmd, func(ended []*request.Request) bool {
		for _, r := range ended {
			_, problem := fanout.Answer(r)
			switch {
			case problem == "":
				changed++
			case first == "":
				first = problem
			}
			uncertain = uncertain || r.Failure != nil && r.Failure.Outcome.Uncertain()
		}
		return first == "" || now().Before(deadline)
	})
	switch {
	case first == "":
		return resp.AppendOK(out)
	case changed == 0 && !uncertain:
		return resp.AppendError(out, first)
	}
	return resp.AppendError(out, fmt.Sprintf("%s %d of %d tablets have been %s; the first of the others answered: %s",
		request.Unknown.Word(), changed, tablets, done, first))
}

const (
	// keyCountAge is the maximum age of the number of keys in INFO. keyCountWait is the time that INFO waits for a new
	// count.
	keyCountAge  = 5 * time.Second
	keyCountWait = 250 * time.Millisecond
)

// keyCountCache caches the numbers of keys for INFO and RANDOMKEY, because counting queries all tablets.
type keyCountCache struct {
	mu       sync.Mutex
	counts   keyCounts     // never modified
	at       time.Time     // time of the count; zero if there was none
	counting chan struct{} // closed when the current count ends; nil if none is running
}

// recentKeys returns the numbers of keys, or nil if no count has succeeded yet. They are at most keyCountAge old if the
// tablets answer in time.
func (s *Server) recentKeys() keyCounts {
	s.keys.mu.Lock()
	if s.keys.at.IsZero() || time.Since(s.keys.at) > keyCountAge {
		if s.keys.counting == nil {
			s.recount()
		}
		if counting := s.keys.counting; counting != nil {
			s.keys.mu.Unlock()
			timer := time.NewTimer(keyCountWait)
			select {
			case <-counting:
			case <-timer.C:
			}
			timer.Stop()
			s.keys.mu.Lock()
		}
	}
	defer s.keys.mu.Unlock()
	return s.keys.counts
}

// recount starts a goroutine that counts the keys. s.keys.mu is held.
func (s *Server) recount() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return
	}
	s.running.Add(1)
	done := make(chan struct{})
	s.keys.counting = done
	go func() {
		defer s.running.Done()
		s.countKeys() // INFO shows the previous count if this one fails
		s.keys.mu.Lock()
		defer s.keys.mu.Unlock()
		s.keys.counting = nil
		close(done)
	}()
}
