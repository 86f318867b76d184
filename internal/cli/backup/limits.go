package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Data that has reached a limit lies a little above it, so its backup would not fit under the same limit. A restore therefore asks the
// cluster for leeway (admin.Leeway), and checks at its end that evictions do not undo its work.

// storedSize returns a generous estimate of the bytes that a part adds to the data of a cluster.
func storedSize(k parts.Key) int64 { return 2*int64(len(k.Name)+len(k.Part)) + 64 }

// maxLoosened bounds the keyspaces that the record of a restore lists. One that stores keys in more of them gets leeway in all.
const maxLoosened = 8

// askForLeeway notes in the record how far the restore may exceed limits. That is allowed for the keyspaces that get keys, unless these
// are renamed. The cluster's maxmemory protects its disks, so it gives way only if the cluster will have the same data as the source, whose
// limit was not higher.
func (r *restoring) askForLeeway(c *Content, maxMemory int64) {
	atSource, _ := strconv.ParseInt(r.backup.Settings["maxmemory"], 10, 64) // 0 if it is unknown
	beganEmpty := r.keys == 0 || r.done.ClusterExcess > 0
	r.done.KeyspaceExcess, r.done.ClusterExcess = c.size, 0
	if !r.Only.All() {
		switch filled := r.place.filled(); {
		case r.Only.Renames() || r.place.listed && len(filled) == 0:
			r.done.KeyspaceExcess = 0
		case len(filled) <= maxLoosened:
			r.done.ExcessOnlyIn = strings.Join(filled, "")
		}
	}
	if r.Only.All() && beganEmpty && atSource > 0 && atSource <= maxMemory {
		r.done.ClusterExcess = c.size
	}
}

func evicts(maxMemory int64, policy string) bool { return maxMemory > 0 && policy != "noeviction" }

// Fit tells how the keys of a keyspace fit its limit at the end of a copy.
type Fit int

const (
	// Fits means that the keys are within the limit.
	Fits Fit = iota
	// Uncounted means that the keys are within the limit, but not all are counted.
	Uncounted
	// Refuses means that the keys exceed the limit, and that the policy evicts none.
	Refuses
	// Evicts means that the keyspace evicts about as many keys as at the source.
	Evicts
	// Crowded means that keys which the source lacks make the keyspace evict far more.
	Crowded
	// TooSmall means that the keyspace evicts keys because of a limit that the source lacks.
	TooSmall
)

// FitOf judges a keyspace that has a limit. surplus tells that the cluster has keys that the source lacks.
func FitOf(k admin.Keyspace, atSource []Keyspace, surplus bool) Fit {
	own := KeyspaceOf(k)
	return FitOfLimit(k.Limit, slices.ContainsFunc(atSource, func(s Keyspace) bool { return s.Name() == own.Name() && s.MaxMemory == own.MaxMemory }), surplus)
}

// FitOfLimit is like FitOf for any limit.
func FitOfLimit(l *admin.Limit, sourceHasIt, surplus bool) Fit {
	switch {
	case l.Bytes <= l.MaxMemory && l.Counted < 100:
		return Uncounted
	case l.Bytes <= l.MaxMemory:
		return Fits
	case !evicts(l.MaxMemory, l.Policy):
		return Refuses
	case !sourceHasIt:
		return TooSmall
	case surplus && l.Bytes > l.MaxMemory+l.MaxMemory/4: // more than the usual excess of a busy cache
		return Crowded
	}
	return Evicts
}

// Limited returns the keyspaces of the cluster that have a maxmemory. With exact, it waits until the nodes have reported the latest writes,
// and until the keys are counted, as long as the patience lasts. A user without the right to list them gets none.
func Limited(ctx context.Context, c *target.Quord, exact bool) ([]admin.Keyspace, error) {
	all, err := askLimited(ctx, c, exact)
	if client.Code(err) == "NOPERM" {
		return nil, nil
	}
	return all, err
}

// Limits is like Limited, but needs the rights, and also returns the maxmemory of the cluster. That limit has no bytes if it is off.
func Limits(ctx context.Context, c *target.Quord, exact bool) (whole admin.Limit, keyspaces []admin.Keyspace, err error) {
	var config map[string]string
	if err := c.Ask(ctx, &config, "CONFIG", "GET", "maxmemory", "maxmemory-policy"); err != nil {
		return whole, nil, err
	}
	whole = admin.Limit{Policy: config["maxmemory-policy"], Counted: 100}
	whole.MaxMemory, err = strconv.ParseInt(config["maxmemory"], 10, 64)
	if err == nil {
		keyspaces, err = askLimited(ctx, c, exact)
	}
	if err == nil && whole.MaxMemory > 0 && exact && len(keyspaces) == 0 {
		err = client.Pause(ctx, target.ReportDelay)
	}
	if err == nil && whole.MaxMemory > 0 {
		whole.Bytes, whole.Counted, err = askSize(ctx, c, exact && evicts(whole.MaxMemory, whole.Policy))
	}
	return whole, keyspaces, err
}

// askSize returns the bytes of all data, and the percentage of the tablets that they include. With wait, it waits for the leaders of the
// others as long as the patience lasts.
func askSize(ctx context.Context, c *target.Quord, wait bool) (bytes int64, counted int, err error) {
	var status struct{ Tablets admin.TabletCounts }
	t := &status.Tablets
	err = target.Retry(ctx, c.Patience, func() (again bool, err error) {
		err = c.Ask(ctx, &status, "QUORD.STATUS")
		return wait && err == nil && t.Unreported > 0, err
	})
	if t.Unreported > 0 {
		return t.Bytes, 100 * (t.Total - t.Unreported) / t.Total, err
	}
	return t.Bytes, 100, err
}

func askLimited(ctx context.Context, c *target.Quord, exact bool) ([]admin.Keyspace, error) {
	for begun, hasCache := time.Now(), false; ; {
		waited, counted := time.Since(begun), 100
		if hasCache { // its size lacks the last writes of a leader that has died
			var err error
			if _, counted, err = askSize(ctx, c, false); err != nil {
				return nil, err
			}
		}
		var list admin.Keyspaces
		if err := c.Ask(ctx, &list, "QUORD.KEYSPACE", "LIST"); err != nil {
			return nil, fmt.Errorf("read the limits of the keyspaces: %w", err)
		}
		all := slices.DeleteFunc(list.Keyspaces, func(k admin.Keyspace) bool { return k.Limit == nil || k.Limit.MaxMemory == 0 })
		for _, k := range all {
			k.Limit.Counted, hasCache = min(k.Limit.Counted, counted), hasCache || evicts(k.Limit.MaxMemory, k.Limit.Policy)
		}
		unsure := slices.ContainsFunc(all, func(k admin.Keyspace) bool { return k.Limit.Counted < 100 || waited < target.ReportDelay })
		if !exact || !unsure || waited > c.Patience {
			return all, nil
		}
		if err := client.Pause(ctx, target.RetryPause); err != nil {
			return nil, err
		}
	}
}

// checkLimits follows the last key. It returns an error if evictions have taken restored keys, or would take more of them than at the
// source. others is the number of keys that do not come from the backup.
func (r *restoring) checkLimits(ctx context.Context, c *Content, others int64) error {
	limited, err := Limited(ctx, r.cluster, true)
	for _, k := range limited {
		own, l := KeyspaceOf(k), k.Limit
		over := fmt.Sprintf("the keyspace %s has %d bytes, and its limit is %d", own.Name(), l.Bytes, l.MaxMemory)
		switch fit := FitOf(k, c.keyspaces, others != 0); {
		case fit == Fits:
		case fit == Uncounted:
			fmt.Fprintf(r.Log, "quord: warning: the keys of the keyspace %s are not all counted yet, so it may exceed its limit\n", own.Name())
		case fit == Refuses:
			fmt.Fprintf(r.Log, "quord: warning: %s, so writes that add to it answer OOM\n", over)
		case fit == Evicts, !r.Only.All():
			fmt.Fprintf(r.Log, "quord: warning: %s, so it evicts some keys now\n", over)
		case fit == Crowded:
			err = errors.Join(err, fmt.Errorf("%s, so it would evict keys: delete those that the backup lacks, or give the restore up", over))
		default:
			err = errors.Join(err, fmt.Errorf("%s, so it would evict keys: raise the limit, or give the restore up", over))
		}
	}
	if err != nil || r.Only.All() {
		return err
	}
	caches, wholeIsFull := slices.DeleteFunc(limited, func(k admin.Keyspace) bool { return !c.mayHaveFilled(k.Limit) }), r.evicts
	if r.evicts {
		whole, _, unknown := Limits(ctx, r.cluster, true)
		wholeIsFull = unknown != nil || c.mayHaveFilled(&whole)
	}
	if !wholeIsFull && len(caches) == 0 {
		return nil
	}
	return r.checkPresence(ctx, func(key parts.Key) bool {
		return wholeIsFull || slices.ContainsFunc(caches, func(k admin.Keyspace) bool { return contains(k, key) })
	})
}

// mayHaveFilled reports whether a limit may have evicted keys of the content. Evictions end near the limit. Far below it, a restored key that
// is absent was deleted by a program, which is no failure of the restore.
func (c *Content) mayHaveFilled(l *admin.Limit) bool {
	return evicts(l.MaxMemory, l.Policy) && (l.Counted < 100 || l.Bytes+c.largestKey > l.MaxMemory/2)
}

// checkPresence returns an error if the cluster lacks a restored key that it may have evicted.
func (r *restoring) checkPresence(ctx context.Context, evictable func(parts.Key) bool) error {
	p := presence{cluster: r.cluster}
	err := r.eachChosen(ctx, "looking for evicted keys", func(k parts.Key) error {
		if !evictable(k) {
			return nil
		}
		part, err := parts.Parse(k.Part)
		if err != nil || !part.Last || r.mayHaveExpired(&part) {
			return err
		}
		return p.add(ctx, k)
	})
	if err == nil {
		err = p.flush(ctx)
	}
	if err != nil || p.absent == 0 {
		return err
	}
	named := ""
	for _, k := range p.examples {
		named += "\n  " + describe(k)
	}
	return fmt.Errorf("the cluster has evicted %d of the restored keys, or a program has deleted them: raise maxmemory. Among them:%s", p.absent, named)
}

// mayHaveExpired reports whether the expiry of a key, or of all fields in its last part, can explain its absence.
func (r *restoring) mayHaveExpired(p *parts.Part) bool {
	now := time.Now()
	if r.ShiftTTL {
		now = r.backup.Time.Add(now.Sub(r.began))
	}
	soon := now.Add(time.Minute).UnixMilli() // clocks differ
	for _, f := range p.Fields {
		if f.ExpireAt == 0 || f.ExpireAt > soon {
			return hasExpired(p.Head, soon)
		}
	}
	return len(p.Fields) > 0 || hasExpired(p.Head, soon)
}

// presence counts the keys that a cluster lacks.
type presence struct {
	cluster         *target.Quord
	batch           []write
	absent, present int64
	examples        []parts.Key // the first absent ones
}

func (p *presence) add(ctx context.Context, k parts.Key) error {
	k = parts.Key{Database: k.Database, Name: slices.Clone(k.Name)} // so that the batch holds no chunks
	p.batch = append(p.batch, write{command: []any{"EXISTS", k.Name}, key: k})
	if len(p.batch) < batchCommands {
		return nil
	}
	return p.flush(ctx)
}

func (p *presence) flush(ctx context.Context) error {
	if len(p.batch) == 0 {
		return nil
	}
	commands, asked := pipeline(p.batch)
	p.batch = nil
	replies, err := read(ctx, p.cluster, commands)
	if err != nil {
		return fmt.Errorf("look for absent keys: %w", err)
	}
	for i, reply := range replies {
		switch reply {
		case int64(1):
			p.present++
		case int64(0):
			p.absent++
			if p.absent <= maxExamples {
				p.examples = append(p.examples, asked[i].key)
			}
		}
	}
	return nil
}
