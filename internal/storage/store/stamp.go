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

// stamp is a short file that gets a new text when other files have changed. So a copy that differs from the directory brings an
// earlier text, also with programs that skip unchanged files, or overwrite files in place.
type stamp struct {
	// appends counts the writes to Pebble's files.
	appends atomic.Uint64

	mu sync.Mutex
	// text is nil if the content of the file is unknown. It was written after so many changes. Both are guarded by mu.
	text    []byte
	changes uint64
}

// replaced reports whether the file has lost its text. If in doubt, it returns false.
func (m *stamp) replaced(dir string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.text == nil {
		return false
	}
	found, err := os.ReadFile(filepath.Join(dir, stampFile))
	return errors.Is(err, os.ErrNotExist) || err == nil && !bytes.HasPrefix(found, m.text)
}

// checkStamp makes the store fail if a copy was put over its directory.
func (s *Store) checkStamp() {
	if s.Err() == nil && s.stamp.replaced(s.cfg.Dir) {
		_ = s.fail("read "+stampFile, ErrOverlaid) // Err has it
	}
}

// renew replaces the text if there are further changes. After an error, the next call tries again.
func (m *stamp) renew(dir string, records uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	changes := records + m.appends.Load()
	if m.text != nil && changes == m.changes {
		return
	}
	m.text, m.changes = nil, changes
	// A file that is truncated or replaced would make some file systems write it to the disk at once.
	f, err := os.OpenFile(filepath.Join(dir, stampFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return
	}
	text := fmt.Appendf(nil, "%020d\n", time.Now().UnixNano())
	if _, err := f.Write(text); errors.Join(err, f.Close()) == nil {
		m.text = text
	}
}
