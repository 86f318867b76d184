package store

import (
	"cmp"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// manifests notices copies without a stamp, which are those of earlier releases. Every copy has a manifest of Pebble, and a marker that names
// it. So it brings a marker that the store does not have, or it replaces the manifest to which the store appends.
type manifests struct {
	// markers has the names of the store's own markers, from before their creation until after their removal.
	markers sync.Map
	// latest is the latest write to a manifest, or nil.
	latest atomic.Pointer[written]

	mu sync.Mutex // guards all below
	// checked is what latest was at the last check. A write after the copy would hide it otherwise.
	checked *written
	// listed is the mtime of the directory when it last had no foreign marker.
	listed time.Time
}

// written describes bytes of a file that never change.
type written struct {
	path           string
	offset, length int64
	checksum       uint32
	// first is the first write to the file, unless this is the one. It lists the tables with their times, so it differs between stores.
	first *written
}

const manifestPrefix = "MANIFEST-"

// markersIn returns the names of the markers in dir.
func markersIn(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), markerPrefix) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// adopt takes the markers in dir for the store's own.
func (m *manifests) adopt(dir string) error {
	names, err := markersIn(dir)
	for _, name := range names {
		m.markers.Store(name, true)
	}
	return err
}

// next describes bytes that are about to be appended to a manifest.
func (m *manifests) next(path string, p []byte) *written {
	w := &written{path: path, length: int64(len(p)), checksum: crc32.ChecksumIEEE(p)}
	if last := m.latest.Load(); last != nil && last.path == path {
		w.offset, w.first = last.offset+last.length, cmp.Or(last.first, last)
	}
	return w
}

// foreign reports whether dir has a marker or a manifest of a copy. If in doubt, it returns false.
func (m *manifests) foreign(dir string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	latest := m.latest.Load()
	if m.checked.lost() || latest != m.checked && latest.lost() {
		return true
	}
	m.checked = latest
	info, err := os.Stat(dir)
	if err != nil || info.ModTime().Equal(m.listed) {
		return false
	}
	names, err := markersIn(dir)
	for _, name := range names {
		if _, own := m.markers.Load(name); !own {
			if _, err := os.Lstat(filepath.Join(dir, name)); err == nil { // the store may have removed it since the listing
				return true
			}
		}
	}
	if err == nil {
		m.listed = info.ModTime()
	}
	return false
}

// lost reports whether the file exists without these bytes, or its first ones. w may be nil.
func (w *written) lost() bool {
	if w == nil {
		return false
	}
	f, err := os.Open(w.path)
	if err != nil {
		return false
	}
	defer f.Close() // read only
	found := make([]byte, w.length)
	_, err = f.ReadAt(found, w.offset)
	return errors.Is(err, io.EOF) || err == nil && crc32.ChecksumIEEE(found) != w.checksum || w.first.lost()
}
