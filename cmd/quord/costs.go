package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/front/usage"
	"github.com/quorddb/quord/internal/redis/eviction"
)

// The functions in this file find the cost of a step for confirmFound. Each returns "" if nothing would be lost.

// unknownCost returns the text for a question that has failed. The step itself might succeed a moment later.
func unknownCost(what string, err error) string {
	return fmt.Sprintf("%s is unknown: %v", what, err)
}

// presentKeys names the keys that a copy might overwrite.
func presentKeys(ctx context.Context, t *target, only selection.Keys) string {
	server := migrate.NewTarget(t.login(3), only)
	defer server.Close()
	switch keys, err := server.Keys(ctx); {
	case err != nil:
		return unknownCost("the number of keys at "+t.addr, err)
	case keys > 0:
		return fmt.Sprintf("%s has %s already", t.addr, plural(keys, "key"))
	}
	return ""
}

// limitChange is the part of `keyspace set` that concerns the limit. A nil field stays as it is.
type limitChange struct {
	maxMemory *int64
	policy    *string
	deletes   bool // the keyspace
}

// evictions names what a keyspace would lose by a change of its limit.
func (change limitChange) evictions(ctx context.Context, t *target, k keyspaceChange) string {
	if change == (limitChange{}) {
		return ""
	}
	c := t.dial(usage.Timeout + client.ReplyTimeout)
	defer c.Close()
	var all admin.Keyspaces
	if err := c.Ask(ctx, &all, "QUORD.KEYSPACE", "LIST"); err != nil {
		return unknownCost("the present limit", err)
	}
	var limit admin.Limit
	if i := slices.IndexFunc(all.Keyspaces, func(o admin.Keyspace) bool { return o.Prefix == k.Prefix && o.DB == k.DB && o.Limit != nil }); i >= 0 {
		limit = *all.Keyspaces[i].Limit
	}
	exempt := limit.Policy != ""
	if change.maxMemory != nil {
		limit.MaxMemory = *change.maxMemory
	}
	if change.policy != nil {
		limit.Policy = *change.policy
	}
	if exempt && (change.deletes || limit.MaxMemory == 0 && limit.Policy == "default") {
		return enclosingEviction(all.Keyspaces, k)
	}
	if change.deletes || !evictsKeys(&limit) {
		return ""
	}
	name := keyspaceName(&admin.Keyspace{Prefix: k.Prefix, DB: k.DB})
	exact := limit.Counted == 100
	if !exact {
		var err error
		if limit.Keys, limit.Bytes, exact, err = measure(ctx, c, k); err != nil {
			return unknownCost("the size of "+name, err)
		}
	}
	evicts := fmt.Sprintf("%s would evict all above %s", limit.Policy, bytesText(limit.MaxMemory))
	switch {
	case exact && limit.Bytes <= limit.MaxMemory:
		return ""
	case exact:
		return fmt.Sprintf("%s has %s with %s, and %s", name, plural(limit.Keys, "key"), bytesText(limit.Bytes), evicts)
	case limit.Keys == 0:
		return fmt.Sprintf("a sample has no key of %s, but there may be some, and %s", name, evicts)
	case 2*limit.Bytes <= limit.MaxMemory: // an estimate may be wrong
		return ""
	}
	return fmt.Sprintf("%s has about %s with %s, and %s", name, plural(limit.Keys, "key"), bytesText(limit.Bytes), evicts)
}

func evictsKeys(limit *admin.Limit) bool {
	policy, _, _ := eviction.ParsePolicy(limit.Policy)
	return limit.MaxMemory > 0 && policy != (eviction.Policy{})
}

// enclosingEviction names a keyspace that may evict the keys of another one, once that has no limit of its own.
func enclosingEviction(all []admin.Keyspace, k keyspaceChange) string {
	for i := range all {
		o := &all[i]
		if k.Prefix != o.Prefix && strings.HasPrefix(k.Prefix, o.Prefix) && o.Limit != nil && evictsKeys(o.Limit) {
			return fmt.Sprintf("the limit of %s would cover these keys, and %s evicts above %s", keyspaceName(o), o.Limit.Policy, bytesText(o.Limit.MaxMemory))
		}
	}
	return ""
}

// measure returns the size of a keyspace, or an estimate from a sample.
func measure(ctx context.Context, c *client.Client, k keyspaceChange) (keys, bytes int64, exact bool, err error) {
	command := []any{"QUORD.USAGE", "PREFIX", k.Prefix[:min(len(k.Prefix), usage.MaxPrefix)], "DEPTH", 1}
	if k.DB >= 0 {
		command = append(command, "DB", k.DB)
	}
	var u admin.Usage
	if err = c.Ask(ctx, &u, command...); err == nil && len(u.MissingTablets) > 0 {
		err = fmt.Errorf("tablet %d does not answer", u.MissingTablets[0].Tablet)
	}
	for _, d := range u.Databases {
		keys, bytes = keys+d.Keys, bytes+d.Bytes
	}
	return keys, bytes, u.Share >= 1, err
}

// raisedFormat describes a raise of the format. The node refuses one that some member does not know.
func raisedFormat(ctx context.Context, c *client.Client, wanted int) string {
	var r admin.Ring
	switch err := c.Ask(ctx, &r, "QUORD.RING"); {
	case err != nil:
		return unknownCost("the present format", err)
	case wanted <= r.Upgrade.Format || wanted > r.Upgrade.NewestFormat:
		return ""
	}
	return fmt.Sprintf("the format would rise from %d to %d, with %s", r.Upgrade.Format, wanted, versions(r.Upgrade.Nodes))
}

// overdueRaise describes the raise that follows at once if the members have already known a newer format for the wanted time. 0 means never.
func overdueRaise(ctx context.Context, c *client.Client, wanted time.Duration) string {
	var r admin.Ring
	if wanted == 0 {
		return ""
	}
	switch err := c.Ask(ctx, &r, "QUORD.RING"); {
	case err != nil:
		return unknownCost("the present format", err)
	case r.Upgrade.Raise == nil || r.Upgrade.Raise.KnownMillis < wanted.Milliseconds():
		return ""
	}
	return fmt.Sprintf("that time has passed, so the format would rise from %d to %d", r.Upgrade.Format, r.Upgrade.NewestFormat)
}

// keptHistory names the changes that a shorter history would delete.
func keptHistory(ctx context.Context, c *client.Client, wanted time.Duration) string {
	var s admin.Status
	switch err := c.Ask(ctx, &s, "QUORD.STATUS"); {
	case err != nil:
		return unknownCost("the size of the history", err)
	case s.Settings == nil:
		return ""
	}
	if kept, _ := time.ParseDuration(s.Settings.History); kept <= wanted { // off is 0
		return ""
	}
	return fmt.Sprintf("the tablets keep their changes for %s, at present %s", s.Settings.History, bytesText(s.HistoryBytes))
}

// strayDirectory names the directory for a DEST that may have been meant as a verb, as in `quord backup list`.
func strayDirectory(dest string) string {
	if _, err := os.Lstat(dest); strings.Contains(dest, "/") || !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return fmt.Sprintf("this would copy all data into the new directory ./%s. `quord list-backups DEST` lists backups", dest)
}

// surplusBackups counts the backups in a place if --keep may delete some.
func surplusBackups(ctx context.Context, dest bucket.Bucket, keep int) string {
	if keep == 0 {
		return ""
	}
	switch names, err := backup.Names(ctx, dest); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return unknownCost("the number of backups", err)
	case len(names) >= keep:
		return fmt.Sprintf("%s has %s, and --keep leaves %d with the new one", dest.Path(""), plural(len(names), "backup"), keep)
	}
	return ""
}
