package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bucket"
)

// Choose is like Open, but for a restore, which must not guess. In a place with several backups it returns the latest one that is
// complete and has all keys. If there is none, or one for each of several clusters, the error lists the folders to choose from. The
// latest backup of all may be that of the empty cluster which is to be filled.
func Choose(ctx context.Context, from bucket.Bucket, keys Identities, log io.Writer) (*Backup, error) {
	names, err := from.List(ctx, "")
	if err != nil || slices.ContainsFunc(names, chunkName.MatchString) {
		return Open(ctx, from, keys, log)
	}
	var whole, partial []*Backup // the latest of each cluster, and of each pattern
	var skipped []string
	for _, folder := range backupsAmong(names) {
		if slices.ContainsFunc(whole, func(b *Backup) bool { return clusterOf(b.folder) == clusterOf(folder) }) {
			continue
		}
		m, err := readManifest(ctx, from, folder)
		switch {
		case errors.Is(err, bucket.ErrAbsent):
			skipped = append(skipped, from.Path(folder)+" is incomplete")
		case err != nil:
			return nil, fmt.Errorf("%w\nname the folder of another backup", err)
		case m.Match == "":
			whole = append(whole, opened(m, from, folder, keys))
		case !slices.ContainsFunc(partial, func(b *Backup) bool { return b.Cluster == m.Cluster && b.Match == m.Match }):
			partial = append(partial, opened(m, from, folder, keys))
			skipped = append(skipped, fmt.Sprintf("%s has only the keys that match %s", from.Path(folder), m.Match))
		}
	}
	switch {
	case len(whole) > 1:
		return nil, fmt.Errorf("%s has backups of %d clusters: name the folder of one. The latest are:%s", from.Path(""), len(whole), list(whole))
	case len(whole) == 0 && len(partial) > 0:
		return nil, fmt.Errorf("%s has only backups of some keys: name the folder of one. The latest are:%s", from.Path(""), list(partial))
	case len(whole) == 0:
		return Open(ctx, from, keys, log) // for its error
	}
	for _, why := range skipped {
		fmt.Fprintf(log, "quord: %s, so it is not used\n", why)
	}
	if b := whole[0]; time.Until(b.Time) > time.Minute {
		fmt.Fprintf(log, "quord: %s is dated in the future, so a clock is or was wrong. A newer backup may have an earlier name: name its folder\n", b.Path())
	}
	return whole[0], nil
}

// list returns a line for each backup. Each begins with a line break.
func list(all []*Backup) string {
	var lines strings.Builder
	for _, b := range all {
		fmt.Fprintf(&lines, "\n  %s  %s UTC, keys: %d", b.Path(), b.Time.UTC().Format(time.DateTime), b.Keys)
		if b.Match != "" {
			fmt.Fprintf(&lines, ", --match %s", b.Match)
		}
	}
	return lines.String()
}
