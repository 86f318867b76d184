package store_test

import (
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/store"
)

// endlessFS reports the size that Amazon's EFS does.
type endlessFS struct{ vfs.FS }

func (endlessFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1<<63 - 1<<30, TotalBytes: 1 << 63}, nil
}

// The node computes percentages of these sizes. After an overflow, it would take an empty disk for a full one.
func TestTheSizesOfAnEndlessDisk(t *testing.T) {
	s, err := store.Open(store.Config{Dir: "data", FS: endlessFS{vfs.NewMem()}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	free, total, err := s.DiskSpace()
	if err != nil || total == 0 || total > math.MaxInt64/100 || 100*free/total < 99 {
		t.Errorf("%d of %d bytes are free: %v", free, total, err)
	}
}
