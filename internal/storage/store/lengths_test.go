package store

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/kv"
)

// newPlain returns a store that has only in blob files a plain value under "plain", and another one under "other".
func newPlain(t *testing.T, mark bool) (s *Store, value []byte) {
	t.Helper()
	cfg := Config{Dir: "data", FS: vfs.NewMem(), Plain: func(key, _ []byte) bool { return string(key) == "plain" }}
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if mark {
		s.MarkPlainValues()
	}
	value = bytes.Repeat([]byte("v"), 1000)
	_, err = s.Apply(&kv.Write{State: []kv.Op{setOp("plain", string(value)), setOp("other", string(value))}}, false)
	if err = errors.Join(err, s.SeparateValues(), s.Checkpoint(), s.Close()); err == nil {
		s, err = Open(cfg)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, value
}

func fetchLength(s *Store, key string) {
	s.Fetch(1, func(state kv.Reader, _ int) { _, _, _ = kv.GetOrLength(state, []byte(key)) })
}

// Only a marked plain value is left unread, and whoever needs it afterwards gets all of it.
func TestALengthStandsOnlyForAPlainValue(t *testing.T) {
	for _, c := range []struct {
		key    string
		mark   bool
		length int
	}{{"plain", true, 1000}, {"other", true, 0}, {"plain", false, 0}} {
		s, want := newPlain(t, c.mark)
		fetchLength(s, c.key)
		value, length, err := s.GetOrLength([]byte(c.key))
		if err != nil || length != c.length || len(value)+length != len(want) {
			t.Errorf("%+v: %d bytes and the length %d: %v", c, len(value), length, err)
		}
		if _, cached := s.Cached([]byte(c.key)); cached != (c.length == 0) {
			t.Errorf("%+v: the value is in memory: %v", c, cached)
		}
		value, err = s.Get([]byte(c.key))
		if kept, _ := s.Cached([]byte(c.key)); err != nil || !bytes.Equal(value, want) || !bytes.Equal(kept, want) {
			t.Errorf("%+v: Get returns %d bytes, and the cache then has %d: %v", c, len(value), len(kept), err)
		}
	}
}

// With an old length, one replica would count other sizes than the others.
func TestALengthEndsWithItsValue(t *testing.T) {
	WithoutResidents(t)
	key := []byte("plain")
	for _, op := range []kv.Op{setOp("plain", "new"), {Kind: kv.Delete, Key: key}, {Kind: kv.DeleteRange, Key: key, Value: []byte("q")}} {
		s, _ := newPlain(t, true)
		fetchLength(s, "plain")
		_, early, _ := s.valueCache.Get(key)
		if _, err := s.Apply(&kv.Write{State: []kv.Op{op}}, false); err != nil {
			t.Fatal(err)
		}
		for _, step := range []func() error{
			func() error { return nil },
			s.Checkpoint,
			func() error { s.valueCache.InsertLength(early, key, 1000); return nil }, // by a fetch that began before the Write
		} {
			if err := step(); err != nil {
				t.Fatal(err)
			}
			value, length, err := s.GetOrLength(key)
			if length != 0 || op.Kind == kv.Set && string(value) != "new" || op.Kind != kv.Set && !errors.Is(err, kv.ErrNotFound) {
				t.Errorf("after a change of kind %d: %q and the length %d: %v", op.Kind, value, length, err)
			}
		}
	}
}

// The cache takes nothing during a checkpoint, so the worker of a cold store must find the length itself.
func TestAColdStoreFindsALengthWithoutAFetch(t *testing.T) {
	s, _ := newPlain(t, true)
	s.lookup.cold.add(maxPoints)
	if value, length, err := s.GetOrLength([]byte("plain")); value != nil || length != 1000 || err != nil {
		t.Errorf("%d bytes and the length %d: %v", len(value), length, err)
	}
}
