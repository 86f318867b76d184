package standby

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
)

// A cluster with the role of a standby keeps no limit, and another target keeps no limit of a keyspace while the keyspaces are copied
// (admin.Leeway). So the count of evictions cannot show that a limit is too low: the evictions begin only at the switch-over.

// checkLimits looks for data that exceeds such a limit. A limit that would evict copied keys gets a warning while there is time to mend
// that, and an error at the end. The others get a warning at the end. surplus tells that the target has keys of its own.
func (p *policies) checkLimits(ctx context.Context, surplus bool) error {
	switch {
	case p == nil:
	case p.role != 0:
		return errors.Join(p.checkKeyspaces(ctx, surplus), p.checkMaxMemory(ctx))
	case p.Keyspaces:
		return p.checkKeyspaces(ctx, surplus)
	}
	return nil
}

func (p *policies) checkMaxMemory(ctx context.Context) error {
	fit, err := p.cluster.Fit(ctx, p.last)
	const over = "the standby has more data than its maxmemory"
	switch {
	case client.Code(err) == "NOPERM":
		p.say("warning: this user may not read maxmemory: make sure that the data fits before the promotion")
	case err != nil:
		return fmt.Errorf("compare the data with maxmemory: %w", err)
	case fit == backup.TooSmall && p.last:
		return errors.New(over + ", so it would evict copied keys: raise maxmemory")
	case fit == backup.TooSmall:
		p.say("warning: " + over + ", so it would evict copied keys after the promotion: raise maxmemory first")
	case fit == backup.Refuses:
		p.say("warning: " + over + ", so writes that add data answer OOM after the promotion")
	}
	return nil
}

// checkKeyspaces accepts a keyspace that evicts about as many keys as at the source.
func (p *policies) checkKeyspaces(ctx context.Context, surplus bool) error {
	atSource, _, _ := backup.ParsePolicies(p.items) // after an error, no limit counts as that of the source
	limited, err := p.cluster.Limited(ctx, p.last)
	for _, k := range limited {
		own, fit := backup.KeyspaceOf(k), backup.FitOf(k, atSource, surplus)
		over, remedy := fmt.Sprintf("the keyspace %s has more than its limit of %d bytes", own.Name(), k.Limit.MaxMemory), "raise the limit"
		if fit == backup.Crowded {
			remedy = "delete its surplus keys"
		}
		switch harmful := fit == backup.Crowded || fit == backup.TooSmall; {
		case harmful && p.last && p.role != 0:
			err = errors.Join(err, fmt.Errorf("%s, so it would evict copied keys: %s", over, remedy))
		case harmful && p.last:
			err = errors.Join(err, fmt.Errorf("%s, so it may evict copied keys now: %s, and repeat the command with --replace", over, remedy))
		case harmful:
			p.say(fmt.Sprintf("warning: %s, so it may evict copied keys after %s: %s first", over, p.switchOver(), remedy))
		case !p.last, fit == backup.Fits:
		case fit == backup.Uncounted:
			p.say(fmt.Sprintf("warning: the keys of the keyspace %s are not all counted yet, so it may exceed its limit", own.Name()))
		case fit == backup.Refuses:
			p.say("warning: " + over + ", so writes that add to it answer OOM")
		default:
			p.say("warning: " + over + ", so it evicts some keys now")
		}
	}
	return err
}
