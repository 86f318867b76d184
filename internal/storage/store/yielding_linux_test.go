package store

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// A read returns the same whether the system's cache has all, some or none of its pages, and also at the end of the file.
func TestAYieldingReadIsLikeAnyOther(t *testing.T) {
	path, content := filepath.Join(t.TempDir(), "1.blob"), make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := yielding(vfs.Default).Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Sync(); err != nil { // only clean pages are dropped
		t.Fatal(err)
	}
	chance := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		offset, p := chance.IntN(len(content)+1000), make([]byte, 1+chance.IntN(40_000))
		if err := unix.Fadvise(int(f.Fd()), int64(offset+chance.IntN(3)*8192), 0, unix.FADV_DONTNEED); err != nil {
			t.Fatal(err)
		}
		want := content[min(offset, len(content)):min(offset+len(p), len(content))]
		n, err := f.ReadAt(p, int64(offset))
		if !bytes.Equal(p[:n], want) || n == len(p) && err != nil || n < len(p) && !errors.Is(err, io.EOF) {
			t.Fatalf("%d bytes at %d: got %d, want %d: %v", len(p), offset, n, len(want), err)
		}
	}
}
