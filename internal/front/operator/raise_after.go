package operator

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/cluster/upgrade"
)

var raiseAfter = clusterSetting{
	name: upgrade.AfterParameter, allowed: upgrade.AllowedAfter,
	valid: func(value []byte) bool {
		_, err := upgrade.ParseAfter(string(value))
		return err == nil
	},
	change: func(c call, ctx context.Context, value []byte, dryRun bool) (string, error) {
		chosen := strings.ToLower(string(value))
		effect := "the format rises by itself once all members have known a newer one for that long"
		if chosen == upgrade.Never {
			effect = "only `quord set format` raises the format"
		}
		verb := "would be"
		if !dryRun {
			verb = "is"
			if err := c.cfg.Node.SetParameters(ctx, map[string]string{upgrade.AfterParameter: chosen}); err != nil {
				return "", err
			}
		}
		return fmt.Sprintf("%s %s %s: %s", upgrade.AfterParameter, verb, chosen, effect), nil
	},
}
