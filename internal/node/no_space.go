package node

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/quorddb/quord/internal/storage/kv"
)

// withRemedy adds the remedy to an error with which a full disk has ended the node or its start.
func withRemedy(err error, dir string) error {
	if !errors.Is(err, kv.ErrNoSpace) && !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return err
	}
	return fmt.Errorf("%w\nthe disk of %s is full, and no acknowledged write is lost. Delete nothing in this directory. Free a few hundred MiB "+
		"on its disk, or move all of it to a larger one, and start the node again: it then serves reads and deletions", err, dir)
}
