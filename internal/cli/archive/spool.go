package archive

import (
	"context"
	"fmt"
	"os"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/tempdir"
	"github.com/quorddb/quord/internal/redis/history"
)

// spoolBlock is the size of the entries that a spool compresses together.
const spoolBlock = 1 << 20

// spool keeps transactions in a temporary file, so that a second pass over them needs no storage. It only saves requests: if it cannot keep
// all of them, it drops them.
type spool struct {
	room    int64 // the bytes that the file may still take
	dropped bool
	entries []byte // not in the file yet
	file    *os.File
	blocks  []int // their sizes
}

// newSpool returns a spool that leaves most of the room to the keys of a restore.
func newSpool() *spool { return &spool{room: tempdir.Free() / 4} }

func (s *spool) add(t *history.Transaction) {
	if s.dropped {
		return
	}
	s.entries = appendTransaction(s.entries, t)
	if len(s.entries) >= spoolBlock && !s.writeBlock() {
		s.drop()
	}
}

// writeBlock moves the entries to the file, and reports whether that has succeeded.
func (s *spool) writeBlock() bool {
	block, err := backup.Seal(s.entries, nil)
	if err == nil && s.file == nil {
		s.file, err = tempdir.Unnamed()
	}
	if err != nil || int64(len(block)) > s.room {
		return false
	}
	s.entries, s.blocks, s.room = s.entries[:0], append(s.blocks, len(block)), s.room-int64(len(block))
	_, err = s.file.Write(block)
	return err == nil
}

// drop frees the spool's room.
func (s *spool) drop() {
	if s.file != nil {
		_ = s.file.Close() // nobody needs its content
	}
	*s = spool{dropped: true}
}

// each calls visit with the transactions, some at a time. visit may keep them.
func (s *spool) each(ctx context.Context, visit func([]history.Transaction) error) error {
	decode := func(entries []byte) error {
		c, err := decodeEntries(entries)
		if err != nil {
			return err
		}
		return visit(c.transactions)
	}
	at := int64(0)
	for _, size := range s.blocks {
		if ctx.Err() != nil {
			return errInterrupted
		}
		block := make([]byte, size)
		_, err := s.file.ReadAt(block, at)
		if err == nil {
			block, err = backup.Unseal(block, nil)
		}
		if err != nil {
			return fmt.Errorf("read the changes from a temporary file: %w", err)
		}
		if err := decode(block); err != nil {
			return err
		}
		at += int64(size)
	}
	return decode(s.entries)
}
