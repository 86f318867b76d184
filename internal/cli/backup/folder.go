package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bucket"
)

// The names of backups sort by their time. Only files with these names are ever deleted.
var (
	backupName = regexp.MustCompile(`^\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{8}$`)
	chunkName  = regexp.MustCompile(`^(\d{6,}\.chunk|` + regexp.QuoteMeta(manifestFile) + `)(` + regexp.QuoteMeta(bucket.Unfinished) + `)?$`)
)

func nameOf(at time.Time, cluster string) string {
	return fmt.Sprintf("%s-%.8s", at.UTC().Format("20060102T150405.000Z"), cluster)
}

// Backup is a backup with a valid manifest.
type Backup struct {
	*Manifest
	bucket bucket.Bucket
	folder string
	keys   Identities // empty unless it is encrypted
	origin string     // the path of the backup from which a Draft is made

	checked *checked // set by Restore
	// spares is set by Take, and tells why the earlier backups must stay.
	spares error
}

// Path returns the path or the URL of the backup's folder.
func (b *Backup) Path() string { return cmp.Or(b.origin, b.bucket.Path(b.folder)) }

// Locked reports whether the backup is encrypted, and no key was given.
func (b *Backup) Locked() bool { return b.Encrypted && len(b.keys) == 0 }

// Open returns the backup that is the top of a bucket, or else the latest complete one in it. It tells log about later ones that are
// incomplete, and about those of another cluster. keys may be empty.
func Open(ctx context.Context, from bucket.Bucket, keys Identities, log io.Writer) (*Backup, error) {
	names, err := from.List(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("look for a backup in %s: %w", from.Path(""), err)
	}
	folders := backupsAmong(names)
	if slices.ContainsFunc(names, chunkName.MatchString) {
		folders = []string{""}
	}
	if i := slices.IndexFunc(folders, func(name string) bool { return clusterOf(name) != clusterOf(folders[0]) }); i > 0 {
		fmt.Fprintf(log, "quord: %s has backups of several clusters, and the latest of all is used; name a folder to use another, such as %s\n",
			from.Path(""), from.Path(folders[i]))
	}
	for i, folder := range folders {
		m, err := readManifest(ctx, from, folder)
		switch {
		case errors.Is(err, bucket.ErrAbsent) && i < len(folders)-1:
			fmt.Fprintf(log, "quord: %s is incomplete, so an earlier backup is used\n", from.Path(folder))
		case errors.Is(err, bucket.ErrAbsent):
			return nil, fmt.Errorf("%s is an incomplete backup: it has no %s", from.Path(folder), manifestFile)
		case err != nil:
			return nil, err
		default:
			return opened(m, from, folder, keys), nil
		}
	}
	return nil, fmt.Errorf("%s has no backup: want the place that `quord backup` was given, or one backup in it", from.Path(""))
}

func opened(m *Manifest, from bucket.Bucket, folder string, keys Identities) *Backup {
	if !m.Encrypted {
		keys = nil
	}
	return &Backup{Manifest: m, bucket: from, folder: folder, keys: keys}
}

// clusterOf returns the part of a backup's name that stands for its cluster.
func clusterOf(name string) string {
	_, cluster, _ := strings.Cut(name, "-")
	return cluster
}

// backupsAmong returns the names of backups, the latest first.
func backupsAmong(names []string) []string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !backupName.MatchString(name) })
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(b, a) })
	return names
}

func readManifest(ctx context.Context, from bucket.Bucket, folder string) (m *Manifest, err error) {
	name := path.Join(folder, manifestFile)
	b, err := from.Get(ctx, name, maxManifest)
	if err == nil {
		m, err = decodeManifest(b)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", from.Path(name), err)
	}
	return m, nil
}

// Names returns the names of the backups in a place, the latest first. Some may be incomplete.
func Names(ctx context.Context, from bucket.Bucket) ([]string, error) {
	names, err := from.List(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("look for backups in %s: %w", from.Path(""), err)
	}
	return backupsAmong(names), nil
}

// Named returns the backup with a name from Names, without keys to decrypt it.
func Named(ctx context.Context, from bucket.Bucket, name string) (*Backup, error) {
	m, err := readManifest(ctx, from, name)
	if errors.Is(err, bucket.ErrAbsent) {
		return nil, fmt.Errorf("incomplete: it has no %s", manifestFile)
	}
	if err != nil {
		return nil, err
	}
	return opened(m, from, name, nil), nil
}

// Latest returns up to n complete backups with all keys of a cluster, the latest first, without keys to decrypt them. It skips those in
// cold storage.
func Latest(ctx context.Context, from bucket.Bucket, cluster string, n int) (all []*Backup, err error) {
	names, err := from.List(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, name := range backupsAmong(names) {
		if len(all) == n || !strings.HasPrefix(cluster, clusterOf(name)) {
			continue
		}
		switch m, err := readManifest(ctx, from, name); {
		case errors.Is(err, bucket.ErrCold): // the earlier ones are there too
			return all, nil
		case errors.Is(err, bucket.ErrAbsent):
		case err != nil:
			return nil, err
		case m.Match == "":
			all = append(all, opened(m, from, name, nil))
		}
	}
	return all, nil
}

// Prune deletes earlier backups beside b, until keep are left with b. It deletes only those of the same cluster and with the same
// pattern, and the cluster's incomplete ones. It returns how many it has deleted.
//
// It begins with the earliest one, and ends at the first failure. So a command that is repeated after a failure fails at the same backup.
// It deletes nothing if a restore was unfinished while b was taken.
func (b *Backup) Prune(ctx context.Context, keep int, log io.Writer) (deleted int, err error) {
	if b.spares != nil {
		fmt.Fprintf(log, "quord: warning: no earlier backup is deleted: %v\n", b.spares)
		return 0, nil
	}
	names, err := b.bucket.List(ctx, "")
	if err != nil {
		return 0, fmt.Errorf("look for earlier backups in %s: %w", b.bucket.Path(""), err)
	}
	kept := 1
	var needless []string
	for _, name := range backupsAmong(names) {
		if name >= b.Name || clusterOf(name) != clusterOf(b.Name) {
			continue
		}
		m, err := readManifest(ctx, b.bucket, name)
		switch {
		case errors.Is(err, bucket.ErrAbsent):
		case err != nil:
			fmt.Fprintf(log, "quord: a backup is neither counted nor deleted: %v\n", err)
			continue
		case m.Cluster != b.Cluster || m.Match != b.Match:
			continue
		case kept < keep:
			kept++
			continue
		}
		needless = append(needless, name)
	}
	for _, name := range slices.Backward(needless) {
		if err := remove(ctx, b.bucket, name); err != nil {
			return deleted, fmt.Errorf("delete %s: %w", b.bucket.Path(name), err)
		}
		deleted++
	}
	return deleted, nil
}

// remove deletes the files of a backup. The manifest goes first, so that the rest never looks complete.
func remove(ctx context.Context, from bucket.Bucket, folder string) error {
	names, err := from.List(ctx, folder)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == manifestFile })
	for _, name := range append([]string{manifestFile}, names...) {
		if !chunkName.MatchString(name) {
			continue
		}
		if err := from.Delete(ctx, path.Join(folder, name)); err != nil {
			return err
		}
	}
	return nil
}
