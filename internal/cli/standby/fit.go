package standby

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
)

// The values of admin.Standby.Problem that concern limits.
const (
	lowLimit      = "a limit may evict copied keys after the promotion"
	unknownLimits = "the follower cannot read the limits, so the promotion needs --force"
)

// limits compares the data of a cluster with its maxmemory and the limits of its keyspaces. While the cluster has the role of a standby, it
// keeps none of them (admin.Leeway), so the evictions would begin with the promotion. The methods look and problem of nil do nothing.
type limits struct {
	cluster         *target.Quord
	sourceMaxMemory int64
	log             io.Writer
	said            said   // each warning is logged once
	trouble         string // at the latest look: lowLimit, unknownLimits or nothing
}

// look logs the result of a quick check. policies are those of the source.
func (l *limits) look(ctx context.Context, policies []byte) {
	if l == nil {
		return
	}
	if err := l.judge(ctx, false, l.sourceHas(policies)); err != nil && ctx.Err() == nil {
		l.warn(err.Error())
	}
}

// check follows the last write. It returns an error if a limit would evict more keys than the source does, or is unknown.
func (l *limits) check(ctx context.Context, policies []byte) error {
	return l.judge(ctx, true, l.sourceHas(policies))
}

func (l *limits) problem() string {
	if l == nil {
		return ""
	}
	return l.trouble
}

// sourceHas returns the function that reports whether the source has the same limit, or a lower one.
func (l *limits) sourceHas(policies []byte) func(backup.Keyspace) bool {
	all, _, _ := backup.ParsePolicies(policies) // after an error, the source counts as having none
	all = append(all, wholeCluster(l.sourceMaxMemory))
	return func(k backup.Keyspace) bool {
		return slices.ContainsFunc(all, func(s backup.Keyspace) bool {
			return s.Prefix == k.Prefix && s.DB == k.DB && 0 < s.MaxMemory && s.MaxMemory <= k.MaxMemory
		})
	}
}

// wholeCluster stands for maxmemory among the keyspaces.
func wholeCluster(maxMemory int64) backup.Keyspace {
	return backup.Keyspace{DB: -1, MaxMemory: maxMemory}
}

// judge returns an error for each limit that is too low, and warns of the others that are exceeded. A busy cache lies a little above its
// limit, so a standby may do that too if the source has the same one. exact is that of backup.Limited.
func (l *limits) judge(ctx context.Context, exact bool, sourceHas func(backup.Keyspace) bool) error {
	whole, keyspaces, err := backup.Limits(ctx, l.cluster, exact)
	if err != nil {
		if exact || client.Code(err) == "NOPERM" { // otherwise the next look may succeed
			l.trouble = unknownLimits
		}
		return fmt.Errorf("cannot tell whether a limit would evict copied keys: %w", err)
	}
	err = l.judgeOne("the cluster", &whole, exact, sourceHas(wholeCluster(whole.MaxMemory)))
	for _, k := range keyspaces {
		own := backup.KeyspaceOf(k)
		err = errors.Join(err, l.judgeOne("the keyspace "+own.Name(), k.Limit, exact, sourceHas(own)))
	}
	if l.trouble = ""; err != nil {
		l.trouble = lowLimit
	}
	return err
}

func (l *limits) judgeOne(name string, limit *admin.Limit, exact, sourceHasIt bool) error {
	over := fmt.Sprintf("%s has more than its maxmemory of %d bytes", name, limit.MaxMemory)
	switch fit := backup.FitOfLimit(limit, sourceHasIt, true); {
	case fit == backup.Crowded, fit == backup.TooSmall:
		return errors.New(over + ", so it would evict copied keys after the promotion: raise that limit")
	case fit == backup.Refuses:
		l.warn(over + ", so writes that add to it answer OOM after the promotion")
	case fit == backup.Evicts:
		l.warn(over + ", so it evicts some keys after the promotion")
	case fit == backup.Uncounted && exact:
		l.warn("the keys of " + name + " are not all counted yet, so it may exceed its limit")
	}
	return nil
}

func (l *limits) warn(text string) {
	if l.said.isNew(text) {
		fmt.Fprintf(l.log, "quord: warning: %s\n", text)
	}
}
