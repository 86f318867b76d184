package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/parts"
)

// This file has what the packages archive and standby share with this one: the sealing of files, and the reading of backups.

// MaxSealed bounds the content of a file for Unseal. It has room for the largest reply of a node.
const MaxSealed = 1<<30 + 64<<20

// Seal compresses and perhaps encrypts the content of a file, like that of a chunk.
func Seal(content []byte, to Recipients) ([]byte, error) { return seal(content, to) }

// Unseal reverses Seal. keys is empty if the file is not encrypted.
func Unseal(file []byte, keys Identities) ([]byte, error) { return unseal(file, keys, largeDecoder) }

// IsBefore reports whether a name is that of a backup before a time.
func IsBefore(name string, at time.Time) bool {
	return backupName.MatchString(name) && name < nameOf(at, "")
}

// ClusterOf returns the beginning of the cluster's id in the name of a backup, or "" for another name.
func ClusterOf(name string) string {
	if !backupName.MatchString(name) {
		return ""
	}
	return clusterOf(name)
}

// Whole returns the complete backups with all keys in a place, the latest first. It tells log of those whose manifest it cannot read.
func Whole(ctx context.Context, from bucket.Bucket, keys Identities, log io.Writer) (all []*Backup, err error) {
	names, err := from.List(ctx, "")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("look for a backup in %s: %w", from.Path(""), err)
	}
	for _, folder := range backupsAmong(names) {
		switch m, err := readManifest(ctx, from, folder); {
		case ctx.Err() != nil:
			return nil, client.ErrInterrupted
		case err == nil:
			all = append(all, opened(m, from, folder, keys))
		case !errors.Is(err, bucket.ErrAbsent):
			fmt.Fprintf(log, "quord: a backup is not used: %v\n", err)
		}
	}
	return slices.DeleteFunc(all, func(b *Backup) bool { return b.Match != "" }), nil
}

// Each calls visit for each item, and checks the backup as Verify does. visit may keep and change the bytes of an item.
func (b *Backup) Each(ctx context.Context, p Progress, visit func(parts.Item) error) error {
	_, err := b.read(ctx, selection.Keys{}, p.meter("reading the backup", 0, b.Keys), visit)
	return err
}
