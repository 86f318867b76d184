package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"syscall"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Verify reads the files since the earliest backup, and returns an error that names the first one that is missing or damaged. With replay it
// also executes their changes, and the error names the keys for which that fails. Without a key it only compares the checksums of encrypted files.
func (a *Archive) Verify(ctx context.Context, replay bool, p backup.Progress) ([]Range, error) {
	s, err := a.survey(ctx, p.Log)
	if err != nil {
		return nil, err
	}
	chains, first, err := s.needed(ctx)
	if err != nil {
		return nil, err
	}
	if lost := holes(chains, first); len(lost) > 0 {
		return nil, lost[0]
	}
	v := &verifier{survey: s, Progress: p, known: map[scratch.Spoiled]bool{}}
	for _, c := range slices.Backward(chains) {
		files := c.files[max(first, 0):]
		first = 0
		if replay {
			files, err = v.replay(ctx, files)
		}
		if err == nil {
			err = v.check(ctx, files)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := spoiledError(v.spoiled, "the restore of some moments omits them"); err != nil {
		return nil, err
	}
	return s.ranges(ctx)
}

type verifier struct {
	*survey
	backup.Progress
	spoiled []scratch.Spoiled // at any moment
	known   map[scratch.Spoiled]bool
}

// check reads files that follow each other.
func (v *verifier) check(ctx context.Context, files []file) error {
	for l, err := range v.read(ctx, nil, files, ifUnlocked) {
		if err != nil {
			return err
		}
		v.Show("verifying the changes until " + show(l.until))
	}
	return nil
}

// replay replays a chain from its earliest backup on, and returns the files that are still to be checked.
func (v *verifier) replay(ctx context.Context, files []file) (rest []file, err error) {
	for _, b := range slices.Backward(v.bases) {
		i, err := v.start(ctx, files, &b)
		if err != nil {
			return nil, err
		}
		if i < 0 || b.Locked() {
			continue
		}
		err = v.replayPlan(ctx, &Plan{archive: v.Archive, base: b, files: files[i:], limit: math.MaxInt64})
		if errors.Is(err, errLocked) {
			fmt.Fprintln(v.Log, "quord: some changes are encrypted, and are replayed only with --identity")
			break
		}
		if lacksRoom(err) {
			v.warn(fmt.Sprintf("the changes are read, but not replayed, because that needs room in TMPDIR: %v", err))
			break
		}
		if errors.Is(err, bucket.ErrCold) && !errors.As(err, new(*fileError)) { // a chunk of the backup
			v.warn(fmt.Sprintf("the changes up to the next backup are read, but not replayed: %v", err))
			continue
		}
		return files[:i+1], err
	}
	return files, nil
}

var errNoStore = errors.New("open a temporary store")

// lacksRoom reports whether a replay has failed because of this machine, which says nothing about the archive.
func lacksRoom(err error) bool {
	return errors.Is(err, errNoStore) || scratch.IsFull(err) || errors.Is(err, syscall.EDQUOT)
}

// replayPlan is Plan.Build without a result.
func (v *verifier) replayPlan(ctx context.Context, p *Plan) (err error) {
	b, err := newBuilder(p, backup.Selection{}, v.Progress, func(s scratch.Spoiled) {
		if !v.known[s] && len(v.spoiled) < maxNamed {
			v.known[s], v.spoiled = true, append(v.spoiled, s)
		}
	})
	if err != nil {
		return fmt.Errorf("%w: %w", errNoStore, err)
	}
	defer func() { err = errors.Join(err, b.close()) }()
	b.keep = func(context.Context, parts.Item) error { return nil }
	return b.run(ctx)
}
