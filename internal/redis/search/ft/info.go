package ft

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

const (
	// walkKeys is the number of the documents that a walk finds before it reads them.
	walkKeys = 256
	// walkWork is the time to pass one key, in nanoseconds, in addition to the work that the view counts.
	walkWork = 200
)

// figures holds the statistics of FT.INFO for some tablets.
type figures struct {
	documents, failures int
	// failedKey is the lowest key of a failure.
	failedKey, reason []byte
	memory            shard.Memory
}

// addFailures adds some failures, with the lowest of their keys.
func (f *figures) addFailures(n int, key, reason []byte) {
	if n > 0 && (f.failures == 0 || bytes.Compare(key, f.failedKey) < 0) {
		f.failedKey, f.reason = key, reason
	}
	f.failures += n
}

func (f figures) append(dst []byte) []byte {
	dst = appendNumbers(append(dst, formatNumber), f.documents, f.failures)
	dst = codec.AppendBlob(codec.AppendBlob(dst, f.failedKey), f.reason)
	return appendNumbers(dst, f.memory.Total, f.memory.Words, f.memory.Vectors)
}

// info returns the figures of a tablet. view is nil if the index does not fit into memory.
func (e *evaluation) info(view *shard.View) (f figures) {
	if view == nil {
		return e.walk()
	}
	for _, s := range e.searches(view) {
		f.documents += s.Documents()
		f.addFailures(s.Failures())
	}
	f.memory = view.Memory()
	return f
}

// walk counts the documents in the store.
func (e *evaluation) walk() (f figures) {
	reader := document.NewReader(e.call.index, int64(e.Memory().Reply))
	for next, more := (position{}), true; more; {
		var places []shard.Place
		places, next, more = e.findDocuments(next)
		for _, at := range places {
			switch d, found := reader.Read(e, at); {
			case !found || d.Failure == shard.Excluded:
			case d.Failure != "":
				f.addFailures(1, []byte(at.Key), []byte(d.Failure))
			default:
				f.documents++
			}
		}
	}
	return f
}

// position is a position among the keys of a tablet.
type position struct {
	slot uint16
	hash uint64
}

// findDocuments returns the next keys that the index may hold, and the position after them. more is false after the last key.
func (e *evaluation) findDocuments(from position) (places []shard.Place, next position, more bool) {
	now, layout := e.Now(), e.Layout()
	e.ScanKeys(nil, from.slot, from.hash, func(slot uint16, hash uint64, key []byte, r *eval.LazyRecord) bool {
		at := position{slot, hash}
		more, next = len(places) >= walkKeys && at != next, at // keys with one hash stay together
		switch e.Spend(walkWork + len(e.call.index.Prefixes)); {
		case more || !e.call.index.Holds(key):
		case r.Get().Expired(now):
			if at := r.Record.ExpireAt; at <= now {
				e.NoteExpired(key, at)
			}
		case layout.MovesBegun() == 0 || !layout.Strands(0, key, slot):
			places = append(places, shard.Place{Key: string(key), Slot: slot})
		}
		return !more
	})
	return places, next, more
}

// description is the result of FT.INFO.
type description struct {
	index *schema.Index
	figures
}

func (c *Call) mergeInfo(parts [][]byte) (*Result, error) {
	d := &description{index: c.index}
	for _, part := range parts {
		r := openPart(part)
		d.documents += readCount(&r)
		d.addFailures(readCount(&r), r.Blob(), r.Blob())
		for _, sum := range []*int64{&d.memory.Total, &d.memory.Words, &d.memory.Vectors} {
			*sum += int64(readCount(&r))
		}
		if !r.Done() {
			return nil, errDamaged
		}
	}
	return &Result{info: d, bytes: replyBytes + len(d.failedKey) + len(d.reason)}, nil
}
