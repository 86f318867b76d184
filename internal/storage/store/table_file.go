package store

import (
	"bufio"
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableBufferBytes is the number of bytes of a table that are written at a time.
const tableBufferBytes = 256 << 10

var tableBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, tableBufferBytes) }}

// tableFile is a table or a blob file that is being written. Pebble writes each block with a system call of its own, which costs as much as to
// compress it. It only appends to a table, and does not read it before Close.
type tableFile struct {
	vfs.File
	buffer *bufio.Writer // nil after Close
	store  *Store
	name   string
	parity *parity // nil without Config.Vital
}

// bufferTable returns f with a buffer if name is that of a table or a blob file.
func (s *Store) bufferTable(f vfs.File, name string) vfs.File {
	if !isDataFile(name) {
		return f
	}
	return s.newTableFile(f, name)
}

func (s *Store) newTableFile(f vfs.File, name string) *tableFile {
	buffer := tableBuffers.Get().(*bufio.Writer)
	buffer.Reset(f)
	t := &tableFile{File: f, buffer: buffer, store: s, name: name}
	if s.cfg.Vital != "" {
		t.parity = new(parity)
	}
	return t
}

func (f *tableFile) Write(p []byte) (int, error) {
	if f.parity != nil {
		f.parity.add(p) // first, because a Write may change p
	}
	f.store.counts.tablesWritten.Add(uint64(len(p)))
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
			f.store.saveParity(f.name, f.parity)
		}
		f.buffer.Reset(nil)
		tableBuffers.Put(f.buffer)
		f.buffer = nil
	}
	return errors.Join(err, f.File.Close())
}
