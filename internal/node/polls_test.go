package node

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
)

// newPolledNode returns a node without others.
func newPolledNode(t *testing.T) *machine {
	m := newMachine(t)
	m.start("--init", "--tablets", "1", "--request-timeout", eventTimeout.String())
	m.healthy(1)
	return m
}

// withoutEntries repeats polls until they take no log entry. A node also proposes entries of its own.
func (m *machine) withoutEntries(t *testing.T, polls func()) {
	t.Helper()
	eventually(t, "polls without a log entry", func() error {
		before := logEntries(t, []*machine{m})
		polls()
		if n := logEntries(t, []*machine{m}) - before; n > 0 {
			return fmt.Errorf("they have taken %d", n)
		}
		return nil
	})
}

// A script that changes nothing has only the rights of its user, and ACL LOG shows its refusals.
func TestAPollHasTheRightsOfItsUser(t *testing.T) {
	t.Parallel()
	m := newPolledNode(t)
	admin, worker := dialConsole(t, m.addr), dialConsole(t, m.addr)
	admin.story(`
		ACL SETUSER worker on >secret ~jobs:* &news +@all -del => OK
		SET private value => OK`)
	worker.story("AUTH worker secret => OK")
	const call = "EVAL return(redis.call(unpack(ARGV))) 0 "
	m.withoutEntries(t, func() {
		worker.story(call + "RPOP jobs:1 => (nil)")
		admin.story(call + "GET private => value")
	})
	for refused, object := range map[string]string{"RPOP others": "others", "GET private": "private", "DEL jobs:1": "del"} {
		m.withoutEntries(t, func() { worker.story(call + "RPOP jobs:1 => (nil)") }) // so the next call has a dry run
		worker.story(call + refused + " => ERR ACL failure in script: ...")
		eventually(t, "ACL LOG has the refusal", func() error { return lacks(shown(admin.do("ACL LOG 1").String()), "object "+object) })
	}
	admin.story("ACL SETUSER worker resetkeys => OK")
	worker.story(call + "RPOP jobs:1 => ERR ACL failure in script: ...\nRPOP jobs:1 => NOPERM ...")
}

// CLIENT PAUSE WRITE holds a poll, although it would change nothing. Reads go on.
func TestAPollWaitsForAPause(t *testing.T) {
	t.Parallel()
	m := newPolledNode(t)
	admin, worker := dialConsole(t, m.addr), dialConsole(t, m.addr)
	admin.story("SET lock me => OK")
	for _, poll := range []string{"RPOP jobs", "SET lock you NX", "EVAL return(redis.call(ARGV[1],KEYS[1])) 1 jobs RPOP"} {
		m.withoutEntries(t, func() {
			admin.story("CLIENT PAUSE 600000 WRITE => OK")
			(&client{t, worker.conn, nil}).send(poll + "\r\n")
			eventually(t, poll+" waits", func() error { return lacks(string(admin.do("INFO clients").Text), "blocked_clients:1") })
			admin.story("GET lock => me\nCLIENT UNPAUSE => OK")
			worker.expect("(nil)")
		})
	}
}

// A session answers polls with the core of the sleeping worker. Meanwhile others push jobs and ask the worker: each job is taken once, and a
// poll that follows a push finds its job. The race detector watches the loans.
func TestPollsBesideTheWorker(t *testing.T) {
	t.Parallel()
	m := newPolledNode(t)
	pollers := []*client{m.client(), m.client()}
	eventually(t, "a session gets the core", func() error {
		for range 100 {
			pollers[0].must("$-1", "RPOP", "{a}none")
			o := lentOwner{loan: &m.node.worker.loan}
			r := &request.Request{
				TabletEnd: m.node.worker.core.Slots().Range(0).End, Layout: request.AnyLayout, Write: true, Owner: &o,
				Commands: []request.Command{request.NewCommand([]byte("RPOP"), []byte("{a}none"))},
			}
			if m.node.worker.submitLent([]*request.Request{r}) && o.duringLoan.Load() && r.Failure == nil {
				return nil
			}
		}
		return errors.New("the worker has not lent it, or the poll has needed a turn")
	})
	var all sync.WaitGroup
	for i, c := range pollers {
		all.Go(func() {
			queue := fmt.Sprint("jobs", i)
			for job := range 10 * (i + 1) { // the second one goes on alone
				for range 20 {
					c.must("$-1", "RPOP", queue)
					c.must("$-1", "EVAL", "return redis.call('lpop', KEYS[1])", "1", queue)
				}
				c.must(":1", "RPUSH", queue, fmt.Sprint(job))
				c.must(fmt.Sprint(job), "RPOP", queue)
				m.node.worker.do(t.Context(), func(c *core.Core) { c.Metrics() })
			}
		})
	}
	all.Wait()
}

// lentOwner notes whether a request has ended while a session had the core.
type lentOwner struct {
	loan       *loan
	duringLoan atomic.Bool
}

func (o *lentOwner) Ended(*request.Request) {
	if o.loan.mu.TryLock() {
		o.loan.mu.Unlock()
	} else {
		o.duringLoan.Store(true)
	}
}
