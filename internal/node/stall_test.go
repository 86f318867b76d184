package node

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/storage/kv"
)

// hangingStore is a store in which Apply or the sync does not return until resume is closed.
type hangingStore struct {
	kv.Store
	inApply bool
	resume  chan struct{}
}

func (s hangingStore) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	if s.inApply {
		<-s.resume
	}
	p, err := s.Store.Apply(w, sync)
	if err == nil && sync {
		p = hangingSync{p, s.resume}
	}
	return p, err
}

type hangingSync struct {
	kv.Pending
	resume chan struct{}
}

func (p hangingSync) Wait() error {
	<-p.resume
	return p.Pending.Wait()
}

// hang makes the node's disk hang until resume is called.
func (m *machine) hang(inApply bool) (resume func()) { return m.hold(inApply, true) }

// hold makes the node's store wait until resume is called. inFile says whether it waits for a file.
func (m *machine) hold(inApply, inFile bool) (resume func()) {
	w := m.node.worker
	w.disk.mu.Lock()
	w.disk.writesFiles = func() bool { return inFile }
	w.disk.mu.Unlock()
	s := hangingStore{m.node.store, inApply, make(chan struct{})}
	w.do(m.t.Context(), func(*core.Core) { w.store = s })
	resume = sync.OnceFunc(func() { close(s.resume) })
	m.t.Cleanup(resume)
	return resume
}

// The only node's disk hangs. Each write gets an error: the one in the log, one that arrives during the wait, and later ones.
func TestTheOnlyDiskHangs(t *testing.T) {
	t.Parallel()
	for name, inApply := range map[string]bool{"in the sync": false, "in a write": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			m.start("--init")
			first, second := m.client(), m.client()
			first.must("+OK", "SET", "k", "before")
			eventually(t, "the watcher of an idle disk sleeps", func() error {
				if w := m.node.worker; w.disk.number.sleeper.Load() == nil || w.sync.number.sleeper.Load() == nil {
					return errors.New("it ticks")
				}
				return nil
			})
			resume := m.hang(inApply)
			var wg sync.WaitGroup
			for _, c := range []*client{first, second} {
				wg.Go(func() {
					if got, err := c.do("SET", "other", "v"); !strings.HasPrefix(got, "-UNCERTAIN ") && !strings.HasPrefix(got, "-TRYAGAIN ") {
						t.Errorf("a write got %q, %v", got, err)
					}
				})
				eventually(t, "the worker waits", func() error {
					if w := m.node.worker; (w.disk.number.Load()|w.sync.number.Load())%2 == 0 {
						return errors.New("not yet")
					}
					return nil
				})
			}
			if wg.Wait(); t.Failed() {
				return // Ready would wait for the worker
			}
			m.unready("the disk of this node hangs")
			first.must("-"+stalledFailure.Error(), "SET", "k", "refused")
			if s, err := (&backend{node: m.node}).Status(t.Context()); s.Healthy || !strings.Contains(fmt.Sprint(s.Why, err), "the disk of this node hangs") {
				t.Errorf("the status is %+v, %v", s, err)
			}
			resume()
			eventually(t, "the node is ready again", m.node.Ready)
			first.must("before", "GETSET", "k", "after")
			if !regexp.MustCompile(`the disk hangs.* waited=4s`).MatchString(m.log.String()) {
				t.Error("the disk was not noticed after 4 s")
			}
		})
	}
}

// A worker that lacks processor time must not make the node refuse requests, and send its operator to look at a healthy disk.
func TestASlowWorkerIsNoHangingDisk(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init", "--request-timeout", "1m")
	c, w := m.client(), m.node.worker
	c.must("+OK", "SET", "k", "before")
	resume, ticks := m.hold(true, false), 0
	w.disk.mu.Lock()
	w.disk.writesFiles = func() bool {
		if ticks++; ticks > int(stallAfter/watchEvery) {
			resume()
		}
		return false
	}
	w.disk.mu.Unlock()
	c.must("before", "GETSET", "k", "after")
	if log := m.log.String(); strings.Contains(log, "the disk hangs") {
		t.Errorf("the node blames its disk:\n%s", log)
	}
}

// A request that waits behind a slow worker ends at its timeout, although the node is not stalled.
func TestRequestsBehindASlowWorkerEnd(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init", "--request-timeout", "2s")
	first, second, w := m.client(), m.client(), m.node.worker
	first.must("+OK", "SET", "k", "before")
	m.hold(true, false)
	if got, err := first.do("SET", "k", "v"); !strings.HasPrefix(got, "-UNCERTAIN ") && !strings.HasPrefix(got, "-TRYAGAIN ") {
		t.Errorf("the write in the store got %q, %v", got, err)
	}
	second.must("-"+slowDiskFailure.Error(), "SET", "k", "refused")
	if w.disk.stalled.Load() {
		t.Error("the node is stalled")
	}
}

// The worker is stuck inside the store, and takes no input. The other nodes learn why all the same.
func TestStuckWorkerIsNamed(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t), newMachine(t)}
	ms[0].start("--init")
	ms[1].start("--join", ms[0].peer)
	ms[2].start("--join", ms[0].peer)
	ms[0].healthy(3)
	resume := ms[2].hang(true)
	c := ms[0].client()
	if _, err := c.do("SET", "k", "v"); err != nil { // its outcome depends on the leader
		t.Fatal(err)
	}
	eventually(t, "the others name the node, and lead all tablets", func() error {
		s, err := (&backend{node: ms[0].node}).Status(t.Context())
		if err == nil && (s.Nodes.Up != 2 || s.Tablets.Unavailable > 0 || !strings.Contains(fmt.Sprint(s.Why), "("+ms[2].addr+") hangs")) {
			err = fmt.Errorf("%+v", s)
		}
		return err
	})
	for i := range 64 {
		c.must("+OK", "SET", fmt.Sprint("k", i), "meanwhile")
	}
	resume()
	ms[0].healthy(3)
	eventually(t, "the node is ready again", ms[2].node.Ready)
	ms[2].client().must("meanwhile", "GET", "k0")
}

// On a slow disk the worker runs turns during a sync, so a leader answers what the others have synced. Its hung sync is noticed all the same.
func TestALeaderGoesOnDuringItsSync(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t), newMachine(t)}
	ms[0].start("--init", "--tablets", "1")
	ms[1].start("--join", ms[0].peer)
	ms[2].start("--join", ms[0].peer)
	ms[0].healthy(3)
	eventually(t, "a write is answered while its leader's sync hangs", func() error {
		for _, m := range ms {
			w, leads := m.node.worker, false
			w.do(t.Context(), func(c *core.Core) {
				leads, w.fixed = c.Replica(0).Leading(), &driver.Schedule{Place: driver.OnThread, Meanwhile: driver.Turns}
			})
			if !leads {
				continue
			}
			c, resume := m.client(), m.hang(false)
			got, err := c.do("SET", "k", "v")
			w.do(t.Context(), func(c *core.Core) { leads = c.Replica(0).Leading() })
			if got == "+OK" && leads {
				m.unready("the disk of this node hangs")
				return nil
			}
			resume() // the turns end after a quarter of a second, which a busy machine may need
			return fmt.Errorf("the write got %q, %v", got, err)
		}
		return errors.New("no node leads")
	})
}

// texts reads a reply, and returns all that it has except the headers of lists.
func (c *client) texts() ([]string, error) {
	head, err := c.reply()
	if err != nil || !strings.HasPrefix(head, "*") {
		return []string{head}, err
	}
	var all []string
	for n, _ := strconv.Atoi(head[1:]); n > 0 && err == nil; n-- {
		var more []string
		more, err = c.texts()
		all = append(all, more...)
	}
	return all, err
}

// hears returns a channel that is closed when the client gets a reply or message with the word. Before each one it sends the command that
// ask returns for the previous one, unless ask is nil.
func (c *client) hears(word string, ask func(previous []string) string) <-chan struct{} {
	heard := make(chan struct{})
	go func() { // ends with the connection
		var got []string
		for err := error(nil); err == nil; got, err = c.texts() {
			if slices.Contains(got, word) {
				close(heard)
				return
			}
			if ask != nil {
				_, _ = c.conn.Write([]byte(ask(got) + "\r\n")) // the read fails, too
			}
		}
	}()
	return heard
}

// audience returns clients that wait in every way for the first entry of a stream, which has the value "unsynced".
func (m *machine) audience(stream string) map[string]<-chan struct{} {
	subscriber, cache, tracked, feed := m.client(), m.client(), m.client(), m.client()
	subscriber.subscribe("__keyspace@0__:" + stream)
	id, _ := cache.do("CLIENT", "ID")
	cache.subscribe("__redis__:invalidate")
	tracked.must("+OK", "CLIENT", "TRACKING", "ON", "REDIRECT", strings.TrimPrefix(id, ":"))
	tracked.must(":0", "XLEN", stream)
	feed.send("QUORD.CHANGES $\r\n")
	first, err := feed.texts()
	if err != nil || strings.HasPrefix(first[0], "-") {
		m.t.Fatalf("QUORD.CHANGES answers %q, %v", first, err)
	}
	cursor := first[0]
	return map[string]<-chan struct{}{
		"a subscriber":          subscriber.hears("xadd", nil),
		"a client with a cache": cache.hears(stream, nil),
		"a blocked client":      m.client().hears("unsynced", func([]string) string { return "XREAD BLOCK 0 STREAMS " + stream + " 0" }),
		"a reader of changes": feed.hears("unsynced", func(previous []string) string {
			if len(previous) > 1 {
				cursor = previous[0]
			}
			return "QUORD.CHANGES " + cursor + " BLOCK 10000"
		}),
	}
}

// The only node has evaluated a write whose sync hangs. Readers see the old value, nobody is told of the new one, and the node's figures
// can be read all the same.
func TestAnEvaluatedWriteIsHiddenUntilItsSync(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init", "--request-timeout", "1s")
	writer, reader, later, w, b := m.client(), m.client(), m.client(), m.node.worker, &backend{node: m.node}
	writer.must("+OK", "CONFIG", "SET", "notify-keyspace-events", "Kt")
	if got, err := writer.do("QUORD.SETTING", "history", "1h"); err != nil || strings.HasPrefix(got, "-") {
		t.Fatalf("the history is not on: %q, %v", got, err)
	}
	token, err := b.SessionToken()
	if err != nil {
		t.Fatal(err)
	}
	var resume func()
	var written chan string
	var audience map[string]<-chan struct{}
	var size uint64
	attempt := 0
	eventually(t, "a write is evaluated during its sync", func() error { // not before the tablet has left the library
		if resume != nil {
			resume()
			<-written
		}
		attempt++
		stream := fmt.Sprint("{k}", attempt)
		writer.must("+OK", "SET", "k", "before")
		reader.must("before", "GET", "k")
		audience, size = m.audience(stream), b.Metrics().DataBytes
		var held int64
		w.do(t.Context(), func(c *core.Core) {
			w.fixed, held = &driver.Schedule{Place: driver.OnThread, Meanwhile: driver.Evaluation}, c.ReplicaBytes()
		})
		resume, written = m.hang(false), make(chan string, 1)
		go func() {
			const script = "redis.call('SET', KEYS[1], ARGV[1]) redis.call('XADD', KEYS[2], '*', 'field', ARGV[1])"
			got, err := writer.do("EVAL", script, "2", "k", stream, "unsynced")
			written <- fmt.Sprint(got, err)
		}()
		for w.sync.number.Load()%2 == 0 {
			runtime.Gosched()
		}
		b.Metrics() // returns when the worker waits, in either way
		evaluated := false
		if w.lookAhead(func(c *core.Core) { evaluated = c.ReplicaBytes() > held }); !evaluated {
			return errors.New("not yet")
		}
		return nil
	})
	later.send("SET other v\r\n")
	sessions := make(chan error, 2)
	go func() { _, err := b.SessionToken(); sessions <- err }()
	go func() { sessions <- b.AdoptSession([]byte(token)) }()
	if f := b.Metrics(); f.Holds == 0 || f.DataBytes > size {
		t.Errorf("the figures are %+v, and the size of the data was %d before the write", f, size)
	}
	if got, _ := reader.do("GET", "k"); got == "unsynced" {
		t.Error("a read shows the write before its sync")
	}
	if got, err := later.reply(); got != "-"+slowDiskFailure.Error() {
		t.Errorf("a later write got %q, %v", got, err)
	}
	if got, err := reader.do("INFO", "server"); !strings.Contains(got, "redis_version") {
		t.Errorf("INFO answers %q, %v", got, err)
	}
	for len(sessions) > 0 {
		if err := <-sessions; !errors.Is(err, errStalled) {
			t.Errorf("a session token is used while the core is ahead of the disk: %v", err)
		}
	}
	select {
	case got := <-written:
		if !strings.HasPrefix(got, "-UNCERTAIN ") {
			t.Errorf("the write is answered before its sync: %s", got)
		}
	default:
	}
	for who, heard := range audience {
		select {
		case <-heard:
			t.Errorf("%s is told of the write before its sync", who)
		default:
		}
	}
	if resume(); t.Failed() {
		return
	}
	eventually(t, "the write is visible", func() error {
		if got, err := reader.do("GET", "k"); got != "unsynced" {
			return fmt.Errorf("%q, %v", got, err)
		}
		return nil
	})
	for who, heard := range audience {
		select {
		case <-heard:
		case <-time.After(eventTimeout):
			t.Errorf("%s is not told of the write after its sync", who)
		}
	}
}
