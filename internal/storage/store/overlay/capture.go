package overlay

import "github.com/quorddb/quord/internal/storage/store/memkey"

// Capture holds the changes of one checkpoint. Readers see them in the Overlay until Release.
type Capture struct {
	view View
	// residentKeys and residentBytes are the part of the window in a batch.
	residentKeys, residentBytes int64
}

// Capture captures all changes up to the latest Write, which has this number. There is one capture at a time.
func (o *Overlay) Capture(number uint64) Capture {
	o.Rotate()
	c := Capture{view: View{number: number, tables: (*o.memtables.Load())[1:]}, residentBytes: o.residentBatchBytes()}
	c.residentKeys, _ = o.residents.Changed()
	c.view.window = o.residents.Capture(number)
	for _, l := range c.view.tables {
		l.captured = true
	}
	return c
}

// Release removes the changes of a capture from memory, because Pebble contains them now. The residents stay.
func (o *Overlay) Release(c *Capture) {
	above := *o.memtables.Load()
	next := append(memtables(nil), above[:len(above)-len(c.view.tables)]...)
	o.memtables.Store(&next)
	o.residents.Release(c.view.window)
}

// Changes returns all changes in ascending order.
func (c *Capture) Changes() *Changes { return c.view.Between(memkey.Ascending, nil, nil) }

// Bytes returns about how much memory the changes take.
func (c *Capture) Bytes() int64 { return c.view.tables.bytes() + c.residentBytes }

// BatchBytes returns about how many bytes a batch with the changes has.
func (c *Capture) BatchBytes() int64 { return c.view.tables.batchBytes() + c.residentBytes }

// Len returns the number of changed keys that are not in runs.
func (c *Capture) Len() int64 {
	n := c.residentKeys
	for _, l := range c.view.tables {
		n += l.len()
	}
	return n
}

// Load describes the changes with kv.Op.Loaded.
type Load struct {
	Bytes int64     // their memory
	Kinds [256]bool // the first bytes of their keys
}

func (l *Load) add(key []byte, bytes int64) {
	l.Bytes += bytes
	l.Kinds[memkey.FirstByte(key)] = true
}

// Load returns the loaded part of the changes.
func (c *Capture) Load() *Load {
	all := new(Load)
	for _, l := range c.view.tables {
		all.Bytes += l.loaded.Bytes
		for kind, loaded := range l.loaded.Kinds {
			all.Kinds[kind] = all.Kinds[kind] || loaded
		}
	}
	return all
}
