package migrate

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/selection"
)

// maxChanged bounds the changed keys of a master that wait to be copied. Beyond it, all keys are compared again.
const maxChanged = 1 << 20

// watcher collects the chosen keys that change on a master, until its connection breaks.
type watcher struct {
	only selection.Keys
	conn *client.Connection // only run receives from it
	pong chan struct{}      // run sends the reply to catchUp
	done chan struct{}      // closed when run has ended

	mu    sync.Mutex
	keys  map[changedKey]struct{} // guarded by mu
	all   bool                    // guarded by mu: any key may have changed
	wrote bool                    // guarded by mu: not all keys have only expired
	// fieldsExpired is the hash of which fields have expired according to the last message; guarded by mu.
	fieldsExpired changedKey
}

type changedKey struct {
	database int
	name     string
}

// watch subscribes to the changes of some keys.
func watch(ctx context.Context, s *deployment.Server, only selection.Keys) (*watcher, error) {
	pattern := "__keyevent@*__:*"
	if only.Database != nil {
		pattern = fmt.Sprintf("__keyevent@%d__:*", only.From())
	}
	c, err := s.Connect(ctx)
	if err != nil {
		return nil, s.Explain(ctx, err)
	}
	replies, err := c.Exchange([][]any{{"PSUBSCRIBE", pattern}}, client.ReplyTimeout)
	if err == nil {
		if refusal, ok := replies[0].(client.ReplyError); ok {
			err = refusal
		}
	}
	if err != nil {
		_ = c.Close() // returns the first error
		return nil, s.Explain(ctx, err)
	}
	w := &watcher{only: only, conn: c, pong: make(chan struct{}, 1), done: make(chan struct{}), keys: map[changedKey]struct{}{}}
	go w.run()
	return w, nil
}

// run receives messages until the first error.
func (w *watcher) run() {
	defer close(w.done)
	for {
		message, err := w.conn.Receive(0)
		m, _ := message.([]any)
		switch {
		case len(m) == 4 && err == nil:
			w.mu.Lock()
			w.note(fmt.Sprint(m[2]), fmt.Sprint(m[3]))
			w.mu.Unlock()
		case len(m) == 2 && err == nil: // to a subscriber, PING replies with two words
			select {
			case w.pong <- struct{}{}:
			default:
			}
		default:
			return
		}
	}
}

// broken reports whether messages may have been lost.
func (w *watcher) broken() bool {
	select {
	case <-w.done:
		return true
	default:
		return false
	}
}

// catchUp waits until the messages of all writes so far have arrived, or else the watcher is broken.
func (w *watcher) catchUp() {
	err := w.conn.SetWriteDeadline(time.Now().Add(client.ReplyTimeout))
	if err == nil {
		_, err = w.conn.Write([]byte("*1\r\n$4\r\nPING\r\n"))
	}
	if err == nil {
		select {
		case <-w.pong:
			return
		case <-w.done:
		case <-time.After(client.ReplyTimeout):
		}
	}
	w.close()
}

// note records the key that a message names. w.mu is held.
func (w *watcher) note(channel, name string) {
	if !w.only.Matches([]byte(name)) {
		return
	}
	key := changedKey{name: w.only.Rename(name)}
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

// take adds the keys that have changed since the last call to keys, by database. It returns true if others may have
// changed, too.
func (w *watcher) take(keys map[int][]string) (all bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all = w.all
	for k := range w.keys {
		keys[k.database] = append(keys[k.database], k.name)
	}
	clear(w.keys)
	w.all, w.wrote = false, false
	return all
}

// written reports whether keys may have changed since the last call of take, other than by their expiry.
func (w *watcher) written() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all || w.wrote
}

func (w *watcher) close() {
	_ = w.conn.Close() // ends run
	<-w.done
}
