package server

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A client with CLIENT TRACKING keeps values in a cache of its own. Before a command reads a key, the node records the client as a
// reader of the key. When the leader of any tablet tells that the key has changed (pubsub.ChangedKeys), the node tells the client to
// forget it, once. Messages wait until the session has sent the replies of its batch: otherwise the client could forget a key, and
// then keep the older value from the reply.

const (
	// maxHeld bounds the bytes of the messages that wait for a client, with heldKey for each key besides its name. Beyond it, the client
	// is told to forget all keys.
	maxHeld, heldKey = 16 << 20, 64
	// maxHeldMessages bounds their number in the same way, because a key keeps its whole message in memory.
	maxHeldMessages = 1024
	// These begin the message to a client with RESP3, and that to a subscriber with RESP2.
	invalidate           = ">2\r\n$10\r\ninvalidate\r\n"
	invalidateSubscriber = ">3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n"
	// maxOwn is the number of its latest writes that a client with NOLOOP is certainly not told of, if the messages come late.
	maxOwn = 1024
	// maxOrigins bounds readers.numbers. Beyond it, the next message of each origin makes clients forget all keys.
	maxOrigins = 16384
)

// readers knows which clients have read which keys since the last change.
type readers struct {
	clients atomic.Int64 // sessions with CLIENT TRACKING

	mu      sync.Mutex
	keys    cachedKeys          // guarded by mu
	caches  map[uint32]*caching // guarded by mu: by number
	latest  uint32              // guarded by mu: number of the latest cache
	numbers map[uint64]uint64   // guarded by mu: of the last message of each origin
	waiting []*loop.Task        // guarded by mu: the sessions that wait for a higher number
}

// advance notes that no client needs the messages up to some marks any longer. r.mu is held.
func (r *readers) advance(marks ...pubsub.Mark) {
	if r.numbers == nil || len(r.numbers) >= maxOrigins {
		r.numbers = map[uint64]uint64{}
	}
	for _, m := range marks {
		r.numbers[m.Origin] = max(r.numbers[m.Origin], m.Number)
	}
	for _, task := range r.waiting {
		task.Wake()
	}
	r.waiting = nil
}

// start gives a client with CLIENT TRACKING a number. The first such client needs no message up to the earlier marks. r.mu is held.
func (r *readers) start(t *caching, earlier ...pubsub.Mark) {
	if len(r.caches) == 0 {
		r.caches = map[uint32]*caching{}
		r.advance(earlier...)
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

	// These belong to the session's goroutine.
	next     string // yes or no after CLIENT CACHING
	written  written
	planning bool // the keys of the batch's last command are noted, and its reply is not due yet

	holds     bool                  // guarded by readers.mu: messages wait for the replies of the batch
	held      [][]pubsub.ChangedKey // guarded by readers.mu: their keys; nil stands for all keys
	heldBytes int                   // guarded by readers.mu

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
	earlier := s.earlierChanges()
	s.readers.mu.Lock()
	defer s.readers.mu.Unlock()
	s.readers.advance(earlier...)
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
	lost := changed.Number > r.numbers[changed.Origin]+1
	r.advance(pubsub.Mark{Origin: changed.Origin, Number: changed.Number})
	if len(r.caches) == 0 {
		return
	}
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
		for _, key := range keys {
			t.heldBytes += len(key.Name) + heldKey
		}
		if keys == nil || t.heldBytes > maxHeld || len(t.held) >= maxHeldMessages {
			t.held, t.heldBytes, keys = nil, 0, nil
		}
		t.held = append(t.held, keys)
		return
	}
	keys = t.withoutOwn(keys)
	if keys != nil && len(keys) == 0 {
		return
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
	head := invalidate
	if to.resp.Load() != 3 {
		if !redirected || !to.isSubscriber() {
			return // in RESP2, only subscribers expect messages
		}
		head = invalidateSubscriber
	}
	if keys == nil || to.outbox.size() > maxHeld {
		to.push(newMessage(resp.AppendNull([]byte(head))))
		return
	}
	m := new(message) // one for all keys, which may be thousands
	for _, key := range keys {
		start := len(m.encoded)
		m.encoded = appendInvalidation(m.encoded, head, key.Name)
		m.resp2 = append(append(m.resp2, '*'), m.encoded[start+1:]...)
	}
	to.push(m)
}

// appendInvalidation appends the message about one key. Clients accept several keys in one, but not all of them in RESP2.
func appendInvalidation(out []byte, head string, key []byte) []byte {
	return resp.AppendBulk(resp.AppendArray(append(out, head...), 1), key)
}

// withoutOwn removes the keys that a client with NOLOOP has changed itself. readers.mu is held.
func (t *caching) withoutOwn(keys []pubsub.ChangedKey) []pubsub.ChangedKey {
	return slices.DeleteFunc(keys, func(k pubsub.ChangedKey) bool { return t.noLoop && t.own.has(k.Origin) })
}

// noteReads notes the keys that a command reads, before it is executed in a batch.
func (c *session) noteReads(b *batch, spec *eval.Spec, args [][]byte) {
	t := c.caching
	t.planning = true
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
	t.holds = false
	for _, keys := range t.takeHeld() {
		t.tellChanged(keys)
	}
}

// takeHeld removes the held messages. readers.mu is held.
func (t *caching) takeHeld() (held [][]pubsub.ChangedKey) {
	held, t.held, t.heldBytes = t.held, nil, 0
	return held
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
