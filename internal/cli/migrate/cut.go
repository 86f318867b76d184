package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
)

// An export reads the snapshots of a cut, as a backup does. A scan would find a job twice or never if it moves between two lists.

const (
	// cutPatience is how long a cut is tried again, for example during an election.
	cutPatience = 10 * time.Second
	// maxStall bounds the wait for the output. Backups wait for the cut, and its snapshots hold disk space.
	maxStall = 10 * time.Minute
)

var errStalled = fmt.Errorf("the output has taken nothing for %v, and backups had to wait meanwhile: export to a file", maxStall)

// noCut is the reason why a source gives no cut, although its keys may be readable.
type noCut struct{ error }

// exportKey takes a key or a part of one. unique is set for the keys of a cut, which has each key and each element once.
type exportKey func(k *keycopy.Key, unique bool) error

// eachAtOnce is like each for the keys of one moment. If the source gives no cut, it says so and calls each.
func (s *Source) eachAtOnce(ctx context.Context, p *Progress, yield exportKey) error {
	err := s.readCut(ctx, p, func(k *keycopy.Key) error { return yield(k, true) })
	if !errors.As(err, new(noCut)) {
		return err
	}
	fmt.Fprintf(p.log, "the export is not of one moment, so an element that moves between keys meanwhile may be missing, or there twice: %v\n", err)
	return s.each(ctx, p, func(k *keycopy.Key) error { return yield(k, false) })
}

// readCut calls yield for the chosen keys of a new cut. It has not called yield if it returns a noCut.
func (s *Source) readCut(ctx context.Context, p *Progress, yield func(*keycopy.Key) error) (err error) {
	masters, err := s.Masters(ctx)
	if err != nil {
		return err
	}
	isQuord, err := masters[0].IsQuord(ctx)
	if err != nil {
		return err
	}
	if !isQuord {
		return noCut{fmt.Errorf("%s is no node of Quord", masters[0].Addr)}
	}
	store, err := scratch.Open()
	if err != nil {
		return noCut{fmt.Errorf("TMPDIR is of no use: %w", err)}
	}
	defer func() {
		if closed := store.Close(); err == nil {
			err = closed
		}
	}()
	cluster, err := target.Connect(ctx, masters[0].Login)
	if err != nil {
		return unlessRefused(err)
	}
	defer cluster.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cut, err := awaitCut(ctx, cluster, p)
	if err != nil {
		return unlessRefused(err)
	}
	defer cut.End(ctx)
	if err := client.Pause(ctx, target.RetryPause); err != nil { // followers learn of the cut with the next heartbeat
		return err
	}
	stall := time.AfterFunc(maxStall, func() { cancel(errStalled) })
	stall.Stop() // it runs only during yield
	keys := &cutKeys{source: s, store: store, yield: func(k *keycopy.Key) error {
		p.count(k)
		stall.Reset(maxStall)
		defer stall.Stop()
		return yield(k)
	}}
	if s.All() {
		for _, tablet := range cut.Tablets {
			p.total += tablet.Keys
		}
	}
	for i := 0; i < len(cut.Tablets) && err == nil; i++ {
		err = keys.readTablet(ctx, cluster, cut, &cut.Tablets[i])
	}
	switch {
	case context.Cause(ctx) == errStalled:
		return errStalled
	case errors.Is(err, target.ErrCutLost) && p.Keys == 0: // a node whose disk is almost full keeps no snapshot
		return noCut{err}
	case errors.Is(err, target.ErrCutLost):
		return fmt.Errorf("read %s: %w\nrepeat the export", s.Name(), err)
	}
	return err
}

// unlessRefused returns a noCut for a refusal that will not pass, such as that of a missing right. It returns other errors as they are.
func unlessRefused(err error) error {
	if slices.Contains([]string{"NOPERM", "ERR"}, client.Code(err)) {
		return noCut{err}
	}
	return err
}

// awaitCut makes a cut when no backup is running.
func awaitCut(ctx context.Context, cluster *target.Quord, p *Progress) (cut *target.Cut, err error) {
	for waited := false; ; waited = true {
		var status struct{ Backups admin.Backups }
		if err := cluster.Ask(ctx, &status, "QUORD.STATUS"); err != nil {
			return nil, err
		}
		if status.Backups.Restore.IsLoading() {
			return nil, errors.New(admin.ErrLoading)
		}
		err = target.Retry(ctx, cutPatience, func() (bool, error) {
			cut, err = cluster.Cut(ctx)
			return target.KindOf(err) == target.Passing, err
		})
		if !target.WaitBehind(ctx, err) {
			break
		}
		if !waited {
			fmt.Fprintln(p.log, target.Waiting)
		}
	}
	if err != nil && ctx.Err() != nil {
		err = client.ErrInterrupted
	}
	return cut, err
}

// readTablet passes on the keys of a tablet, and has its snapshots closed.
func (c *cutKeys) readTablet(ctx context.Context, cluster *target.Quord, cut *target.Cut, tablet *admin.CutTablet) error {
	c.time = tablet.TimeMillis
	for at := (parts.Cursor{}); at.Section < parts.Scripts; {
		items, next, err := cut.ReadPage(ctx, cluster, tablet, at, c.source.Match.Cover())
		if err == nil {
			err = c.addPage(ctx, items)
		}
		if err != nil {
			return err
		}
		at = next
	}
	_, err := cluster.Do(ctx, "QUORD.BACKUP", "CLOSE", cut.ID, tablet.Slots[0])
	return err
}
