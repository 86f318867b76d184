package store_test

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// A scan of keys reads the blob files only for the values that its caller loads, so SCAN is as fast with long values as with short ones.
func TestScanKeysReadsValuesOnDemand(t *testing.T) {
	const last = blobKeys - 1
	b := newBlobStore(t)
	b.cfg.Needless = func(key, _ []byte) bool { return !bytes.Equal(key, blobKey(last)) }
	b.reopen()
	b.fill()
	b.reopen()
	for path := range filesOf(t, b.disk, ".blob") {
		b.disk.MarkBad(path, 0)
	}
	snapshot, err := b.Snapshot()
	b.must(err)
	defer snapshot.Close()
	for _, r := range []kv.Reader{b.Store, snapshot, &kv.View{Store: b.Store, Version: b.Version()}} {
		n := 0
		b.must(r.(kv.KeyScanner).ScanKeys(blobKey(0), blobKey(blobKeys), func(key []byte, value *kv.LazyValue) bool {
			if !bytes.Equal(key, blobKey(n)) || value.Bytes != nil || value.Len != len(blobValue(n)) || value.Needless != (n < last) || value.InTable {
				t.Errorf("%T: key %d is %q, with %+v", r, n, key, value)
			}
			if n == last {
				if b, err := value.Get(); err != nil || !bytes.Equal(b, blobValue(n)) {
					t.Errorf("%T: the last value has %d bytes: %v", r, len(b), err)
				}
			}
			n++
			return true
		}))
		if n != blobKeys {
			t.Errorf("%T has %d keys", r, n)
		}
	}
	if err := b.Scan(blobKey(0), blobKey(blobKeys), func(_, _ []byte) bool { return true }); err == nil {
		t.Error("the values are readable, so the test shows nothing")
	}
	var loaded error
	_ = b.ScanKeys(blobKey(0), blobKey(blobKeys), func(_ []byte, value *kv.LazyValue) bool { // it may repeat the error
		_, loaded = value.Get()
		return loaded == nil
	})
	if loaded == nil {
		t.Error("a value is loaded from a bad sector")
	}
}

// A scan of keys reads the long values that lie in tables. Their caller must see them, or one SCAN could read gigabytes.
func TestScanKeysPassesTheLongValuesThatItReads(t *testing.T) {
	b := &blobStore{t: t, cfg: store.Config{Dir: "data", FS: vfs.NewMem(), Needless: func(_, _ []byte) bool { return true }}}
	b.open()
	defer func() { b.must(b.Close()) }()
	b.fill()
	n := 0
	b.must(b.ScanKeys(blobKey(0), blobKey(blobKeys), func(_ []byte, value *kv.LazyValue) bool {
		if value.InTable && value.Len == len(value.Bytes) && bytes.Equal(value.Bytes, blobValue(n)) {
			n++
		}
		return true
	}))
	if n != blobKeys {
		t.Errorf("%d of %d values are passed", n, blobKeys)
	}
}
