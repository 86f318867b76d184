package store_test

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// A checkpoint contains no Write that the journal may lose. Otherwise the node could not start after a power cut.
func TestACheckpointWaitsForTheSync(t *testing.T) {
	disk := powercut.New()
	s, err := store.Open(store.Config{Dir: "data", FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := put(s, "synced"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("unsynced"), Value: []byte("v")}}}, false); err != nil {
		t.Fatal(err)
	}
	if err := s.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	again, err := store.Open(store.Config{Dir: "data", FS: disk.CrashClone(vfs.CrashCloneCfg{})})
	if err != nil {
		t.Fatalf("the store does not open after a checkpoint and a power cut: %v", err)
	}
	defer again.Close()
	for _, key := range []string{"synced", "unsynced"} {
		if _, err := again.Get([]byte(key)); err != nil {
			t.Errorf("the key %s: %v", key, err)
		}
	}
}
