package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
)

// TakeOptions describe a backup that is to be made.
type TakeOptions struct {
	// Match chooses the keys; nil means all.
	Match *pattern.Set
	// To encrypts the backup unless it is empty.
	To Recipients
	// Since is zero, or makes Take return ErrDone instead of a backup if the destination has one of all keys from this time or later.
	Since time.Time
	// Version is that of this binary.
	Version string
	// AtCut, if not nil, gets the cursor of each cut before the copy begins. Without one, Take then returns ErrNoCursor.
	AtCut func(cursor string)
	Progress
}

// maxCuts bounds how often a backup begins, if its snapshots are lost.
const maxCuts = 3

// ErrDone means that another backup has what TakeOptions.Since asks for.
var ErrDone = errors.New("another node has made the backup")

// ErrNoCursor means that some tablets keep no history, or not yet.
var ErrNoCursor = errors.New("not all tablets keep history")

// Take makes a backup of the cluster of a node, when no other one is running. The cluster records the outcome, unless the backup has only
// some keys. If only that fails, Take returns the backup and an error.
func Take(ctx context.Context, node client.Login, to bucket.Bucket, o TakeOptions) (b *Backup, err error) {
	c, err := target.Connect(ctx, node)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	start := time.Now()
	for cuts := 1; ; cuts++ {
		t := &taking{TakeOptions: o, cluster: c, scripts: map[[sha256.Size]byte]bool{}}
		b, err = t.run(ctx, to)
		for waited := false; target.WaitBehind(ctx, err); waited = true {
			if !waited {
				fmt.Fprintln(o.Log, "quord:", target.Waiting)
			}
			b, err = t.run(ctx, to)
		}
		if !errors.Is(err, target.ErrCutLost) || cuts == maxCuts {
			break
		}
		fmt.Fprintf(o.Log, "quord: the backup begins again: %v\n", err)
	}
	if o.Match != nil || errors.Is(err, ErrDone) || errors.Is(err, ErrNoCursor) {
		return b, err
	}
	ctx, cancel := afterwards(ctx)
	defer cancel()
	outcome := admin.Backup{TimeMillis: start.UnixMilli(), Millis: time.Since(start).Milliseconds()}
	if err != nil {
		_ = c.Record(ctx, "FAILED", outcome) // the first error tells more
		return nil, err
	}
	outcome.Name, outcome.TimeMillis, outcome.Keys, outcome.Bytes = b.Name, b.Time.UnixMilli(), b.Keys, b.Size()
	if err := c.Record(ctx, "LATEST", outcome); err != nil {
		return b, fmt.Errorf("the backup is complete, but `quord status` and LASTSAVE do not know it: %w", err)
	}
	return b, nil
}

// isDone reports whether the destination has what Since asks for.
func (t *taking) isDone(ctx context.Context, to bucket.Bucket) bool {
	if t.Since.IsZero() {
		return false
	}
	names, _ := to.List(ctx, "") // the backup reports what is wrong with the destination
	for _, name := range backupsAmong(names) {
		if name < nameOf(t.Since, "") {
			break
		}
		if m, err := readManifest(ctx, to, name); err == nil && m.Cluster == t.cluster.ID() && m.Match == "" && m.Encrypted == (len(t.To) > 0) {
			return true
		}
	}
	return false
}

// taking is the copy of one cut.
type taking struct {
	TakeOptions
	cluster *target.Quord
	cut     *target.Cut

	filesLock sync.Mutex
	latest    *stream // has added the latest items
	files     *writer
	meter     *meter
	scripts   map[[sha256.Size]byte]bool // that the backup has; many tablets keep the same one
}

// run makes a cut and copies it. After an error it deletes the files.
func (t *taking) run(ctx context.Context, to bucket.Bucket) (*Backup, error) {
	var status admin.Status
	err := t.cluster.Ask(ctx, &status, "QUORD.STATUS")
	if err != nil {
		return nil, err
	}
	restore := status.Backups.Restore
	if restore.IsWhole() {
		return nil, unfinishedError(restore)
	}
	cut, err := t.cluster.Cut(ctx)
	if err != nil {
		return nil, err
	}
	defer cut.End(ctx)
	t.cut = cut
	now := time.Now().UTC().Truncate(time.Millisecond)
	if t.isDone(ctx, to) { // only now no other one is under way
		return nil, ErrDone
	}
	if t.AtCut != nil {
		if cut.Cursor == "" {
			return nil, ErrNoCursor
		}
		t.AtCut(cut.Cursor)
	}
	name := nameOf(now, t.cluster.ID())
	b := &Backup{bucket: to, folder: name, Manifest: &Manifest{
		Format: Format, Name: name, Version: t.Version, Cluster: t.cluster.ID(), Time: now, Encrypted: len(t.To) > 0, Tablets: cut.Tablets,
		Cursor: cut.Cursor, ClusterFormat: format.Number(status.Upgrade.Format),
	}}
	total, _ := b.data()
	if t.Match != nil {
		b.Match, total = t.Match.String(), 0
	}
	t.files, t.meter = &writer{backup: b, to: t.To}, t.Progress.meter("copying", 0, total)
	if b.Settings, err = askSettings(ctx, t.cluster); err == nil {
		err = t.copySettings(ctx)
	}
	if err == nil {
		err = client.Pause(ctx, target.RetryPause) // followers learn of the cut with the next heartbeat
	}
	if err == nil {
		err = t.copyTablets(ctx, b)
	}
	if err == nil {
		err = t.files.finish(ctx)
	}
	if err == nil {
		b.spares = reasonToSpare(ctx, t.cluster, restore)
		return b, nil
	}
	if ctx.Err() != nil {
		err = client.ErrInterrupted
	}
	_ = t.files.wait() // its file must not appear after the deletion
	ctx, cancel := afterwards(ctx)
	defer cancel()
	_ = remove(ctx, to, name) // the rest has no manifest, and Prune deletes it
	return nil, err
}

// copySettings copies the keyspaces and the users.
func (t *taking) copySettings(ctx context.Context) error {
	items, err := Policies(ctx, t.cluster)
	if err != nil {
		return err
	}
	return t.addItems(ctx, items)
}

// Policies returns the keyspaces and the users as encoded items.
func Policies(ctx context.Context, c *target.Quord) (items []byte, err error) {
	var all admin.Keyspaces
	if err := c.Ask(ctx, &all, "QUORD.KEYSPACE", "LIST"); err != nil {
		return nil, err
	}
	for _, k := range all.Keyspaces {
		b, err := json.Marshal(KeyspaceOf(k))
		if err != nil {
			return nil, err
		}
		items = parts.Item{Kind: parts.KeyspaceItem, Body: b}.Append(items)
	}
	reply, err := c.Do(ctx, "QUORD.USERS", "DUMP")
	if users, _ := reply.(string); users != "" {
		items = parts.Item{Kind: parts.UsersItem, Body: []byte(users)}.Append(items)
	}
	return items, err
}

// copyTablet copies the snapshot of a tablet, and has it closed. It writes each page while the node reads the next one.
func (t *taking) copyTablet(ctx context.Context, c *target.Quord, tablet admin.CutTablet) error {
	s := &stream{taking: t, tablet: tablet}
	defer s.release()
	added := make(chan error, 1)
	added <- nil
	for at := (parts.Cursor{}); at.Section != parts.End; {
		items, next, err := t.cut.ReadPage(ctx, c, &tablet, at, t.Match.Cover())
		if err = cmp.Or(<-added, err); err != nil {
			return fmt.Errorf("tablet %d: %w", tablet.Slots[0], err)
		}
		at = next
		go func() { added <- s.add(ctx, items) }()
	}
	if err := <-added; err != nil {
		return fmt.Errorf("tablet %d: %w", tablet.Slots[0], err)
	}
	return s.close(ctx, c)
}

func (t *taking) addItems(ctx context.Context, items []byte) error {
	for len(items) > 0 {
		item, rest, err := parts.Cut(items)
		if err != nil {
			return err
		}
		items = rest
		if item.Kind == parts.KeyItem && t.Match != nil {
			k, err := item.Key()
			if err != nil {
				return err
			}
			if !t.Match.Choose(k.Name) {
				continue
			}
		}
		if item.Kind == parts.ScriptItem {
			sum := sha256.Sum256(item.Body)
			if t.scripts[sum] {
				continue
			}
			t.scripts[sum] = true
		}
		if err := t.files.add(ctx, item); err != nil {
			return err
		}
	}
	return nil
}

// farewell bounds the work after a failure or an interruption.
const farewell = 10 * time.Second

// afterwards returns the context for the work that follows even if ctx has ended.
func afterwards(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), farewell)
}
