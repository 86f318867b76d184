package pages

import "github.com/quorddb/quord/internal/base/codec"

// Journal records the changes of files, so that they can be undone. The zero value is ready to use.
type Journal struct {
	// Totals describes the changes since Reset.
	Totals
	// Held is about the memory of the pages that the files have kept, in bytes. Changed is the number of pages that they have to
	// write. Unlike Totals, both depend on what is in memory.
	Held, Changed int

	undo  []change
	saved []byte // the cells that the changes have removed or overwritten
	// epoch grows with each Mark, and command with each command. A page whose content was saved in this epoch needs no more
	// records, because no undo ends within an epoch.
	epoch, command uint64
	version        uint64 // grows with each change of a page, and with each Rollback
}

// Totals describes changes. It is the same on all replicas.
type Totals struct {
	// Edits is the number of changed elements and of pages that were removed with all their elements. Bytes is the size of the
	// keys and new values of these elements.
	Edits, Bytes int
	// Touched is the size of the changed pages. A page counts once for each command.
	Touched int
	// Sum is a checksum of the changes of cells and pages, in their order.
	Sum uint32
}

// change tells how to undo a change.
type change struct {
	kind   changeKind
	page   *page
	before state // of page; only its stamp unless the kind is replaced
	at     int   // the index of a cell, or the position of overwritten bytes
	saved  int   // the position in Journal.saved
	call   func()
}

type changeKind uint8

const (
	replaced changeKind = iota
	inserted
	removed
	overwritten
	called
)

// Mark is a point to which the changes can be undone.
type Mark struct {
	totals Totals
	undo   int
}

// Mark returns the current point. It is valid until Settle, Reset, or a Rollback to an earlier point.
func (j *Journal) Mark() Mark {
	j.epoch++
	return Mark{j.Totals, len(j.undo)}
}

// Rollback undoes all changes since a mark.
func (j *Journal) Rollback(m Mark) {
	for len(j.undo) > m.undo {
		last := len(j.undo) - 1
		c := &j.undo[last]
		c.revert(j.saved[c.saved:])
		j.saved, *c = j.saved[:c.saved], change{}
		j.undo = j.undo[:last]
	}
	j.Totals = m.totals
	j.version++
	j.epoch++
}

func (c *change) revert(saved []byte) {
	p := c.page
	switch c.kind {
	case called:
		c.call()
		return
	case replaced:
		p.state = c.before
	case inserted:
		p.node = p.node.close(c.at)
	case removed:
		var cell []byte
		p.node, cell = p.node.open(c.at, len(saved))
		copy(cell, saved)
	case overwritten:
		copy(p.node[c.at:], saved)
	}
	p.stamp, p.recipe = c.before.stamp, nil
}

// OnRollback has fn called if the changes are undone to an earlier point, in its order among them.
func (j *Journal) OnRollback(fn func()) { j.add(change{kind: called, call: fn}, nil) }

func (j *Journal) add(c change, saved []byte) {
	c.saved = len(j.saved)
	j.undo, j.saved = append(j.undo, c), append(j.saved, saved...)
}

// BeginCommand begins a command, for which each changed page counts anew.
func (j *Journal) BeginCommand() {
	j.command++
	j.epoch++
}

// Settle makes all changes final. The next ones reuse their memory, which is still in the processor's cache.
func (j *Journal) Settle() {
	clear(j.undo)
	j.undo, j.saved = j.undo[:0], j.saved[:0]
	j.epoch++
}

// Reset is like Settle, and sets the Totals to 0.
func (j *Journal) Reset() {
	j.Settle()
	j.Totals = Totals{}
	j.BeginCommand()
}

// Flushed is like Reset, after a Flush of all files. It also frees the memory of a large command.
func (j *Journal) Flushed() {
	*j = Journal{epoch: j.epoch, command: j.command, version: j.version}
	j.BeginCommand()
}

// note adds a change to the checksum.
func (j *Journal) note(kind changeKind, number uint64, at int, b []byte) {
	const odd = 0x9e3779b1 // so that the multiplication loses no bit
	j.version++
	j.Sum = codec.UpdateChecksum((j.Sum^uint32(number))*odd+uint32(at)<<3+uint32(kind), b)
}
