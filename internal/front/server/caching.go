package server

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A client with CLIENT TRACKING keeps values in a cache of its own. Before a command reads a key, the node records the client as a
// reader of the key. When the leader of any tablet tells that the key has changed (pubsub.ChangedKeys), the node tells the client to
// forget it, once. Messages wait until the session has sent the replies of its batch: otherwise the client could forget a key, and
// then keep the older value from the reply.

const (
	// maxHeld is the number of messages that wait for the replies of a batch. Beyond it, the client is told to forget all keys.
	maxHeld = 1024
	// maxOwn is the number of its latest writes that a client with NOLOOP is certainly not told of, if the messages come late.
	maxOwn = 1024
	// maxOrigins bounds readers.numbers. Beyond it, the next message of each origin makes clients forget all keys.
	maxOrigins = 4096
)

// readers knows which clients have read which keys since the last change.
type readers struct {
	clients atomic.Int64 // sessions with CLIENT TRACKING

	mu      sync.Mutex
	keys    cachedKeys          // guarded by mu
	caches  map[uint32]*caching // guarded by mu: by number
	latest  uint32              // guarded by mu: number of the latest cache
	numbers map[uint64]uint64   // guarded by mu: of the last message of each origin
}

// start gives a client with CLIENT TRACKING a number. r.mu is held.
func (r *readers) start(t *caching) {
	if r.caches == nil {
		r.caches, r.numbers = map[uint32]*caching{}, map[uint64]uint64{}
	}
	r.latest++
	for r.caches[r.latest] != nil { // after 2³² caches
		r.latest++
	}
	t.number = r.latest
	r.caches[t.number] = t
}

// caching is what a session has chosen with CLIENT TRACKING. The fields without a note change only under readers.mu, on the goroutine
// of the session.
type caching struct {
	session *session
	number  uint32 // unique on this node

	broadcast, optIn, optOut, noLoop bool
	prefixes                         []string // sorted
	redirect                         int64    // the client that gets the messages; 0 means this one

	next string // yes or no after CLIENT CACHING; belongs to the session's goroutine

	holds bool                  // guarded by readers.mu: messages wait for the replies of the batch
	held  [][]pubsub.ChangedKey // guarded by readers.mu: their keys; nil stands for all keys

	own ownWrites // guarded by readers.mu: of a session with NOLOOP
}

// ownWrites holds the origins of the latest writes of a client: at least maxOwn, and at most twice as many.
type ownWrites struct{ latest, earlier map[uint64]bool }

func (w *ownWrites) add(origin uint64) {
	if w.latest == nil || len(w.latest) >= maxOwn {
		w.latest, w.earlier = map[uint64]bool{}, w.latest
	}
	w.latest[origin] = true
}

func (w *ownWrites) has(origin uint64) bool {
	return origin != 0 && (w.latest[origin] || w.earlier[origin])
}

// totals returns the number of keys that clients may have in their caches, of their readers, and of prefixes in the mode BCAST.
func (r *readers) totals() (keys, items, prefixes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[string]bool{}
	for _, t := range r.caches {
		if t.broadcast && len(t.prefixes) == 0 {
			all[""] = true
		}
		for _, p := range t.prefixes {
			all[p] = true
		}
	}
	return len(r.keys.readers), r.keys.items, len(all)
}

// HasCaches reports whether a client of this node has a cache.
func (s *Server) HasCaches() bool { return s.readers.clients.Load() > 0 }

// ForgetCaches tells all clients with a cache to forget all keys.
func (s *Server) ForgetCaches() {
	s.readers.mu.Lock()
	defer s.readers.mu.Unlock()
	s.forgetAll()
}

// forgetAll is ForgetCaches while readers.mu is held.
func (s *Server) forgetAll() {
	s.readers.keys = cachedKeys{}
	for _, t := range s.readers.caches {
		t.tellChanged(nil)
	}
}

// forgetKeys tells the clients that may have changed keys in their caches to forget them.
func (s *Server) forgetKeys(changed *pubsub.ChangedKeys) {
	r := &s.readers
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.caches) == 0 {
		return
	}
	if len(r.numbers) >= maxOrigins {
		clear(r.numbers)
	}
	lost := changed.Number != r.numbers[changed.Origin]+1
	r.numbers[changed.Origin] = changed.Number
	if changed.All || lost {
		s.forgetAll()
		return
	}
	told := map[*caching][]pubsub.ChangedKey{}
	for _, key := range changed.Keys {
		for _, number := range r.keys.take(string(key.Name)) {
			if t := r.caches[number]; t != nil {
				told[t] = append(told[t], key)
				if t.mayHaveWritten(key) { // then it is not told, and must learn of the next change, which may follow at once
					r.add(key.Name, t)
				}
			}
		}
	}
	for _, t := range r.caches {
		if !t.broadcast {
			continue
		}
		for _, key := range changed.Keys {
			if t.covers(key.Name) {
				told[t] = append(told[t], key)
			}
		}
	}
	for t, keys := range told {
		t.tellChanged(keys)
	}
}

// covers reports whether a client in the mode BCAST wants to know of changes of a key.
func (t *caching) covers(key []byte) bool {
	return len(t.prefixes) == 0 || slices.ContainsFunc(t.prefixes, func(p string) bool { return bytes.HasPrefix(key, []byte(p)) })
}

// mayHaveWritten reports whether a change may be one of which a client with NOLOOP is not told. While its messages are held, the
// origins of its latest writes are not known yet. readers.mu is held.
func (t *caching) mayHaveWritten(key pubsub.ChangedKey) bool {
	return t.noLoop && key.Origin != 0 && (t.holds || t.own.has(key.Origin))
}

// noteOwn notes a write of a session that is not told of its own changes.
func (r *readers) noteOwn(t *caching, origin uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t.own.add(origin)
}

// hold makes the messages to a client wait until releaseHeld.
func (r *readers) hold(t *caching) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t.holds = true
}

// tellChanged tells a client to forget keys, or all of them if keys is nil. readers.mu is held.
func (t *caching) tellChanged(keys []pubsub.ChangedKey) {
	c := t.session
	if t.holds {
		if keys == nil || len(t.held) >= maxHeld {
			t.held, keys = t.held[:0], nil
		}
		t.held = append(t.held, keys)
		return
	}
	if t.noLoop && keys != nil {
		keys = slices.DeleteFunc(keys, func(k pubsub.ChangedKey) bool { return t.own.has(k.Origin) })
		if len(keys) == 0 {
			return
		}
	}
	to, redirected := c, t.redirect != 0
	if redirected {
		to = c.srv.sessionOf(t.redirect)
	}
	if to == nil {
		if c.resp.Load() == 3 { // a client with RESP2 would take it for the reply to a command
			c.push(newPush(resp.AppendInt(resp.AppendBulk([]byte(">2\r\n"), "tracking-redir-broken"), t.redirect)))
		}
		return
	}
	for {
		// A message of Redis names one key. Clients accept several, but not all of them in RESP2.
		var text []byte
		switch {
		case to.resp.Load() == 3:
			text = resp.AppendBulk([]byte(">2\r\n"), "invalidate")
		case redirected && to.isSubscriber():
			text = resp.AppendBulk(resp.AppendBulk([]byte(">3\r\n"), "message"), "__redis__:invalidate")
		default:
			return // in RESP2, only subscribers expect messages
		}
		if keys == nil {
			to.push(newMessage(resp.AppendNull(text)))
			return
		}
		to.push(newPush(resp.AppendBulk(resp.AppendArray(text, 1), keys[0].Name)))
		if keys = keys[1:]; len(keys) == 0 {
			return
		}
	}
}

// noteReads notes the keys that a command reads, before it is executed in a batch.
func (c *session) noteReads(b *batch, spec *eval.Spec, args [][]byte) {
	t := c.caching
	if t.noLoop {
		b.caching = t
	}
	reads := spec.Flags&eval.ReadOnly != 0 || spec.IsScript() // which may read all of its keys
	if spec.First == 0 || !reads && !t.noLoop {
		return
	}
	r := &c.srv.readers
	r.mu.Lock()
	defer r.mu.Unlock()
	t.holds = true
	if !reads || t.broadcast || t.optIn && t.next != "yes" || t.optOut && t.next == "no" {
		return
	}
	for _, key := range spec.Keys(args) {
		r.add(key, t)
	}
}

// add notes that a client has read a key. If the keys take more than Config.MaxCached, the readers of any keys are told to forget
// them. r.mu is held.
func (r *readers) add(key []byte, t *caching) {
	r.keys.add(key, t.number, func(number uint32) bool { return r.caches[number] == nil })
	for r.keys.bytes > t.session.srv.cfg.MaxCached {
		name, numbers := r.keys.takeAny()
		evicted := []byte(name)
		for _, number := range numbers {
			if t := r.caches[number]; t != nil {
				t.tellChanged([]pubsub.ChangedKey{{Name: evicted}})
			}
		}
	}
}

// releaseHeld sends the messages that have waited for the replies of the batch.
func (c *session) releaseHeld() {
	r := &c.srv.readers
	r.mu.Lock()
	defer r.mu.Unlock()
	t := c.caching
	held := t.held
	t.holds, t.held = false, nil
	for _, keys := range held {
		t.tellChanged(keys)
	}
}

// stopCaching ends CLIENT TRACKING.
func (c *session) stopCaching() {
	if c.caching == nil {
		return
	}
	r := &c.srv.readers
	r.mu.Lock()
	delete(r.caches, c.caching.number)
	if len(r.caches) == 0 {
		r.keys = cachedKeys{}
	}
	c.caching = nil
	r.mu.Unlock()
	r.clients.Add(-1)
	c.srv.backend.Unsubscribe([]pubsub.Topic{pubsub.CacheTopic})
}
