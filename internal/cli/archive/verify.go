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
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Verify reads the files since the earliest backup and the backups among them, and returns an error that names the first file that is missing or
// damaged. With replay it also executes the changes from each backup up to the next one, and the error names the keys for which that fails.
// Without a key it only compares the checksums of encrypted files.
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
	plans, err := s.divide(ctx, chains, max(first, 0))
	v := &verifier{survey: s, Progress: p, replays: replay, known: map[scratch.Spoiled]bool{}}
	for i := 0; i < len(plans) && err == nil; i++ {
		err = v.verify(ctx, plans[i])
	}
	if err != nil {
		return nil, err
	}
	if err := spoiledError(v.spoiled, "the restore of some moments omits them"); err != nil {
		return nil, err
	}
	return s.ranges(ctx)
}

// divide divides chains into plans that each lead from a backup to the next one, the earliest first. first is that of needed. Each plan
// of a chain shares a file with the next. The files before the first backup of a chain have a plan without one.
func (s *survey) divide(ctx context.Context, chains []chain, first int) (plans []*Plan, err error) {
	bases := s.bases
	for n, c := range chains {
		files := c.files
		if n == len(chains)-1 {
			files = files[first:]
		}
		var earlier []base
		end := len(files)
		for _, b := range bases {
			i, err := s.start(ctx, files, &b)
			if err != nil {
				return nil, err
			}
			if i < 0 {
				earlier = append(earlier, b)
				continue
			}
			plans = append(plans, &Plan{archive: s.Archive, base: b, files: files[i:max(end, i+1)], limit: math.MaxInt64})
			end = max(i, reaching(files, b.time)) + 1
		}
		plans, bases = append(plans, &Plan{files: files[:end]}), earlier
	}
	slices.Reverse(plans)
	return plans, nil
}

type verifier struct {
	*survey
	backup.Progress
	replays bool
	spoiled []scratch.Spoiled // at any moment
	known   map[scratch.Spoiled]bool
	locked  bool // the log says that some changes are encrypted
}

// verify replays a plan, or else reads its files.
func (v *verifier) verify(ctx context.Context, p *Plan) error {
	b := p.Backup()
	if b == nil {
		return v.check(ctx, p.files)
	}
	if v.replays && !b.Locked() {
		switch err := v.replay(ctx, p); {
		case errors.Is(err, errLocked):
			if !v.locked {
				fmt.Fprintln(v.Log, "quord: some changes are encrypted, and are replayed only with --identity")
			}
			v.locked = true
		case lacksRoom(err):
			v.warn(fmt.Sprintf("the changes are read, but not replayed, because that needs room in TMPDIR: %v", err))
			v.replays = false
		case !isColdChunk(err):
			return err
		}
	}
	if _, err := b.Verify(ctx, v.Progress); isColdChunk(err) {
		v.warn(fmt.Sprintf("the changes up to the next backup are read, but not replayed: %v", err))
	} else if err != nil {
		return err
	}
	return v.check(ctx, p.files)
}

// isColdChunk reports whether an error is that of a backup in cold storage.
func isColdChunk(err error) bool {
	return errors.Is(err, bucket.ErrCold) && !errors.As(err, new(*fileError))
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

var errNoStore = errors.New("open a temporary store")

// lacksRoom reports whether a replay has failed because of this machine, which says nothing about the archive.
func lacksRoom(err error) bool {
	return errors.Is(err, errNoStore) || scratch.IsFull(err) || errors.Is(err, syscall.EDQUOT)
}

// replay is like Plan.Build, and rehearses the restore of the changed keys. A later backup has the other keys too.
func (v *verifier) replay(ctx context.Context, p *Plan) (err error) {
	b, err := newBuilder(p, selection.Keys{}, v.Progress, func(s scratch.Spoiled) {
		if !v.known[s] && len(v.spoiled) < maxNamed {
			v.known[s], v.spoiled = true, append(v.spoiled, s)
		}
	})
	if err != nil {
		return fmt.Errorf("%w: %w", errNoStore, err)
	}
	defer func() { err = errors.Join(err, b.close()) }()
	b.keep = func(context.Context, parts.Item) error { return nil }
	if err := b.run(ctx); err != nil {
		return err
	}
	var r rehearsal
	b.keep = r.add
	return errors.Join(b.collect(ctx), r.end())
}
