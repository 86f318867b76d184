package operator

import (
	"context"
	"fmt"
)

// These settings choose whether a client sees all nodes or only its own. The registry keeps them among the parameters of CONFIG SET.
const (
	// ClusterEvents chooses the keyspace notifications for subscribers at the address for cluster-aware clients. Own is for
	// programs that subscribe at each master.
	ClusterEvents = "cluster-events"
	// Clients chooses the lines of CLIENT LIST. Own is for programs that ask each node, and add up.
	Clients = "clients"
	// All is the default.
	All, Own = "all", "own"
)

var (
	clusterEvents = allOrOwn(ClusterEvents, "a subscriber at --cluster-addr gets the notifications of", "all keys", "the keys that its node leads")
	listedClients = allOrOwn(Clients, "CLIENT LIST shows the clients of", "its node, and from format 5 on the named ones of the others", "its node")
)

// allOrOwn returns a setting. A sentence about its effect begins with effect, and ends with all or own.
func allOrOwn(name, effect, all, own string) clusterSetting {
	return clusterSetting{
		name: name, allowed: All + " or " + Own,
		valid: func(value []byte) bool { return is(value, All) || is(value, Own) },
		change: func(c call, ctx context.Context, value []byte, dryRun bool) (string, error) {
			chosen, scope := All, all
			if is(value, Own) {
				chosen, scope = Own, own
			}
			verb := "would be"
			if !dryRun {
				verb = "is"
				if err := c.cfg.Node.SetParameters(ctx, map[string]string{name: chosen}); err != nil {
					return "", err
				}
			}
			return fmt.Sprintf("%s %s %s: %s %s", name, verb, chosen, effect, scope), nil
		},
	}
}
