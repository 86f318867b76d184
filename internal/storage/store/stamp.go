package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// ErrOverlaid is wrapped by the error of a store over whose directory a copy was put while it was open. Its further writes would go to
// files that have been replaced, or leave holes in them.
var ErrOverlaid = errors.New("a copy was put over the data directory while the node was running: " +
	"to restore that copy, remove the directory, and put the copy back again")

const stampFile = "STAMP"

// stamp is a short file that gets a new text when other files have changed. So each copy that differs from the directory brings an
// earlier text, also with programs that skip equal files, or overwrite them in place.
type stamp struct {
	// appends counts the writes to Pebble's files.
	appends atomic.Uint64

	mu sync.Mutex
	// text is nil if the content of the file is unknown. It was written after so many changes. Both are guarded by mu.
	text    []byte
	changes uint64
}

// renew reports whether the file still has its text, and then replaces that if there are further changes. If in doubt, it returns true.
func (m *stamp) renew(dir string, records uint64) (intact bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	path := filepath.Join(dir, stampFile)
	if found, err := os.ReadFile(path); err == nil && m.text != nil && !bytes.HasPrefix(found, m.text) {
		return false
	}
	changes := records + m.appends.Load()
	if m.text != nil && changes == m.changes {
		return true
	}
	m.text, m.changes = nil, changes
	// A file that is truncated or replaced would make some file systems write it to the disk at once.
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return true
	}
	text := fmt.Appendf(nil, "%020d\n", time.Now().UnixNano())
	if _, err := f.Write(text); errors.Join(err, f.Close()) == nil {
		m.text = text
	}
	return true
}
