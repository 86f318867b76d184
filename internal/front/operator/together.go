package operator

import (
	"context"
	"fmt"

	"github.com/quorddb/quord/internal/serving/family"
)

var together = clusterSetting{
	name: family.Setting, allowed: family.Auto + " or " + family.Manual,
	valid: func(value []byte) bool { return is(value, family.Auto) || is(value, family.Manual) },
	change: func(c call, ctx context.Context, value []byte, dryRun bool) (string, error) {
		chosen, effect := family.Auto, "the cluster keeps prefixes in one slot whose keys programs use together"
		if is(value, family.Manual) {
			chosen, effect = family.Manual, "the cluster learns no further prefixes, and `quord status` only names them"
		}
		verb := "would be"
		if !dryRun {
			verb = "is"
			if err := c.cfg.Node.SetParameters(ctx, map[string]string{family.Setting: chosen}); err != nil {
				return "", err
			}
		}
		return fmt.Sprintf("%s %s %s: %s", family.Setting, verb, chosen, effect), nil
	},
}
