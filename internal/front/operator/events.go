package operator

import (
	"context"
	"fmt"
)

// The setting cluster-events chooses the keyspace notifications for subscribers at the address for cluster-aware clients. The registry
// keeps it among the parameters of CONFIG SET.
const (
	ClusterEvents = "cluster-events"
	// AllEvents, the default, is for programs that subscribe at one node. OwnEvents is for those that subscribe at each master.
	AllEvents, OwnEvents = "all", "own"
)

var clusterEvents = clusterSetting{
	name: ClusterEvents, allowed: AllEvents + " or " + OwnEvents,
	valid: func(value []byte) bool { return is(value, AllEvents) || is(value, OwnEvents) },
	change: func(c call, ctx context.Context, value []byte, dryRun bool) (string, error) {
		chosen, keys := AllEvents, "all keys"
		if is(value, OwnEvents) {
			chosen, keys = OwnEvents, "the keys that its node leads"
		}
		verb := "would be"
		if !dryRun {
			verb = "is"
			if err := c.cfg.Node.SetParameters(ctx, map[string]string{ClusterEvents: chosen}); err != nil {
				return "", err
			}
		}
		return fmt.Sprintf("%s %s %s: a subscriber at --cluster-addr gets the notifications of %s", ClusterEvents, verb, chosen, keys), nil
	},
}
