package fileguard

import (
	"context"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Pebble 2.1 panics if a blob file is missing or has a damaged footer, also on its own goroutines. It reports a damaged block to no
// listener. So the store returns the damage that it cannot mend (mend.go) as an error that Pebble only passes on.

// These constants describe Pebble's blob files of version 1, which its pinned format implies.
const (
	blobIndexHeaderBytes = 4
	blobOffsetsColumn    = 1
)

// blobFile is a blob file that is open for reading.
type blobFile struct{ *dataReader }

// openBlob opens a blob file without Pebble's option that turns the system's readahead off. A scan reads up to maxBlobDepth files in turn,
// each in its order. Pebble reads ahead in none of them, so each block would wait for the disk.
func (g *Guard) openBlob(path string) (vfs.File, error) {
	r, err := g.openData(path)
	if err != nil {
		return nil, g.blobError(path, err)
	}
	if r.size < blobFooterBytes {
		return nil, errors.Join(g.blobError(path, io.EOF), r.Close())
	}
	return blobFile{r}, nil
}

func (f blobFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.read(p, offset); err != nil {
		return 0, f.guard.blobError(f.path, fmt.Errorf("%d bytes at %d: %w", len(p), offset, err))
	}
	return len(p), nil
}

// blobError returns err unless it means damage. Damage is recorded, and its error wraps only kv.ErrUnreadable: Pebble would recognise the
// cause.
func (g *Guard) blobError(path string, err error) error {
	if !isDamage(err) && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}
	g.NoteDamage(path, err)
	return fmt.Errorf("%w: blob file %s: %s", kv.ErrUnreadable, g.cfg.FS.PathBase(path), err.Error())
}

// VerifyBlob reads a whole blob file. The error wraps kv.ErrCorrupt if it is damaged.
func (g *Guard) VerifyBlob(path string) error {
	f, err := g.openBlob(path)
	if err != nil {
		return err
	}
	defer f.Close() // read only; the readers below hold nothing else
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return err
	}
	r, err := blob.NewFileReader(context.Background(), readable, blob.FileReaderOptions{})
	if err != nil {
		return err
	}
	index, err := r.ReadIndexBlock(context.Background(), block.NoReadEnv, nil)
	if err != nil {
		return err
	}
	defer index.Release()
	var blocks colblk.BlockDecoder
	blocks.Init(index.BlockData(), blobIndexHeaderBytes)
	offsets := colblk.DecodeColumn(&blocks, blobOffsetsColumn, blocks.Rows()+1, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
	var buffer []byte
	for i := range blocks.Rows() {
		size := int(offsets.At(i+1) - offsets.At(i))
		buffer = slices.Grow(buffer[:0], size)[:size]
		if _, err := f.ReadAt(buffer, int64(offsets.At(i))); err != nil {
			return err
		}
	}
	return nil
}
