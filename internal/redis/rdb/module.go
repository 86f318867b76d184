package rdb

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
)

// The value of a module's type consists of
//
//	a number: the name of the type (9 letters of 6 bits each), and the version of its encoding (10 bits)
//	items, each a number below, followed by its content
//	itemEnd
//
// This package knows the items. Their meaning is up to the package of the type.
const (
	itemEnd      = iota
	itemSigned   // a number
	itemUnsigned // a number
	itemFloat    // 4 bytes
	itemDouble   // 8 bytes, little endian
	itemText

	moduleLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	versionBits   = 10
)

// The names of the types of modules that have a Kind. TYPE returns them, too.
const (
	JSONType  = "ReJSON-RL"
	BloomType = "MBbloom--"
)

// The names of types that Redis stores differently. It has other names for them, so neither server misreads the other's payloads.
const CuckooType, CountMinType, TopKType = "Quord--CF", "Quord-CMS", "QuordTopK"

// ModuleKind returns the kind of a module's type, or 0 if it has none.
func ModuleKind(name string) Kind {
	switch name {
	case JSONType:
		return JSON
	case BloomType:
		return Bloom
	case CuckooType:
		return Cuckoo
	case CountMinType:
		return CountMin
	case TopKType:
		return TopK
	}
	return 0
}

// ModuleKindOf returns the kind of a payload with the value of a module, and otherwise 0. It checks nothing else.
func ModuleKindOf(payload []byte) Kind {
	if len(payload) <= footerSize || payload[0] != typeModule {
		return 0
	}
	r := reader{b: payload[1:]}
	return ModuleKind(moduleName(r.number()))
}

func moduleName(id uint64) string {
	name := make([]byte, 9)
	for i := range name {
		name[i] = moduleLetters[id>>(58-6*i)&63]
	}
	return string(name)
}

// ModuleWriter appends the payload of a module's value.
type ModuleWriter struct {
	b     []byte
	start int
}

// BeginModule begins a payload at the end of dst. name is that of the type, and version that of its encoding.
func BeginModule(dst []byte, name string, version int) *ModuleWriter {
	var id uint64
	for _, letter := range []byte(name) {
		id = id<<6 | uint64(strings.IndexByte(moduleLetters, letter))
	}
	return &ModuleWriter{b: appendLength(append(dst, typeModule), id<<versionBits|uint64(version)), start: len(dst)}
}

// Unsigned appends an integer. Redis writes a signed one in the same way.
func (w *ModuleWriter) Unsigned(n uint64) { w.b = appendLength(append(w.b, itemUnsigned), n) }

// Double appends a floating-point number.
func (w *ModuleWriter) Double(f float64) {
	w.b = binary.LittleEndian.AppendUint64(append(w.b, itemDouble), math.Float64bits(f))
}

// Text appends a byte string.
func (w *ModuleWriter) Text(b []byte) { w.b = appendText(append(w.b, itemText), b) }

// End returns the slice of BeginModule with the whole payload.
func (w *ModuleWriter) End() []byte { return seal(append(w.b, itemEnd), w.start, writtenVersion) }

// ModuleReader reads the items of a module's value. After an item of another kind than the caller wants, it returns zero values.
type ModuleReader struct {
	// Version is that of the type's encoding.
	Version int
	r       *reader
}

// Module returns a reader of the items of a module's value.
func (v *Value) Module() *ModuleReader {
	r := v.reader()
	return &ModuleReader{Version: int(r.number() & (1<<versionBits - 1)), r: r}
}

// Unsigned reads an integer. The caller converts a signed one.
func (m *ModuleReader) Unsigned() uint64 {
	if item := m.r.number(); item != itemSigned && item != itemUnsigned {
		m.r.fail(ErrFormat)
	}
	return m.r.number()
}

// Double reads a floating-point number.
func (m *ModuleReader) Double() float64 {
	m.want(itemDouble)
	return math.Float64frombits(m.r.uint64())
}

// Text reads a byte string. It may refer to the payload, and stays valid.
func (m *ModuleReader) Text() []byte {
	m.want(itemText)
	return m.r.name()
}

func (m *ModuleReader) want(item uint64) {
	if m.r.number() != item {
		m.r.fail(ErrFormat)
	}
}

// Failed reports whether an item was missing or of another kind.
func (m *ModuleReader) Failed() bool { return m.r.err != nil }

// Done reports whether all items were read, and none failed.
func (m *ModuleReader) Done() bool { return !m.Failed() && len(m.r.b) == 1 }

// nextItem decodes the next item. An integer has a number, and the other kinds have content.
func (r *reader) nextItem() (item, number uint64, content []byte) {
	switch item = r.number(); item {
	case itemEnd:
	case itemSigned, itemUnsigned:
		number = r.number()
	case itemFloat:
		content = r.take(4)
	case itemDouble:
		content = r.take(8)
	case itemText:
		content = r.name()
	default:
		r.fail(ErrFormat)
	}
	return item, number, content
}

// moduleItem decodes the next item. Unless w is nil, it appends the item there. It returns false at the end of the items.
func (r *reader) moduleItem(w *ModuleWriter) bool {
	switch item, number, content := r.nextItem(); {
	case item == itemEnd:
		return false
	case w == nil:
	case item == itemText:
		w.Text(content)
	case item == itemFloat, item == itemDouble:
		w.b = append(append(w.b, byte(item)), content...)
	default:
		w.Unsigned(number)
	}
	return r.err == nil
}

// skipModuleData skips the items of a file up to their end.
func (r *reader) skipModuleData() {
	for r.left = maxStreamed; r.moduleItem(nil); {
		r.left = maxStreamed
	}
}

// MaxModuleText is how many bytes of texts the value of a module may surely have in a file that this package reads. The rest of
// maxStreamed is for its other items.
const MaxModuleText = maxStreamed - 1<<20

// ErrLargeModule is the error of File.Value for a value that is too large to be read. The file goes on after it.
var ErrLargeModule = fmt.Errorf("a Bloom filter or a document in an RDB file has at most %d MiB", maxStreamed>>20)

// modulePayload turns the items of a file into a payload of about maxStreamed bytes at most. It returns nil if their texts are longer.
func (r *reader) modulePayload(id uint64) []byte {
	r.skipping = true
	defer func() { r.skipping, r.skipped = false, false }()
	w := ModuleWriter{b: appendLength([]byte{typeModule}, id)}
	for r.moduleItem(&w) {
		if len(w.b) > maxStreamed {
			r.fail(ErrTooLarge)
		}
	}
	if r.skipped {
		return nil
	}
	return w.End()
}
