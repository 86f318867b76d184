package pages

import (
	"encoding/binary"
	"iter"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A page that changes again and again would be copied, sealed and verified for each Write. So its file keeps it and changes it in place, and
// the store gets a recipe (kv.Op.Make): an earlier copy of the page, followed by the edits since then. The next edits are appended behind the
// end that the store knows. So nothing changes under a reader, and the page is made only for one, or for a checkpoint.
//
// An edit is its changeKind (1 byte), the index of a cell or the position of overwritten bytes (2), a length (2), and the new bytes.

const (
	editHeader = 5
	// maxKept is the size up to which a page stays in its file after a Flush. Only one with a long element is larger.
	maxKept = 4 << 10
)

// Flush appends the operations that store the changed pages, and hands over memory to them. If keep is set, the file can be used further
// once the store has them. No Rollback may go back beyond a Flush.
func (f *File) Flush(ops []kv.Op, keep bool) []kv.Op {
	for _, p := range f.changed {
		switch {
		case !p.toWrite():
		case p.node == nil:
			ops = append(ops, f.Op(p.change()))
		case keep && p.stored && len(p.node) <= maxKept:
			ops = append(ops, f.recipeOp(p))
		default: // most pages of a very large collection change only once
			op := f.op(p.change(), false)
			ops, p.node, p.dirty, p.recipe = append(ops, op), nil, false, nil
			if len(op.Value) <= maxKept {
				p.node = op.Value[:len(op.Value)-spare]
			}
		}
		p.stored, p.fresh, p.listed = true, false, false
		f.account(p)
	}
	clear(f.changed)
	f.changed, f.recent = f.changed[:0], [len(f.recent)]loaded{}
	return ops
}

// account brings File.held up to date with a page.
func (f *File) account(p *page) {
	held := cap(p.node) + cap(p.recipe) + cap(p.key)
	f.held, p.held = f.held+held-int(p.held), int32(held)
}

// Op returns the operation that stores a copy of a page, or deletes it.
func (f *File) Op(c Change) kv.Op { return f.op(c, true) }

// op is like Op. Unless shared is set, it may keep the memory of the page.
func (f *File) op(c Change, shared bool) kv.Op {
	const slack = 96
	content := c.Content
	if content == nil {
		return kv.Op{Kind: kv.Delete, Key: f.key(nil, c.Number)}
	}
	end := len(content) + spare
	if shared || cap(content) > len(content)+len(content)/4+slack { // the store counts only the length
		content = append(make([]byte, 0, end+len(f.Prefix)+KeySize), content...)
	}
	// The key follows the value if there is room. That saves an allocation, and a cache miss for each lookup.
	key := f.key(content[end:end], c.Number)
	return kv.Op{Kind: kv.Set, New: c.New, Key: key, Value: seal(key, content)}
}

// key returns the stored key of a page, in room if it fits.
func (f *File) key(room []byte, number uint64) []byte {
	if size := len(f.Prefix) + KeySize; cap(room) < size {
		room = make([]byte, 0, size)
	}
	return AppendKey(append(room, f.Prefix...), number)
}

// seal is like kv.Seal, in place.
func seal(key, content []byte) []byte {
	end := len(content) + spare
	return binary.BigEndian.AppendUint32(content, codec.KeyedChecksum(key, content))[:end:end]
}

// recipeOp returns the operation that stores a page as a recipe. A new recipe has about as much room for edits as the page is long.
func (f *File) recipeOp(p *page) kv.Op {
	if p.key == nil {
		p.key = f.key(nil, p.number)
	}
	if p.recipe == nil {
		p.recipe = p.node.clone(len(p.node))
	}
	return kv.Op{Kind: kv.Set, New: p.fresh, Key: p.key, Value: p.recipe, Make: makePage}
}

// noteEdit appends an edit to the recipe of a page. If that is full, the next Flush begins another one.
func (p *page) noteEdit(kind changeKind, at int, b []byte) {
	if r := p.recipe; cap(r)-len(r) >= editHeader+len(b) {
		p.recipe = append(le.AppendUint16(le.AppendUint16(append(r, byte(kind)), uint16(at)), uint16(len(b))), b...)
	} else {
		p.recipe = nil
	}
}

type edit struct {
	kind  changeKind
	at    int
	bytes []byte
}

func editsIn(b []byte) iter.Seq[edit] {
	return func(yield func(edit) bool) {
		for len(b) > 0 {
			end := editHeader + int(le.Uint16(b[3:]))
			if !yield(edit{changeKind(b[0]), int(le.Uint16(b[1:])), b[editHeader:end]}) {
				return
			}
			b = b[end:]
		}
	}
}

// makePage implements kv.Op.Make.
func makePage(key, recipe []byte) []byte {
	n := node(recipe)
	size, room := n.start(n.len()), 0
	for e := range editsIn(recipe[size:]) {
		if e.kind == inserted {
			room += slotSize + len(e.bytes)
		}
	}
	n = n[:size].clone(room)
	for e := range editsIn(recipe[size:]) {
		switch e.kind {
		case inserted:
			var cell []byte
			n, cell = n.open(e.at, len(e.bytes))
			copy(cell, e.bytes)
		case removed:
			n = n.close(e.at)
		default:
			copy(n[e.at:], e.bytes)
		}
	}
	if room > len(n)/4 { // the store counts only the length
		n = n.clone(0)
	}
	return seal(key, n)
}
