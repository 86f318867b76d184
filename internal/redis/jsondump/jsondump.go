// Package jsondump reads and writes JSON documents as the modules of Redis and Valkey put them into payloads of DUMP and RDB files.
//
// Both modules call their type ReJSON-RL. The version of its encoding tells the items of a value:
//
//	0  RedisJSON 1, and early versions of Valkey's module: an item for each node (nodes.go)
//	2  previews of RedisJSON 2: the text; 0, or another number and two texts that name an index
//	3  Redis up to 8.6, and Valkey: the text
//	4  Redis 8.8: the document in CBOR (cbor.go)
//
// The package writes version 3, which all current servers read. It is pure.
package jsondump

import (
	"errors"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// ErrMalformed is returned for items that are no document.
var ErrMalformed = errors.New("the encoding of the JSON document is malformed")

// The versions of the encoding.
const (
	nodesVersion   = 0
	indexedVersion = 2
	textVersion    = 3
	cborVersion    = 4
)

// Append appends the payload of a document.
func Append(dst, text []byte) []byte {
	w := rdb.BeginModule(dst, rdb.JSONType, textVersion)
	w.Text(text)
	return w.End()
}

// Packed tells how the numbers of an array are read that Redis 8.8 has packed into fewer than 64 bits each.
type Packed bool

const (
	// Exact keeps their values. Redis packs every array for which that loses nothing, such as [300.25].
	Exact Packed = true
	// Shortened keeps only the digits that identify them in their size: [300.2].
	Shortened Packed = false
)

// Read returns the canonical text of a document. Its errors include those of jsontext.Parse.
func Read(items *rdb.ModuleReader, m *jsontext.Meter, packed Packed) ([]byte, error) {
	text, err := Text(items, m, packed)
	if err != nil {
		return nil, err
	}
	return jsontext.Parse(text, m)
}

// Text is like Read, but does not check the text, and leaves it as the server has spelt it.
func Text(items *rdb.ModuleReader, m *jsontext.Meter, packed Packed) ([]byte, error) {
	w := writer{meter: m, packed: packed}
	switch items.Version {
	case nodesVersion:
		w.node(items, 0)
	case indexedVersion:
		if w.text = items.Text(); items.Unsigned() > 0 {
			items.Text()
			items.Text()
		}
	case textVersion:
		w.text = items.Text()
	case cborVersion:
		in := cbor{rest: items.Text()}
		if w.item(&in, 0); in.failed || len(in.rest) > 0 {
			w.fail(ErrMalformed)
		}
	default:
		return nil, fmt.Errorf("the JSON document has the unknown encoding %d", items.Version)
	}
	if !items.Done() {
		w.fail(ErrMalformed)
	}
	if w.err != nil {
		return nil, w.err
	}
	return w.text, nil
}

// writer builds the text of a document from a binary encoding. jsontext.Parse then checks the rest, such as UTF-8.
type writer struct {
	text   []byte
	meter  *jsontext.Meter
	packed Packed
	err    error // the first one
}

// valueWork is the work of converting a value.
const valueWork = 32

func (w *writer) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// begin checks the bounds before a value within depth containers, and reports whether to go on.
func (w *writer) begin(depth int) bool {
	switch {
	case depth > jsontext.MaxDepth:
		w.fail(jsontext.ErrTooDeep)
	case len(w.text) > jsontext.MaxSize:
		w.fail(jsontext.ErrTooLarge)
	case !w.meter.Spend(valueWork):
		w.fail(jsontext.ErrWork)
	}
	return w.err == nil
}

// container writes n children between brackets. It ends at the first error, because n may be damaged.
func (w *writer) container(brackets string, n uint64, child func()) {
	w.text = append(w.text, brackets[0])
	for i := uint64(0); i < n && w.err == nil; i++ {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		child()
	}
	w.text = append(w.text, brackets[1])
}

func (w *writer) string(s []byte) {
	if len(s) > jsontext.MaxSize {
		w.fail(jsontext.ErrTooLarge)
		return
	}
	w.text = jsontext.AppendQuoted(w.text, s)
}

// float writes a number. JSON has no infinity and no NaN: they become null, as in Redis.
func (w *writer) float(f float64, p *jsontext.Precision) {
	if w.meter.Spend(jsontext.PrecisionWork); math.IsInf(f, 0) || math.IsNaN(f) {
		w.text = append(w.text, "null"...)
		return
	}
	w.text = p.Append(w.text, f)
}
