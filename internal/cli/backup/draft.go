package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/tempdir"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Draft is a backup that is made from another one, in the directory for temporary files. It can be restored after Finish.
type Draft struct {
	*Backup
	files *writer
	dir   *tempdir.Dir
}

// NewDraft returns an empty backup of the cluster of another one, at a later time. named tells that the user has chosen this cluster.
func NewDraft(from *Backup, at time.Time, named bool) (*Draft, error) {
	dir, err := tempdir.Scratch("quord-moment-")
	if err != nil {
		return nil, err
	}
	b := &Backup{bucket: bucket.Dir(dir.Path), origin: from.Path(), Manifest: &Manifest{
		Format: Format, Name: from.Name, Version: from.Version, Cluster: from.Cluster, Time: at, Settings: from.Settings,
		Tablets: []admin.CutTablet{{Slots: [2]int{0, slot.Count - 1}, TimeMillis: at.UnixMilli()}},
	}}
	if !named {
		b.folder = from.Name
	}
	return &Draft{b, &writer{backup: b, time: at.UnixMilli()}, dir}, nil
}

// Add adds an item. The time of all keys is that of the draft.
func (d *Draft) Add(ctx context.Context, item parts.Item) error {
	switch {
	case ctx.Err() != nil:
		return client.ErrInterrupted
	case item.Kind == parts.TimeItem:
		return nil
	case item.Kind == parts.KeyItem:
		d.Tablets[0].Bytes += int64(len(item.Body))
	}
	return d.explain(d.files.add(ctx, item))
}

// Finish completes the backup. Its name tells its content, so a restore continues only with the same one.
func (d *Draft) Finish(ctx context.Context) error {
	if err := d.files.finish(ctx); err != nil {
		return d.explain(err)
	}
	chunks, err := json.Marshal(d.Chunks)
	d.Name = fmt.Sprintf("%s%s%s, %.16s", d.Name, atMoment, d.Time.UTC().Format("2006-01-02T15:04:05.000Z"), checksum(chunks))
	return err
}

// atMoment follows the name of a backup in that of its draft.
const atMoment = " at "

func (d *Draft) explain(err error) error {
	if errors.As(err, new(*os.PathError)) {
		return fmt.Errorf("%w (TMPDIR chooses the place of temporary files)", err)
	}
	return err
}

// Remove deletes the files.
func (d *Draft) Remove() error {
	_ = d.files.wait() // its file must not appear after the deletion
	return d.dir.Remove()
}
