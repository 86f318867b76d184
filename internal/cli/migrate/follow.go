package migrate

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
)

const (
	// maxChanged bounds the changed keys that wait to be copied. Beyond it, all keys are compared again.
	maxChanged = 1 << 20
	// renewAtOnce is the number of changed keys that are copied together.
	renewAtOnce = 1000
	// renewEvery is the shortest interval at which changed keys are copied. A key that changes more often is copied once.
	renewEvery = 100 * time.Millisecond
	// subscribeAgain is the pause before the next attempt to subscribe.
	subscribeAgain = time.Second
	// notifySetting makes a server publish the changes of its keys.
	notifySetting = "notify-keyspace-events"
)

// Follow copies all keys, and afterwards those that change, until ctx ends. Then it compares all keys once more, because a server may
// lose notifications, and has none for FLUSHALL or XACK. m.p then holds the counts of this last comparison.
func (m *Migration) Follow(ctx context.Context) error {
	restore := m.from.notifyChanges(ctx, m.p.log)
	defer restore()
	w, err := m.from.watch(ctx, m.database)
	if err != nil {
		return err
	}
	defer w.close()
	if err := m.Run(ctx); err != nil {
		return err
	}
	if err := m.p.Missing(); err != nil {
		fmt.Fprintln(m.p.log, err)
	}
	fmt.Fprintf(m.p.log, "all keys are copied, and the changes are followed: when no program writes to %s any more, press Ctrl-C\n", m.from.Addr)
	rest := context.WithoutCancel(ctx) // the end of ctx interrupts no command
	pause := renewEvery
	for ended := false; !ended; {
		select {
		case <-ctx.Done():
			ended = true
			w.catchUp() // otherwise the messages of earlier writes would arrive during the last comparison
		case <-time.After(pause):
		}
		begin := time.Now()
		if err := m.renew(rest, w); err != nil {
			return err
		}
		pause = max(renewEvery, time.Since(begin)) // a large key that always changes must not keep both servers busy
	}
	if err := m.Run(rest); err != nil {
		return err
	}
	if w.written() {
		return fmt.Errorf("%s has changed during the last comparison: stop the programs that write there, and repeat the import", m.from.Addr)
	}
	return nil
}

// renew copies the keys that have changed, or all keys that differ if it does not know or an error has interrupted it.
func (m *Migration) renew(ctx context.Context, w *watcher) error {
	keys, all := w.take()
	if !all {
		err := m.renewKeys(ctx, keys)
		if !isTemporary(err) {
			return err
		}
		if err := m.pause(ctx, err); err != nil {
			return err
		}
	}
	return m.Run(ctx)
}

func (m *Migration) renewKeys(ctx context.Context, keys map[int][]string) error {
	for database, names := range keys {
		d := m.differ(database)
		for some := range slices.Chunk(names, renewAtOnce) {
			if err := d.Renew(ctx, some); err != nil {
				return err
			}
		}
		m.followed += int64(len(names))
	}
	m.p.show(fmt.Sprintf("following %s: %s copied", m.from.Addr, plural(m.followed, "change")))
	return nil
}

// notifyChanges makes the server publish all changes of its keys. restore restores the setting.
func (s *Server) notifyChanges(ctx context.Context, log io.Writer) (restore func()) {
	c := s.in(s.Database)
	reply, err := c.Do(ctx, "CONFIG", "GET", notifySetting)
	pair, _ := reply.([]any)
	if err == nil && len(pair) == 2 {
		before, _ := pair[1].(string)
		if strings.Contains(before, "E") && strings.Contains(before, "A") {
			return func() {}
		}
		if _, err = c.Do(ctx, "CONFIG", "SET", notifySetting, before+"EA"); err == nil {
			return func() {
				again := client.New(s.Login, client.ReplyTimeout) // the other client is closed if the command was interrupted
				defer again.Close()
				if _, err := again.Do(context.WithoutCancel(ctx), "CONFIG", "SET", notifySetting, before); err != nil {
					fmt.Fprintf(log, "quord: %s has %s still set to %q, before it was %q: %v\n", s.Addr, notifySetting, before+"EA", before, err)
				}
			}
		}
	}
	fmt.Fprintf(log, "quord: cannot set %s at %s; changes are followed only if it contains E and A: %v\n", notifySetting, s.Addr, err)
	return func() {}
}

// watcher collects the keys that change on a server.
type watcher struct {
	server  client.Login
	pattern string
	done    chan struct{}

	mu    sync.Mutex
	conn  *client.Connection      // guarded by mu; only run receives from it
	keys  map[changedKey]struct{} // guarded by mu
	all   bool                    // guarded by mu: any key may have changed
	wrote bool                    // guarded by mu: not all keys have only expired
	ended bool                    // guarded by mu
	pong  chan struct{}           // guarded by mu: closed when the reply to catchUp arrives
	// fieldsExpired is the hash of which fields have expired according to the last message; guarded by mu.
	fieldsExpired changedKey
}

type changedKey struct {
	database int
	name     string
}

// watch subscribes to the changes of a database, or of all if it is negative.
func (s *Server) watch(ctx context.Context, database int) (*watcher, error) {
	w := &watcher{server: s.Login, pattern: "__keyevent@*__:*", done: make(chan struct{}), keys: map[changedKey]struct{}{}}
	if database >= 0 {
		w.pattern = fmt.Sprintf("__keyevent@%d__:*", database)
	}
	if err := w.subscribe(ctx); err != nil {
		return nil, s.in(s.Database).Explain(ctx, err)
	}
	go w.run()
	return w, nil
}

// subscribe connects to the server and subscribes.
func (w *watcher) subscribe(ctx context.Context) error {
	c, err := w.server.Connect(ctx)
	if err != nil {
		return err
	}
	replies, err := c.Exchange([][]any{{"PSUBSCRIBE", w.pattern}}, client.ReplyTimeout)
	if err == nil {
		if refusal, ok := replies[0].(client.ReplyError); ok {
			err = refusal
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn = c; err != nil || w.ended {
		_ = c.Close() // returns the first error
	}
	return err
}

// run receives messages. After an error it connects again. Messages may have been lost meanwhile.
func (w *watcher) run() {
	defer close(w.done)
	for {
		message, err := w.conn.Receive(0)
		w.mu.Lock()
		if w.ended {
			w.mu.Unlock()
			return
		}
		m, _ := message.([]any)
		switch {
		case len(m) == 4 && err == nil:
			w.note(fmt.Sprint(m[2]), fmt.Sprint(m[3]))
		case len(m) == 2 && err == nil && w.pong != nil: // to a subscriber, PING replies with two words
			close(w.pong)
			w.pong = nil
		default:
			w.all = true
		}
		w.mu.Unlock()
		if err != nil {
			time.Sleep(subscribeAgain)
			_ = w.subscribe(context.Background()) // after an error, receive fails again
		}
	}
}

// catchUp waits until the messages of all writes so far have arrived. If the server does not answer, they may be missing.
func (w *watcher) catchUp() {
	pong := make(chan struct{})
	w.mu.Lock()
	w.pong = pong
	err := w.conn.SetWriteDeadline(time.Now().Add(client.ReplyTimeout))
	if err == nil {
		_, err = w.conn.Write([]byte("*1\r\n$4\r\nPING\r\n"))
	}
	w.mu.Unlock()
	if err != nil {
		return // run notices, too
	}
	select {
	case <-pong:
	case <-time.After(client.ReplyTimeout):
	}
}

// note records the key that a message names. w.mu is held.
func (w *watcher) note(channel, name string) {
	key := changedKey{name: name}
	var event string
	_, err := fmt.Sscanf(channel, "__keyevent@%d__:%s", &key.database, &event)
	w.keys[key] = struct{}{}
	// hexpired is for fields of hashes. If none is left, del follows.
	expired := strings.HasSuffix(event, "expired") || event == "del" && key == w.fieldsExpired
	w.wrote = w.wrote || !expired
	w.fieldsExpired = changedKey{}
	if event == "hexpired" {
		w.fieldsExpired = key
	}
	if err != nil || len(w.keys) > maxChanged {
		w.all = true
		clear(w.keys)
	}
}

// take returns the keys that have changed since the last call, by database.
func (w *watcher) take() (keys map[int][]string, all bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	keys, all = map[int][]string{}, w.all
	for k := range w.keys {
		keys[k.database] = append(keys[k.database], k.name)
	}
	clear(w.keys)
	w.all, w.wrote = false, false
	return keys, all
}

// written reports whether keys may have changed since the last call of take, other than by their expiry.
func (w *watcher) written() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all || w.wrote
}

func (w *watcher) close() {
	w.mu.Lock()
	w.ended = true
	_ = w.conn.Close() // ends receive
	w.mu.Unlock()
	<-w.done
}
