package store

import (
	"errors"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
)

// A value in a blob file is garbage once a compaction has dropped its reference. While there is too much garbage, Pebble rewrites the
// file with the largest share of it, one file at a time.
//
// Pebble 2.1 does not recover from a rewrite that cannot read its input: it never releases that file, and panics when it deletes it. So
// the store verifies the input when Pebble creates the output, which is the last step that can fail without harm. Pebble would also choose
// the same file again at once. So damage blocks all rewrites until the damaged file is deleted or readable again. Meanwhile no values are
// separated, and compactions empty the blob files (blob_evacuation.go).

const (
	// maxBlobGarbage is the share of garbage in all blob files above which they are rewritten.
	maxBlobGarbage = 0.25
	// reclaimedBlobGarbage is that share after Reclaim has found much deleted data.
	reclaimedBlobGarbage = 0.1
	// leastBlobGarbage is that share on a low disk. Above the floor, garbage may take as much as is spare.
	leastBlobGarbage = 0.02
	// rewriteCategory is the category with which Pebble creates the output of a rewrite.
	rewriteCategory vfs.DiskWriteCategory = "pebble-blob-file-rewrite"
)

// errRewriteRefused is returned to Pebble for a rewrite whose input is damaged.
var errRewriteRefused = errors.New("the blob file is damaged")

// errRewritePostponed is returned to Pebble for a rewrite that might fill the disk.
var errRewritePostponed = errors.New("the disk has no room for the rewrite")

// blobRewrites is the state of the rewrites.
type blobRewrites struct {
	input      fileguard.DataFile      // of the running rewrite; only its goroutine uses it
	blockedBy  atomic.Pointer[blocker] // or nil
	reclaiming atomic.Bool             // reclaimedBlobGarbage applies
	size       atomic.Int64            // of all blob files at the last call of Reclaim
	awaited    atomic.Int64            // the room that a postponed rewrite needs, or 0
}

// blocker is a damaged file that blocks the rewrites.
type blocker struct {
	path  string
	blob  uint64 // the number by which tables refer to it, or 0 if it is a table
	pause int    // calls of Reclaim until the next evacuation; only Reclaim uses it
}

// allowedGarbage returns the share of garbage above which Pebble rewrites blob files now. 1 means never.
func (s *Store) allowedGarbage() float64 {
	r, share := &s.separation.rewrites, maxBlobGarbage
	switch {
	case !s.separates() || s.Err() != nil || s.space.room.usable() < r.awaited.Load():
		return 1
	case r.reclaiming.Load():
		share = reclaimedBlobGarbage
	}
	return min(share, max(float64(s.space.room.spare())/float64(r.size.Load()+1), leastBlobGarbage))
}

// resumeRewrites has Pebble look for work if a rewrite is due. By itself, Pebble does so only after a flush or a compaction.
func (s *Store) resumeRewrites() error {
	m := s.db.Metrics()
	s.separation.rewrites.size.Store(int64(m.BlobFiles.LiveSize))
	if m.Compact.NumInProgress > 0 || blobGarbage(m) <= s.allowedGarbage() {
		return nil
	}
	s.checkpointer.running.Lock() // only a checkpoint may flush its own batch
	defer s.checkpointer.running.Unlock()
	if err := s.Err(); err != nil {
		return err
	}
	if err := guard(s.flush); err != nil {
		return s.fail("resume the rewrites of blob files", err)
	}
	return nil
}

// blobGarbage returns the share of garbage in all blob files.
func blobGarbage(m *pebble.Metrics) float64 {
	return float64(m.BlobFiles.ValueSize-m.BlobFiles.ReferencedValueSize) / float64(max(1, m.BlobFiles.ValueSize))
}

// rewritingFS is a file system of Pebble that admits the rewrites, and notices when the file that blocks them is removed.
type rewritingFS struct {
	vfs.FS
	store *Store
}

func (fs rewritingFS) Unwrap() vfs.FS { return fs.FS }

func (fs rewritingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == rewriteCategory {
		if err := fs.store.admitRewrite(); err != nil {
			return nil, err
		}
	}
	return fs.FS.Create(name, category)
}

func (fs rewritingFS) Remove(name string) error {
	fs.store.separation.rewrites.removed(name)
	return fs.FS.Remove(name)
}

// rewriteBegins is called by Pebble, with its locks held.
func (s *Store) rewriteBegins(info pebble.BlobFileRewriteInfo) {
	s.separation.rewrites.input = fileguard.DataFile{Path: s.blobPath(info.Input.DiskFileNum), Size: int64(info.Input.Size)}
}

// admitRewrite returns nil if the input of the running rewrite is intact or could be mended, and the disk has room for a copy. No cache
// holds a damaged block of it.
func (s *Store) admitRewrite() error {
	input := s.separation.rewrites.input
	if input.Size > s.measure() {
		s.separation.rewrites.awaited.Store(input.Size)
		return errRewritePostponed
	}
	s.separation.rewrites.awaited.Store(0)
	err := s.files.VerifyBlob(input.Path)
	if errors.Is(err, kv.ErrCorrupt) {
		return errRewriteRefused
	}
	return err
}

// rewriteEnded is called by Pebble, with its locks held. Pebble reports the error of a rewrite nowhere else.
func (s *Store) rewriteEnded(info pebble.BlobFileRewriteInfo) {
	if info.Err == nil || errors.Is(info.Err, pebble.ErrCancelledCompaction) || errors.Is(info.Err, errRewritePostponed) || s.Err() != nil {
		return
	}
	switch table := pebble.ExtractDataCorruptionInfo(info.Err); {
	case errors.Is(info.Err, errRewriteRefused):
		s.blockRewrites(&blocker{path: s.separation.rewrites.input.Path, blob: uint64(info.Input.BlobFileID)})
	case table != nil: // the tables tell which values are live, and Pebble reads them before the input
		s.blockRewrites(&blocker{path: table.Path})
	default:
		s.wedge()
		_ = s.fail("rewrite a blob file", info.Err)
	}
}

func (s *Store) blockRewrites(damaged *blocker) {
	s.separation.rewrites.blockedBy.Store(damaged)
	s.cfg.Logger.Warn("long values are written more slowly until compactions have replaced a damaged file", "path", damaged.path)
}

// removed lets the rewrites go on if the deleted file has blocked them.
func (r *blobRewrites) removed(path string) {
	if damaged := r.blockedBy.Load(); damaged != nil && damaged.path == path {
		r.blockedBy.CompareAndSwap(damaged, nil)
	}
}
