package standby

import (
	"context"
	"fmt"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/record"
)

// This file looks for the imports and restores that no promotion could stop. See package role.

// inspector is the promotion.Inspector of a cluster.
type inspector struct {
	host
	dryRun bool
}

func (in inspector) CountKeys() (int64, error) { return backup.CountKeys(in.ctx, in.cluster) }

// RequireNoCopiedKeys returns an error while the cluster has the set of an import or a follower. That program may have stalled and lost
// its connection, and only the user can know whether it has ended. A dry run only warns, so that it can name the losses before any deletion.
func (in inspector) RequireNoCopiedKeys() error {
	const match = role.CopiedPrefix + "*"
	for _, database := range []int{record.Databases - 1, 0} { // a user without CONFIG GET keeps the set in database 0
		sets, err := matchingKeys(in.ctx, in.cluster, database, match)
		if err != nil {
			return fmt.Errorf("look for imports and restores of earlier releases: %w", err)
		}
		if len(sets) == 0 {
			continue
		}
		refusal := fmt.Errorf("an import or a follower has left the set %.200q, and a program of an earlier release could overwrite keys after the "+
			"promotion: make sure that each such program has ended, and that no supervisor starts it again. "+
			"Then run `quord del --db %d --match '%s'` at this cluster, and try again", sets[0], database, match)
		if !in.dryRun {
			return refusal
		}
		in.Logf("warning: without --dry-run, this is an error: %v", refusal)
	}
	return nil
}

// RequireNoEarlierTool returns an error while such a program is connected to a node. With warn, it names the nodes that do not answer.
func (in inspector) RequireNoEarlierTool(warn bool) error {
	var clients admin.Clients
	if err := in.cluster.Ask(in.ctx, &clients, "QUORD.CLIENTS", "COUNT", 1); err != nil {
		return fmt.Errorf("look for imports and restores of earlier releases: %w", err)
	}
	if tool := clients.EarlierTool; tool != nil {
		return fmt.Errorf("an import or a restore of an earlier release is connected from %.100q to the node %.8s, and could overwrite keys after "+
			"the promotion: end that program, also if it is suspended, and try again", tool.Addr, tool.Node)
	}
	if !warn {
		return nil
	}
	for _, n := range clients.Missing {
		in.Logf("warning: %q %s: before the promotion, end each import or restore of an earlier release that uses this node", n.Addr, n.Why)
	}
	return nil
}

// matchingKeys returns the names of the keys of a database that match a pattern.
func matchingKeys(ctx context.Context, c *target.Quord, database int, match string) (all []string, err error) {
	err = c.Try(ctx, func(node *client.Client) error {
		all = nil
		login := target.Looking(node.Login)
		login.Database = database
		looker := client.New(login, client.ReplyTimeout)
		defer looker.Close()
		return keycopy.Scan(ctx, looker.Exchange, match, func(names []string) error {
			all = append(all, names...)
			return nil
		})
	})
	return all, err
}
