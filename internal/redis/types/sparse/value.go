package sparse

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// ErrNotFound is the error text for a key that does not exist.
const ErrNotFound = "ERR not found"

// probeWork is the work (see eval.View.Spend) of a probe: the access to a bit, a counter or a bucket in a piece that is in memory.
const probeWork = 32

// maxProbes bounds the probes of a command, because eval.View.Spend does not bound a write. It grows with the memory of a
// command (eval.Growing). Fetching a piece counts as fetchProbes.
const maxProbes, fetchProbes = 1 << 24, 16

// Value is the sketch of a key while a command uses it. Changes take effect with Save.
type Value struct {
	pieces
	Shape sketch.Shape
	// Changed is set if the sketch is new, or its Shape has changed.
	Changed bool

	key    []byte
	record record.Record
	probes int
}

// Open returns the sketch at key. problem is ErrNotFound or eval.ErrWrongType if there is none of the kind.
func Open(v eval.View, k *sketch.Kind, key []byte) (s *Value, problem string) {
	r, found := v.Get(key)
	switch {
	case !found:
		return nil, ErrNotFound
	case r.Kind != k.Record:
		return nil, eval.ErrWrongType
	}
	return valueOf(v, k, key, r), ""
}

// valueOf returns the sketch in r, which is the record of key.
func valueOf(v eval.View, k *sketch.Kind, key []byte, r record.Record) *Value {
	in := codec.NewReader(r.Value)
	_, stored := in.Uvarint(), in.Uvarint()
	shape, err := k.ParseHeader(in.Rest())
	if err != nil {
		panic("sparse: a stored header is invalid")
	}
	return &Value{Shape: shape, key: key, record: r, pieces: newPieces(v, r.Elements, stored)}
}

// Create returns a sketch whose bytes are all 0, for a key that does not exist.
func Create(v eval.View, k *sketch.Kind, key []byte, shape sketch.Shape) *Value {
	s := &Value{Shape: shape, key: key, record: record.Record{Kind: k.Record}, pieces: pieces{view: v}}
	s.Clear()
	return s
}

// Clear sets all bytes to 0.
func (s *Value) Clear() {
	s.record.Elements = s.view.NewElements(s.key)
	s.pieces, s.Changed = newPieces(s.view, s.record.Elements, 0), true
}

// View returns the view that has the sketch.
func (s *Value) View() eval.View { return s.view }

// Hashes returns the hashes of an item, and counts their work.
func (s *Value) Hashes(item []byte) sketch.Numbers {
	s.view.Spend(len(item))
	return sketch.HashesOf(item)
}

// Number returns the 4 bytes at an offset, little endian. It counts a probe.
func (s *Value) Number(offset uint64) uint32 {
	var b [4]byte
	s.Probed(1)
	s.Read(b[:], offset)
	return binary.LittleEndian.Uint32(b[:])
}

// SetNumbers stores numbers of 4 bytes from an offset on. It counts a probe.
func (s *Value) SetNumbers(offset uint64, numbers ...uint32) {
	b := make([]byte, 0, 16)
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint32(b, n)
	}
	s.Probed(1)
	s.Write(offset, b)
}

// Probed counts probes.
func (s *Value) Probed(probes int) {
	s.probes += probes
	s.view.Spend(probes * probeWork)
}

// Exhausted returns the error text if the command may not begin another item. It must not save the sketch then.
func (s *Value) Exhausted() (problem string) {
	probes := s.probes + fetchProbes*s.fetched
	if probes <= maxProbes {
		return ""
	}
	most, named := eval.Growing(s.view, maxProbes)
	if probes <= most {
		return ""
	}
	return named(fmt.Sprintf("ERR the items need more than %d probes of the filter", most)) + "; send fewer items at once"
}

// Save stores the changes, if there are any. The key keeps its expiry.
func (s *Value) Save() {
	if !s.Changed && len(s.changed) == 0 {
		return
	}
	s.save()
	s.record.Value = s.Shape.AppendHeader(binary.AppendUvarint(binary.AppendUvarint(nil, s.Shape.Bytes()), s.stored))
	s.record.Version = 0
	s.view.Stamp(record.KeyEdited, s.key, nil)
	s.view.Put(s.key, s.record)
}
