package fileguard

import (
	"bufio"
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TableBufferBytes is the number of bytes of a table that are written at a time.
const TableBufferBytes = 256 << 10

var tableBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, TableBufferBytes) }}

// tableFile is a table or a blob file that is being written. Pebble writes each block with a system call of its own, which costs as much as to
// compress it. It only appends to a table, and does not read it before Close.
type tableFile struct {
	vfs.File
	buffer *bufio.Writer // nil after Close
	guard  *Guard
	name   string
	parity *parity // nil without Config.Parity
}

// bufferTable returns f with a buffer if name is that of a table or a blob file.
func (g *Guard) bufferTable(f vfs.File, name string) vfs.File {
	if !IsDataFile(name) {
		return f
	}
	return g.NewTable(f, name)
}

// NewTable returns f with a buffer. Closing the result writes the parity of the table.
func (g *Guard) NewTable(f vfs.File, name string) vfs.File {
	buffer := tableBuffers.Get().(*bufio.Writer)
	buffer.Reset(f)
	t := &tableFile{File: f, buffer: buffer, guard: g, name: name}
	if g.cfg.Parity {
		t.parity = new(parity)
	}
	return t
}

func (f *tableFile) Write(p []byte) (int, error) {
	if f.parity != nil {
		f.parity.add(p) // first, because a Write may change p
	}
	f.guard.tablesWritten.Add(uint64(len(p)))
	return f.buffer.Write(p)
}

func (f *tableFile) Sync() error {
	if err := f.buffer.Flush(); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *tableFile) SyncData() error {
	if err := f.buffer.Flush(); err != nil {
		return err
	}
	return f.File.SyncData()
}

func (f *tableFile) SyncTo(length int64) (fullSync bool, err error) {
	if err := f.buffer.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

func (f *tableFile) Close() error {
	var err error
	if f.buffer != nil {
		if err = f.buffer.Flush(); err == nil && f.parity != nil {
			f.guard.saveParity(f.name, f.parity)
		}
		f.buffer.Reset(nil)
		tableBuffers.Put(f.buffer)
		f.buffer = nil
	}
	return errors.Join(err, f.File.Close())
}

// RemoveTable removes a table that Pebble does not have, with its parity. The next start removes what is left after an error.
func (g *Guard) RemoveTable(path string) {
	_ = g.cfg.FS.Remove(path)             // it is gone if Pebble has taken it
	_ = g.cfg.FS.Remove(parityName(path)) // there may be none
}
