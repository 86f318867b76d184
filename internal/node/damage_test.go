package node

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node starts with a flipped bit anywhere in the table that holds its votes, reports it, and has lost nothing.
func TestAFlippedBitStopsNoStart(t *testing.T) {
	t.Parallel()
	const keys = 300
	value := func(i int) string { return fmt.Sprintf("%x", sha256.Sum256([]byte{byte(i), byte(i >> 8)})) }
	m := newMachine(t)
	m.start("--init")
	c := m.client()
	for i := range keys {
		c.must("+OK", "SET", fmt.Sprint("k", i), value(i))
	}
	m.stop()
	intact, dir := t.TempDir(), filepath.Join(m.dir, storeDir)
	tables, _ := filepath.Glob(filepath.Join(dir, "*.sst")) // the pattern is valid
	if err := os.CopyFS(intact, os.DirFS(dir)); err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}
	for _, name := range tables { // the logs, the node's own keys and the data may have tables of their own
		table, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range []int{0, len(table) / 2, max(1, len(table)-1000), len(table) - 300, len(table) - 1} {
			table[at] ^= 1
			if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(intact)), os.WriteFile(name, table, 0o600)); err != nil {
				t.Fatal(err)
			}
			table[at] ^= 1
			const report = "is mended from its parity"
			before := strings.Count(m.log.String(), report)
			m.start()
			c = m.client()
			for i := range keys {
				c.must(value(i), "GET", fmt.Sprint("k", i))
			}
			if m.stop(); strings.Count(m.log.String(), report) != before+1 {
				t.Errorf("the bit at %d of %d in %s is not reported", at, len(table), name)
			}
		}
	}
}
