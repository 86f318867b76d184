package standby

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/cli/backup"
)

// While the keyspaces are copied, the target keeps no limit of a keyspace (admin.Leeway). So its count of evictions cannot show that a
// keyspace is too small: the evictions begin only when the command has ended.

// checkLimits looks for keyspaces that exceed their limits. One that would evict far more than at the source gets a warning while there is
// time to mend that, and an error at the end. The others get a warning at the end. surplus tells that the target has keys of its own.
func (p *policies) checkLimits(ctx context.Context, surplus bool) error {
	if p == nil || !p.Keyspaces || p.terms != nil { // see limits for a cluster with a role
		return nil
	}
	atSource, _, err := backup.ParsePolicies(p.items)
	if err != nil {
		return nil // copy has reported it
	}
	limited, err := backup.Limited(ctx, p.cluster, p.last)
	for _, k := range limited {
		own, fit := backup.KeyspaceOf(k), backup.FitOf(k, atSource, surplus)
		over, remedy := fmt.Sprintf("the keyspace %s has more than its limit of %d bytes", own.Name(), k.Limit.MaxMemory), "raise the limit"
		if fit == backup.Crowded {
			remedy = "delete its surplus keys"
		}
		switch harmful := fit == backup.Crowded || fit == backup.TooSmall; {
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
