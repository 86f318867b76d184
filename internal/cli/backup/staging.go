package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Programs may use a key while it is restored. So a key of several parts is built under its parts.StagingName, and then renamed.

// addStaged adds the command for a part of such a key. After the last part it replaces the key.
//
// The key has its own pipelines. One with keys of several tablets may go to the coordinator, which sees no unfinished keys.
func (s *storer) addStaged(ctx context.Context, w write, bytes int) error {
	if w.head.Number == 0 {
		if err := s.flush(ctx); err != nil {
			return err
		}
		s.staged = &w.key
	}
	part := w
	part.command[1], part.head.Last = parts.StagingName(string(w.key.Name)), false // only the RENAME counts the key
	s.batch, s.bytes = append(s.batch, part), s.bytes+bytes
	if !w.head.Last && s.bytes < batchBytes {
		return nil
	}
	if err := s.flush(ctx); err != nil || !w.head.Last {
		return err
	}
	if err := s.replace(ctx, w, part.command[1]); err != nil {
		return err
	}
	s.staged = nil
	return nil
}

// replace renames the complete value to the key of its last part. If the value has expired, it deletes the key, as QUORD.STORE does.
func (s *storer) replace(ctx context.Context, last write, staging any) error {
	before := s.sends
	last.command, last.outcome = []any{"RENAME", staging, last.key.Name}, int64(1)
	s.batch = []write{last}
	if err := s.flush(ctx); !errors.Is(err, client.ReplyError(eval.ErrNoKey)) {
		return err
	}
	if repeated := s.sends > before+1; repeated || last.lasts() { // an earlier RENAME may have succeeded
		return fmt.Errorf("store %s: %w", last.describe(), errNoPart)
	}
	last.command, last.outcome = []any{"DEL", last.key.Name}, int64(0)
	s.batch = []write{last}
	return s.flush(ctx)
}

// discardStaged deletes the parts of a key that has not got all of them.
func (s *storer) discardStaged(ctx context.Context) {
	if s.staged == nil {
		return
	}
	ctx, cancel := afterwards(ctx)
	defer cancel()
	// After an error, the next restore overwrites the parts, or they expire.
	_, _ = s.cluster.Exchange(ctx, [][]any{{"SELECT", s.staged.Database}, {"DEL", parts.StagingName(string(s.staged.Name))}})
}
