package server

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// A client with a cache relies on the invalidations of its own write: node-redis answers a GET after a SET from its cache, unless one has
// come. So the session waits until this node has the messages that the leaders have announced before their replies, and sends the
// invalidations together with the replies. These messages are already on their way, so the wait is short.
//
// The coordinator replies before the tablets have applied a batch. If the client may have cached some of the named keys, the session first
// reads these at their leaders, which answer after the batch.

// ChangeMarks tells how far nodes have published their changed keys. Any goroutine may call its methods.
type ChangeMarks interface {
	// AnnouncedChanges covers the changes before all replies that this node has had.
	AnnouncedChanges() []pubsub.Mark
	// EarlierChanges covers only changes from before now, and among them all from before this node's subscription.
	EarlierChanges() []pubsub.Mark
}

func (s *Server) earlierChanges() []pubsub.Mark {
	if s.cfg.Marks == nil {
		return nil
	}
	return s.cfg.Marks.EarlierChanges()
}

// written describes the writes of a client with a cache in one batch.
type written struct {
	any         bool
	coordinated bool
	cached      []cachedKey // the named keys that the client may have in its cache
}

type cachedKey struct {
	database uint8
	name     []byte
}

// noteWrite notes a command before it is executed, if it writes.
func (t *caching) noteWrite(database uint8, spec *eval.Spec, args [][]byte) {
	flushes := spec.Name == "flushall" || spec.Name == "flushdb" || spec.Name == "swapdb"
	if !flushes && (t.noLoop || !spec.IsWrite() || spec.Where != eval.Tablet) {
		return
	}
	r, w := &t.session.srv.readers, &t.written
	r.mu.Lock()
	defer r.mu.Unlock()
	w.any, t.holds = true, t.holds || t.redirect == 0
	if flushes { // it locks all keys
		w.coordinated, w.cached = true, append(w.cached, cachedKey{database, []byte{}})
	}
	spec.EachKey(database, args, func(database uint8, key []byte) bool {
		if _, read := slices.BinarySearch(r.keys.readers[string(key)], t.number); read || t.broadcast && t.covers(key) {
			w.cached = append(w.cached, cachedKey{database, key})
		}
		return true
	})
}

// noteRequest notes a request of the client. t may be nil.
func (t *caching) noteRequest(r *request.Request) {
	if t != nil && r.Coordinated && r.Failure == nil {
		t.written.coordinated = true
	}
}

// awaitOwnChanges returns when the node has handled the changed keys of the batch's writes. If they do not come in time, all clients
// forget all keys. t may be nil.
func (t *caching) awaitOwnChanges() {
	if t == nil || !t.written.any || t.session.srv.cfg.Marks == nil {
		return
	}
	c := t.session
	if t.written.coordinated {
		t.written.coordinated = false
		t.awaitBatch()
	}
	r, marks := &c.srv.readers, c.srv.cfg.Marks.AnnouncedChanges()
	for until := time.Now().Add(pubsub.Patience); r.lacks(marks, c); {
		if time.Until(until) <= 0 {
			c.srv.ForgetCaches()
			return
		}
		timer := time.AfterFunc(time.Until(until), c.task.Wake)
		c.task.Park()
		timer.Stop()
	}
}

// lacks reports whether messages up to some marks are missing. The next message then wakes the session.
func (r *readers) lacks(marks []pubsub.Mark, c *session) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	missing := slices.ContainsFunc(marks, func(m pubsub.Mark) bool { return r.numbers[m.Origin] < m.Number })
	if missing {
		r.waiting = append(r.waiting, c.task)
	}
	return missing
}

// awaitBatch returns when the leaders of the cached keys have applied the client's writes. If one does not answer, the client forgets all keys.
func (t *caching) awaitBatch() {
	h := &t.session.host
	slots := h.Slots()
	var reads []*request.Request
	byPlace := map[[2]uint32]*request.Request{}
	for _, key := range t.written.cached {
		name := bytes.Clone(key.name) // the node may read a failed request later
		place := [2]uint32{slots.TabletOf(key.database, name), uint32(key.database)}
		if r := byPlace[place]; r != nil {
			r.Commands[0].Args = append(r.Commands[0].Args, name)
			continue
		}
		cmd := request.NewCommand([]byte("exists"), name)
		cmd.Database = key.database
		byPlace[place] = fanout.AboutKeys(slots, place[0], false, cmd)
		reads = append(reads, byPlace[place])
	}
	fanout.AskLeaders(h, reads...)
	if slices.ContainsFunc(reads, func(r *request.Request) bool { return r.Failure != nil }) {
		r := &t.session.srv.readers
		r.mu.Lock()
		defer r.mu.Unlock()
		t.tellChanged(nil)
	}
}

// appendHeld appends the held invalidations to the replies of a batch with writes, so that the client reads both at once. t may be nil.
func (t *caching) appendHeld(out []byte) []byte {
	if t == nil || !t.written.any || t.planning {
		return out
	}
	t.written = written{}
	if t.redirect != 0 || t.session.proto != 3 {
		return out
	}
	r := &t.session.srv.readers
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, keys := range t.takeHeld() {
		if keys == nil {
			out = append(out, invalidate+"_\r\n"...)
		}
		for _, key := range t.withoutOwn(keys) {
			out = appendInvalidation(out, invalidate, key.Name)
		}
	}
	return out
}
