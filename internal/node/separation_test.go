package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The tables of a new cluster mark plain strings, so that SET need not read a cold one.
func TestPlainStringsAreMarked(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init")
	stored := record.AppendKey(nil, 0, slot.Of([]byte("key")), []byte("key"))
	eventually(t, "a fetch finds only the length", func() (err error) {
		m.client().must("+OK", "SET", "key", strings.Repeat("long", 500))
		m.stop()
		m.start()
		length := 0
		m.node.store.Fetch(1, func(state kv.Reader, _ int) { _, length, err = kv.GetOrLength(state, stored) })
		if length == 0 {
			return errors.Join(err, errors.New("it has read the value"))
		}
		return nil
	})
}

// A new cluster keeps long values in blob files, and needs none of them to start. A restart mends those that were found damaged.
func TestLongValuesGoToBlobFiles(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	value := strings.Repeat("long", 500)
	m.start("--init")
	eventually(t, "a checkpoint writes a blob file", func() error {
		m.client().must("+OK", "SET", "key", value)
		m.stop()
		m.start()
		if files, err := filepath.Glob(filepath.Join(m.dir, storeDir, "*.blob")); len(files) == 0 {
			return errors.Join(err, errors.New("there is none"))
		}
		return nil
	})
	m.stop()
	files, _ := filepath.Glob(filepath.Join(m.dir, storeDir, "*.blob")) // the pattern is valid
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		b[len(b)-1] ^= 1
		if err := os.WriteFile(name, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	aside := t.TempDir()
	moveParities := func(from, to string) {
		for _, name := range files {
			parity := filepath.Base(name) + "-parity"
			if err := os.Rename(filepath.Join(from, parity), filepath.Join(to, parity)); err != nil {
				t.Fatal(err)
			}
		}
	}
	moveParities(filepath.Join(m.dir, storeDir), aside) // or the read would mend its file
	m.start()
	if reply, err := m.client().do("GET", "key"); !strings.Contains(reply, "no other replica") {
		t.Errorf("a damaged value reads as %.100q, %v", reply, err)
	}
	m.stop()
	moveParities(aside, filepath.Join(m.dir, storeDir))
	m.start()
	m.client().must(value, "GET", "key")
}
