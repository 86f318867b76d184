package store

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Flags of a LogOp in the journal.
const (
	opDestroy = 1 << iota
	opReset
	opTruncate
	opHard
)

// appendWrite appends the encoding of w in the journal, which the package comment describes.
func appendWrite(dst []byte, w *kv.Write) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(w.Log)))
	for i := range w.Log {
		dst = appendLogOp(dst, &w.Log[i])
	}
	size := 0
	for i := range w.State {
		size += 1 + 2*binary.MaxVarintLen32 + len(w.State[i].Key) + len(w.State[i].Value)
	}
	dst = binary.AppendUvarint(slices.Grow(dst, size+binary.MaxVarintLen64), uint64(len(w.State)))
	for i := range w.State {
		op := &w.State[i]
		dst = append(dst, byte(op.Kind))
		dst = codec.AppendBlob(codec.AppendBlob(dst, op.Key), op.Made())
	}
	return dst
}

func appendLogOp(dst []byte, op *kv.LogOp) []byte {
	var flags byte
	if op.Destroy {
		flags |= opDestroy
	}
	if op.Reset != nil {
		flags |= opReset
	}
	if op.Truncate != nil {
		flags |= opTruncate
	}
	if op.Hard != nil {
		flags |= opHard
	}
	dst = append(binary.AppendUvarint(dst, uint64(op.Group)), flags)
	for _, p := range []*kv.Position{op.Reset, op.Truncate} {
		if p != nil {
			dst = binary.AppendUvarint(binary.AppendUvarint(dst, p.Index), p.Term)
		}
	}
	if h := op.Hard; h != nil {
		dst = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, h.Term), h.Vote), h.Commit)
	}
	dst = binary.AppendUvarint(dst, uint64(len(op.Append)))
	for i := range op.Append {
		e := &op.Append[i]
		if i == 0 {
			dst = binary.AppendUvarint(dst, e.Index) // the others follow without gaps
		}
		dst = append(binary.AppendUvarint(dst, e.Term), e.Type)
		dst = codec.AppendBlob(dst, e.Data)
	}
	return dst
}

// decodeWrite decodes a Write encoded by appendWrite. The result does not refer to b.
func decodeWrite(b []byte) (*kv.Write, error) {
	r := codec.NewReader(b)
	w := &kv.Write{}
	for range r.Count(1) {
		w.Log = append(w.Log, decodeLogOp(&r))
	}
	for range r.Count(1) {
		w.State = append(w.State, kv.Op{Kind: kv.OpKind(r.Byte()), Key: copyBlob(&r), Value: copyBlob(&r)})
	}
	if !r.Done() {
		return nil, fmt.Errorf("%w: no Write of %d bytes", kv.ErrCorrupt, len(b))
	}
	if err := check(w); err != nil {
		return nil, fmt.Errorf("%w: %w", kv.ErrCorrupt, err)
	}
	return w, nil
}

func decodeLogOp(r *codec.Reader) kv.LogOp {
	group := r.Uvarint32()
	flags := r.Byte()
	if flags > opDestroy|opReset|opTruncate|opHard {
		r.Fail()
	}
	op := kv.LogOp{Group: group, Destroy: flags&opDestroy != 0}
	if flags&opReset != 0 {
		op.Reset = &kv.Position{Index: r.Uvarint(), Term: r.Uvarint()}
	}
	if flags&opTruncate != 0 {
		op.Truncate = &kv.Position{Index: r.Uvarint(), Term: r.Uvarint()}
	}
	if flags&opHard != 0 {
		op.Hard = &kv.HardState{Term: r.Uvarint(), Vote: r.Uvarint(), Commit: r.Uvarint()}
	}
	n := r.Count(1)
	if n == 0 {
		return op
	}
	first := r.Uvarint()
	for i := range n {
		if r.Failed() {
			return op
		}
		op.Append = append(op.Append, kv.Entry{Index: first + uint64(i), Term: r.Uvarint(), Type: r.Byte(), Data: copyBlob(r)})
	}
	return op
}

// copyBlob decodes a byte string to memory of its own.
func copyBlob(r *codec.Reader) []byte {
	b := r.Blob()
	return append(make([]byte, 0, len(b)), b...)
}
