package fileguard

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// ErrOverlaid is wrapped by the error of a store over whose directory a copy was put while it was open. Its further writes would go to
// files that have been replaced, or leave holes in them.
var ErrOverlaid = errors.New("a copy was put over the data directory while the node was running: " +
	"to restore that copy, move the directory away, and put the copy back again")

const (
	stampFile = "STAMP"
	// stampLengths is the number of renewals after which the length of the file repeats. The file is sparse.
	stampLengths = 1 << 20
	// stampLife is the time after which the stamp of an idle store is renewed. A copy may have read the stamp later than the other files.
	stampLife = time.Minute
)

// stamp is a file that gets a new text and a new length when other files have changed. So a copy that differs from the directory brings
// an earlier text, also with programs that overwrite files in place, or skip those with the same time or length.
type stamp struct {
	// appends counts the writes to Pebble's files.
	appends atomic.Uint64

	mu sync.Mutex // guards all below
	// text is nil if the content of the file is unknown. It was written at this time, after so many changes.
	text     []byte
	at       time.Time
	changes  uint64
	renewals int64
}

// replaced reports whether the file has another text. A missing file proves no copy, and the next renewal creates it again.
func (m *stamp) replaced(dir string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.text == nil {
		return false
	}
	f, err := os.Open(filepath.Join(dir, stampFile))
	if err != nil {
		return false
	}
	defer f.Close() // read only
	found, err := io.ReadAll(io.LimitReader(f, int64(len(m.text))))
	return err == nil && !bytes.Equal(found, m.text)
}

// HasStamp reports whether the directory has a stamp.
func (g *Guard) HasStamp() bool {
	_, err := g.cfg.FS.Stat(g.cfg.FS.PathJoin(g.cfg.Dir, stampFile))
	return err == nil
}

// CheckStamp makes the store fail if a copy was put over its directory.
func (g *Guard) CheckStamp() {
	if g.cfg.Err() == nil && g.dirIdentity.file != nil && g.stamp.replaced(g.cfg.Dir) {
		_ = g.cfg.Fail("check the directory", ErrOverlaid) // Err has it
	}
}

// renew replaces the text if that is due. After an error, the next call tries again.
func (m *stamp) renew(dir string, records uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	changes := records + m.appends.Load()
	if m.text != nil && changes == m.changes && time.Since(m.at) < stampLife {
		return
	}
	m.text, m.at, m.changes, m.renewals = nil, time.Now(), changes, m.renewals+1
	// A file that is emptied or replaced would make some file systems write it to the disk at once.
	f, err := os.OpenFile(filepath.Join(dir, stampFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return
	}
	text := fmt.Appendf(nil, "%020d\n", m.at.UnixNano())
	_, err = f.Write(text)
	if errors.Join(err, f.Truncate(int64(len(text))+m.renewals%stampLengths), f.Close()) == nil {
		m.text = text
	}
}
