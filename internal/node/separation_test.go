package node

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

// A new cluster keeps long values in blob files, and finds them after a restart.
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
	m.client().must(value, "GET", "key")
}
