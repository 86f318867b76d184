package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// MarkFile is the file by which a node in the place of redis-server proves that it has taken no write since some moment. If it is empty
// or missing, it proves nothing.
const MarkFile = "unwritten"

// WithdrawMark empties the MarkFile in the directory of a node, durably. That needs no room on the disk.
func WithdrawMark(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, MarkFile), os.O_WRONLY|os.O_TRUNC, 0)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("record that the node takes writes: %w", err)
}

// KeyPath returns the path of the key in the directory of a node. The file is written only once.
func KeyPath(dir string) string { return filepath.Join(dir, keyFile) }
