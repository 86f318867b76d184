package fileguard

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// The store verifies each read of a table or a blob file before Pebble sees it. If the read finds damage, it restores the file from its
// parity, and reads again. So no cache, compaction or replica ever learns of damage that the parity covers. That read takes as long as it
// takes to read the whole file.

// mendPause is the time after a failed attempt during which reads of a damaged file fail at once.
const mendPause = 10 * time.Minute

// These constants describe the footers of Pebble's tables of version 7 and of its blob files of version 1, which its pinned format implies.
const (
	tableFooterBytes, tableFooterSumAt = 61, 45
	blobFooterBytes, blobFooterSumAt   = 38, 0
	sumBytes                           = 4
)

var errChecksum = errors.New("checksum mismatch")

// isDamage reports whether the error of a dataReader means that the file is damaged or cut off.
func isDamage(err error) bool {
	return errors.Is(err, errChecksum) || errors.Is(err, io.EOF) || journal.Unreadable(err)
}

// dataReader is a table or a blob file that is open for reading.
type dataReader struct {
	vfs.File
	guard                    *Guard
	path                     string
	size                     int64
	footerBytes, footerSumAt int
}

// openData opens a table or a blob file. It checks the footer at once, because Pebble asks for the size of a file only once, and a
// file that was cut off grows when it is mended.
func (g *Guard) openData(path string, opts ...vfs.OpenOption) (*dataReader, error) {
	f, err := g.cfg.FS.Open(path, opts...)
	if err != nil {
		return nil, err
	}
	r := &dataReader{File: f, guard: g, path: path, footerBytes: tableFooterBytes, footerSumAt: tableFooterSumAt}
	if IsBlobFile(path) {
		r.footerBytes, r.footerSumAt = blobFooterBytes, blobFooterSumAt
	}
	if err := g.mending(path, r.checkFooter); err != nil && !isDamage(err) { // Pebble's own read finds the damage
		return nil, errors.Join(err, f.Close())
	}
	return r, nil
}

func (r *dataReader) checkFooter() error {
	info, err := r.Stat()
	if err != nil {
		return err
	}
	if r.size = info.Size(); r.size < int64(r.footerBytes) {
		return io.EOF
	}
	return r.verified(make([]byte, r.footerBytes), r.size-int64(r.footerBytes))
}

// read reads the footer, or one whole block with its trailer. Pebble reads nothing else. p is filled even if the error is errChecksum.
func (r *dataReader) read(p []byte, offset int64) error {
	return r.guard.mending(r.path, func() error { return r.verified(p, offset) })
}

func (r *dataReader) verified(p []byte, offset int64) error {
	if _, err := r.File.ReadAt(p, offset); err != nil {
		return err
	}
	if len(p) < block.TrailerLen {
		return errChecksum
	}
	body, sum := p[:len(p)-sumBytes], p[len(p)-sumBytes:]
	if at := r.footerSumAt; len(p) == r.footerBytes && offset+int64(len(p)) == r.size {
		body, sum = slices.Concat(p[:at], p[at+sumBytes:]), p[at:]
	}
	checksummer, last := block.Checksummer{Type: block.ChecksumTypeCRC32c}, len(body)-1
	if checksummer.Checksum(body[:last], body[last]) != binary.LittleEndian.Uint32(sum) {
		return errChecksum
	}
	return nil
}

// mending calls read, and again after it has mended the file if read has found damage. One file is mended at a time.
func (g *Guard) mending(path string, read func() error) error {
	err := read()
	if err == nil || !isDamage(err) || !g.cfg.Parity || g.damage.paused(path) {
		return err
	}
	g.damage.mending.Lock()
	defer g.damage.mending.Unlock()
	if g.damage.paused(path) {
		return err
	}
	if err = read(); !isDamage(err) { // another reader has mended it, or the disk's error has passed
		return err
	}
	g.mendAndReport(DataFile{Path: path, Size: anySize})
	if err = read(); isDamage(err) {
		g.damage.pause(path)
	}
	return err
}
