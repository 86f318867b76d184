package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/parts"
)

// A renamed key comes to a place where it has never been. So the restore checks before its first write that the keys fit there.

// maxName is the length of the longest name that clients can use.
const maxName = 64 << 10

// newPlace finds the keyspaces that get keys from a restore of some keys, and checks the renamed ones.
type newPlace struct {
	listed    bool             // the user has the right to list the keyspaces
	keyspaces []admin.Keyspace // those with a limit or a policy of their own
	added     []int64          // by keyspace: the bytes of the names and values that it gets
	ledgers   []admin.Ledger
	now       int64 // keys that have expired by then take no room; 0 with ShiftTTL
}

// askNewPlace asks for the rules of the cluster. The tablets keep them in any case, so the user needs no right to list them.
func (r *restoring) askNewPlace(ctx context.Context) (*newPlace, error) {
	var keyspaces admin.Keyspaces
	var ledgers admin.Ledgers
	unlisted := r.cluster.Ask(ctx, &keyspaces, "QUORD.KEYSPACE", "LIST")
	if unlisted != nil && client.Code(unlisted) != "NOPERM" {
		return nil, unlisted
	}
	if r.Only.Renames() {
		if err := r.cluster.Ask(ctx, &ledgers, "QUORD.LEDGER", "LIST"); err != nil && client.Code(err) != "NOPERM" {
			return nil, err
		}
	}
	p := &newPlace{listed: unlisted == nil, ledgers: ledgers.Ledgers}
	for _, k := range keyspaces.Keyspaces {
		if k.Limit != nil {
			p.keyspaces, p.added = append(p.keyspaces, k), append(p.added, 0)
		}
	}
	if !r.ShiftTTL {
		p.now = time.Now().UnixMilli()
	}
	return p, nil
}

// add notes a part of a key.
func (p *newPlace) add(k parts.Key) error {
	h, err := parts.ParseHead(k.Part)
	if err != nil || hasExpired(h, p.now) {
		return err
	}
	name := string(k.Name)
	for _, l := range p.ledgers {
		if strings.HasPrefix(name, l.Prefix) {
			return fmt.Errorf("the %s would belong to the ledger %q, which takes only signed writes", describe(k), l.Prefix)
		}
	}
	own := -1 // the most specific keyspace counts the key
	for i, space := range p.keyspaces {
		if contains(space, k) && (own < 0 || len(space.Prefix) > len(p.keyspaces[own].Prefix)) {
			own = i
		}
	}
	if own >= 0 {
		p.added[own] += int64(len(k.Part))
		if h.Last {
			p.added[own] += int64(len(name))
		}
	}
	return nil
}

// filled returns the admin.KeyspaceDigest of each keyspace with a limit that gets keys.
func (p *newPlace) filled() (digests []string) {
	for i, k := range p.keyspaces {
		if p.added[i] > 0 {
			digests = append(digests, admin.KeyspaceDigest(slot.Keyspace{Prefix: k.Prefix, Database: uint8(max(k.DB, 0))}))
		}
	}
	return digests
}

// contains reports whether a key lies in a keyspace.
func contains(space admin.Keyspace, k parts.Key) bool {
	return space.DB == int(k.Database) || space.Prefix != "" && strings.HasPrefix(string(k.Name), space.Prefix)
}

// checkLimits returns an error if a keyspace has no room for its new keys, because it would evict others or refuse the writes of programs.
// allNew tells that the cluster has none of them yet.
func (p *newPlace) checkLimits(allNew bool) (err error) {
	for i, k := range p.keyspaces {
		room := k.Limit.MaxMemory
		if allNew {
			room = max(room-k.Limit.Bytes, 0)
		}
		if own := KeyspaceOf(k); k.Limit.MaxMemory > 0 && p.added[i] > room {
			err = errors.Join(err, fmt.Errorf("the keyspace %s would get about %d bytes, and its maxmemory leaves room for %d: raise it, or choose another place",
				own.Name(), p.added[i], room))
		}
	}
	return err
}

// verify reads the backup, and checks the new place of renamed keys.
func (r *restoring) verify(ctx context.Context) (*Content, error) {
	m := r.meter("verifying", 0, r.backup.Keys)
	if r.Only.All() {
		return r.backup.read(ctx, r.Only, m, nil)
	}
	p, err := r.askNewPlace(ctx)
	if err != nil {
		return nil, err
	}
	r.place = p
	c, err := r.backup.read(ctx, r.Only, m, r.chosen(func(k parts.Key) error {
		if len(k.Name) > maxName && r.Only.IntoPrefix != "" {
			return fmt.Errorf("the name of the %s would have more than %d bytes: want a shorter --into-prefix, or --match", describe(k), maxName)
		}
		return p.add(k)
	}))
	if err != nil || !r.Only.Renames() {
		return c, err
	}
	if r.Only.IntoDatabase != nil && len(c.databases) > 1 {
		return nil, fmt.Errorf("--into-db wants the keys of one database, and the backup has those of %v: choose one with --db", slices.Sorted(maps.Keys(c.databases)))
	}
	return c, p.checkLimits(r.isEmpty)
}
