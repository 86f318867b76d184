package hints

import (
	"encoding/binary"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/storage/kv"
)

// held is a hint on this node. Its Time is the origin's estimate.
type held struct {
	hint.Hint
	stream hint.Stream
	// notBefore is the latest time of the tablet that the origin's clients may have seen.
	notBefore int64
	position  uint64
	// takenAt is when this process got or loaded the hint.
	takenAt time.Duration
	loaded  bool
	deleted bool
	// timely is shared by the copies of a stream, and nil for other hints. Up to this number, the origin has waited for them.
	timely *uint64
	// key lists the hint until it is known to be merged. It is nil for a copy.
	key *keyHints
}

const (
	// overhead is about the memory that a held hint needs besides its arguments.
	overhead = 400
	// fieldOverhead is about that of each further field or member, which has a step of its own in a digest.
	fieldOverhead = 250
)

func costOf(h *hint.Hint) int {
	cost := h.Size() + overhead
	if step := hint.KindOf(&h.Command).FieldStep(); step > 0 {
		cost += ((len(h.Command.Args)-2)/step - 1) * fieldOverhead
	}
	return cost
}

// append appends the hint as a part of a copy.
func (e *held) append(dst []byte) []byte {
	return e.Hint.Append(binary.AppendUvarint(dst, uint64(e.notBefore)))
}

type keyName struct {
	database uint8
	key      string
}

// keyHints are the waiting hints of this node's clients on one key.
type keyHints struct {
	name keyName
	// hints are in the order of positions. The first one waits; others may have been merged.
	hints  []*held
	digest *digest // nil until a preview needs it
}

// disk holds the changes for the store.
type disk struct {
	ops     []kv.Op
	acks    []ack  // for the copies in ops
	writing []ack  // for those in the turn under way
	written uint64 // position of the last hint in a turn
	synced  uint64 // position of the last hint on disk
	urgent  bool   // ops need an fsync even without a new hint
}

type ack struct {
	to     ident.NodeID
	ticket uint64
}

const storedPrefix = "nhint"

func storedKey(position uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(storedPrefix), position)
}

// decodeCopy decodes at least one hint, with consecutive numbers. The hints alias b.
func decodeCopy(b []byte) (hints []*held, _ error) {
	r := codec.NewReader(b)
	s := hint.DecodeStream(&r)
	for len(hints) == 0 || !r.Done() {
		e := &held{stream: s, notBefore: int64(r.Uvarint()), Hint: hint.Decode(&r)}
		if n := len(hints); r.Failed() || e.notBefore < 0 || n > 0 && e.Number != hints[n-1].Number+1 {
			return nil, hint.ErrDamaged
		}
		hints = append(hints, e)
	}
	return hints, nil
}

// store adds a new hint for the next turn to write.
func (h *Hints) store(e *held) {
	h.position++
	e.position, e.takenAt = h.position, h.node.Now
	h.disk.set(e)
	h.hold(e)
}

func (d *disk) set(e *held) {
	key := storedKey(e.position)
	d.ops = append(d.ops, kv.Op{Kind: kv.Set, Key: key, Value: kv.Seal(key, e.append(e.stream.Append(nil)))})
}

// hold adds a hint to its queue, and to its key if a client of this node has written it.
func (h *Hints) hold(e *held) {
	h.stats.Bytes += costOf(&e.Hint)
	h.enqueue(e)
	h.wake(h.node.Now)
	if e.stream.Origin != h.node.Self {
		h.stats.Copies++
		return
	}
	h.stats.Own++
	h.oldest.CompareAndSwap(0, e.position)
	name := keyName{e.Command.Database, string(e.Key())}
	if h.keys[name] == nil {
		h.keys[name] = &keyHints{name: name}
	}
	e.key = h.keys[name]
	e.key.hints = append(e.key.hints, e)
	if e.key.digest != nil {
		e.key.digest.add(e)
	}
}

// unlist removes a merged hint from its key.
func (h *Hints) unlist(e *held) {
	k := e.key
	if k == nil {
		return
	}
	e.key, k.digest = nil, nil
	for len(k.hints) > 0 && k.hints[0].key == nil {
		k.hints[0], k.hints = nil, k.hints[1:]
	}
	if len(k.hints) == 0 {
		delete(h.keys, k.name)
	}
}

// release deletes a merged hint that has left its queue. If a crash brings it back, the mark still covers it.
func (h *Hints) release(e *held) {
	h.unlist(e)
	e.deleted = true
	h.disk.ops = append(h.disk.ops, kv.Op{Kind: kv.Delete, Key: storedKey(e.position)})
	h.stats.Bytes -= costOf(&e.Hint)
	if e.stream.Origin == h.node.Self {
		h.stats.Own--
	} else {
		h.stats.Copies--
	}
}

// Write adds the changes of hints to the Write of a turn, and reports whether they need an fsync.
func (h *Hints) Write(w *kv.Write) (sync bool) {
	d := &h.disk
	if len(d.ops) == 0 {
		return false
	}
	h.storeGuess()
	w.State = append(w.State, d.ops...)
	sync = d.written < h.position || d.urgent
	d.ops, d.acks, d.writing, d.written, d.urgent = nil, nil, d.acks, h.position, false
	return sync
}

// Persisted reports that the turn is on disk.
func (h *Hints) Persisted() {
	d := &h.disk
	if d.synced == d.written {
		return
	}
	for _, a := range d.writing {
		h.node.Out.Add(a.to, true, &wire.HintAck{Ticket: a.ticket, Stored: true})
	}
	d.writing, d.synced = nil, d.written
	h.endStored()
}
