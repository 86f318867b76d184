package backup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
)

// "latest" and "10 minutes ago" mean another moment in each run. So the name of a restore ends with a checksum of what the user has
// typed, and the same command finds its moment again.

const typedAs = " #"

// typedMark returns the end of the name of the restore.
func (o RestoreOptions) typedMark() string {
	if o.Typed == "" {
		return ""
	}
	return fmt.Sprintf("%s%.8s", typedAs, checksum([]byte(o.Typed)))
}

// sameJob reports whether two restores store the same content, however their moments were typed.
func sameJob(a, b *admin.Restore) bool {
	x, _, _ := strings.Cut(a.Name, typedAs)
	y, _, _ := strings.Cut(b.Name, typedAs)
	return x == y
}

// UnfinishedMoment returns the moment of the restore that the same command has begun in the cluster of a node. It returns zero if there
// is none, or if "latest" can begin again: in an empty cluster, or with Replace. "10 minutes ago" cannot, because by now it may
// lie after the loss of the keys.
func UnfinishedMoment(ctx context.Context, node client.Login, o RestoreOptions) (at time.Time, err error) {
	latest := strings.EqualFold(strings.TrimSpace(o.Typed), "latest")
	if latest && o.Replace || o.Typed == "" {
		return at, nil
	}
	c, err := target.Connect(ctx, node)
	if err != nil {
		return at, err
	}
	defer c.Close()
	var s admin.Status
	if err := c.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return at, err
	}
	begun := among(o.Only, s.Backups.Restore)
	if begun == nil || !strings.HasSuffix(begun.Name, o.typedMark()) {
		return at, nil
	}
	if latest {
		if keys, err := CountKeys(ctx, c); keys == 0 || err != nil {
			return at, err
		}
	}
	_, text, _ := strings.Cut(begun.Name, atMoment)
	text, _, _ = strings.Cut(text, ",")
	return time.Parse(time.RFC3339, text)
}
