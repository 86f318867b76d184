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
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/parts"
)

// This file has what the packages archive and standby share with this one: connections, the sealing of files, and the reading of backups.

// Cluster is a connection to a cluster. If its node fails, it goes on with another member. One goroutine uses it.
type Cluster struct{ c *cluster }

// Connect connects to the node of a login.
func Connect(ctx context.Context, l client.Login) (*Cluster, error) {
	c, err := connect(ctx, l)
	if err != nil {
		return nil, err
	}
	return &Cluster{c}, nil
}

// ID returns the id of the cluster.
func (c *Cluster) ID() string { return c.c.id }

// Login returns the login at the present node.
func (c *Cluster) Login() client.Login { return c.c.login }

// Another returns a second connection.
func (c *Cluster) Another() *Cluster { return &Cluster{c.c.another()} }

// Begin makes the following commands part of a job, so that each connection supersedes the writes of the earlier ones.
func (c *Cluster) Begin(job string) { c.c.begin(job) }

// Next makes the following commands go to another node.
func (c *Cluster) Next() { c.c.next() }

// Close closes the connection.
func (c *Cluster) Close() { c.c.close() }

// Do executes a command that may be repeated.
func (c *Cluster) Do(ctx context.Context, command ...any) (any, error) {
	if err := c.c.relearn(ctx); err != nil {
		return nil, err
	}
	return c.c.do(ctx, command...)
}

// Ask is like Do for a command whose reply is a map.
func (c *Cluster) Ask(ctx context.Context, into any, command ...any) error {
	return c.c.ask(ctx, into, command...)
}

// CountKeys returns the number of keys in all databases.
func (c *Cluster) CountKeys(ctx context.Context) (int64, error) { return c.c.countKeys(ctx) }

// Keys returns the names of the keys of a database that match a pattern.
func (c *Cluster) Keys(ctx context.Context, database int, match string) (all []string, err error) {
	err = c.c.try(ctx, func(node *client.Client) error {
		all = nil
		ask := func(ctx context.Context, commands [][]any) ([]any, error) {
			replies, err := node.Exchange(ctx, slices.Concat([][]any{{"SELECT", database}}, commands, [][]any{{"SELECT", 0}}))
			if err != nil {
				return nil, err
			}
			if refusal, refused := replies[0].(client.ReplyError); refused {
				return nil, refusal
			}
			return replies[1 : len(replies)-1], nil
		}
		return keycopy.Scan(ctx, ask, match, func(names []string) error {
			all = append(all, names...)
			return nil
		})
	})
	return all, err
}

// Policies returns the keyspaces and the users as encoded items.
func (c *Cluster) Policies(ctx context.Context) ([]byte, error) { return c.c.policies(ctx) }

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
			return nil, errInterrupted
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
	_, err := b.read(ctx, Selection{}, p.meter("reading the backup", 0, b.Keys), visit)
	return err
}
