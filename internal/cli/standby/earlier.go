package standby

import (
	"context"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/redis/record"
)

// This file looks for the imports and restores that no promotion could stop. See package role.

// requireNoCopiedKeys returns an error while the cluster has the set of an import or a follower. That program may have stalled and lost
// its connection, and only the user can know whether it has ended. A dry run only warns, so that it can name the losses before any deletion.
func requireNoCopiedKeys(ctx context.Context, c *backup.Cluster, o *Options) error {
	const match = role.CopiedPrefix + "*"
	for _, database := range []int{record.Databases - 1, 0} { // a user without CONFIG GET keeps the set in database 0
		sets, err := c.Keys(ctx, database, match)
		if err != nil {
			return fmt.Errorf("look for imports and restores of earlier releases: %w", err)
		}
		if len(sets) == 0 {
			continue
		}
		refusal := fmt.Errorf("an import or a follower has left the set %.200q, and a program of an earlier release could overwrite keys after the "+
			"promotion: make sure that each such program has ended, and that no supervisor starts it again. "+
			"Then run `quord del --db %d --match '%s'` at this cluster, and try again", sets[0], database, match)
		if !o.DryRun {
			return refusal
		}
		fmt.Fprintf(o.Log, "quord: warning: without --dry-run, this is an error: %v\n", refusal)
	}
	return nil
}

// requireNoEarlierTool returns an error while such a program is connected to a node. It warns of the nodes that do not answer.
func requireNoEarlierTool(ctx context.Context, c *backup.Cluster, log io.Writer) error {
	var clients admin.Clients
	if err := c.Ask(ctx, &clients, "QUORD.CLIENTS", "COUNT", 1); err != nil {
		return fmt.Errorf("look for imports and restores of earlier releases: %w", err)
	}
	if tool := clients.EarlierTool; tool != nil {
		return fmt.Errorf("an import or a restore of an earlier release is connected from %.100q to the node %.8s, and could overwrite keys after "+
			"the promotion: end that program, also if it is suspended, and try again", tool.Addr, tool.Node)
	}
	for _, n := range clients.Missing {
		fmt.Fprintf(log, "quord: warning: %q %s: before the promotion, end each import or restore of an earlier release that uses this node\n", n.Addr, n.Why)
	}
	return nil
}
