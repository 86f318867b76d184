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
		if err := s.beginStaged(ctx, w); err != nil {
			return err
		}
	}
	if s.skips {
		s.count(&w, kept)
		return nil
	}
	part := w
	part.command[1], part.head.Last = parts.StagingName(string(w.key.Name)), false // only replace counts the key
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

// beginStaged precedes the first part. A key that the restore would spare is not built, because it may be too large to fit twice.
func (s *storer) beginStaged(ctx context.Context, w write) error {
	s.sortBySlot()
	if err := s.flush(ctx); err != nil {
		return err
	}
	if s.spares() {
		found, err := s.execute(ctx, w, "EXISTS", w.key.Name)
		if err != nil {
			return err
		}
		if s.skips = found == int64(1); s.skips {
			_, err = s.execute(ctx, w, "DEL", parts.StagingName(string(w.key.Name))) // an interrupted run may have left it
			return err
		}
	}
	s.staged = &w.key
	return nil
}

// execute executes one command for the key of a write, and returns the reply. The batch must be empty.
func (s *storer) execute(ctx context.Context, w write, command ...any) (any, error) {
	w.command, w.head.Last = command, false // the caller counts the key
	s.batch = []write{w}
	err := s.flush(ctx)
	return s.reply, err
}

// replace renames the complete value to the key of its last part. If the value has expired, it deletes the key, as QUORD.STORE does.
// A key that the restore spares stays in both cases.
func (s *storer) replace(ctx context.Context, last write, staging any) error {
	before, rename, outcome := s.sends, "RENAME", stored
	if s.spares() {
		rename = "RENAMENX"
	}
	reply, err := s.execute(ctx, last, rename, staging, last.key.Name)
	switch gone := errors.Is(err, client.ReplyError(eval.ErrNoKey)); {
	case gone && (s.sends > before+1 || last.lasts()): // an earlier RENAME may have succeeded
		return fmt.Errorf("store %s: %w", last.describe(), errNoPart)
	case gone && s.spares():
		outcome, err, s.batch = expired, nil, nil
	case gone:
		outcome = expired
		_, err = s.execute(ctx, last, "DEL", last.key.Name)
	case err == nil && reply == int64(0): // a program has written the key meanwhile
		outcome = kept
		_, err = s.execute(ctx, last, "DEL", staging)
	}
	if err == nil {
		s.count(&last, outcome)
	}
	return err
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
