package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cli/backup"
)

// While the keyspaces are copied, the target keeps no limit of a keyspace (admin.Leeway). So its count of evictions cannot show that a
// keyspace is too small: the evictions begin only when the command has ended.

// checkLimits looks for keyspaces that will evict keys at the switch-over. Those that the source lacks get a warning while there is time to
// raise their limits, and an error at the end. The others would evict at the source too, so they only get a warning at the end.
func (p *policies) checkLimits(ctx context.Context) error {
	if p == nil || !p.Keyspaces {
		return nil
	}
	atSource, _, err := backup.ParsePolicies(p.items)
	if err != nil {
		return nil // copy has reported it
	}
	full, err := p.cluster.Overfull(ctx, p.last)
	for _, k := range full {
		own := backup.KeyspaceOf(k)
		name := own.Name()
		sourceHasIt := slices.ContainsFunc(atSource, func(s backup.Keyspace) bool { return s.Name() == name && s.MaxMemory == k.Limit.MaxMemory })
		over := fmt.Sprintf("the keyspace %s has more than its limit of %d bytes", name, k.Limit.MaxMemory)
		switch {
		case sourceHasIt && p.last:
			p.say("warning: " + over + ", so it evicts some keys now")
		case sourceHasIt:
		case p.last:
			err = errors.Join(err, fmt.Errorf("%s, so it evicts copied keys now: raise the limit, and repeat the command with --replace", over))
		default:
			p.say("warning: " + over + ", so it would evict copied keys after Ctrl-C: raise the limit first")
		}
	}
	return err
}
