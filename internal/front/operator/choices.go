package operator

import (
	"context"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
)

// choice is a setting of format 2 with two values.
type choice struct {
	name string
	// usual and other are the default and the other value, each with a sentence about its effect.
	usual, other [2]string
	// field returns the field that is true for the other value.
	field func(*Settings) **bool
}

var (
	multiKey = choice{
		name:  "multi-key",
		usual: [2]string{"atomic", "MSET, DEL, UNLINK, MGET, EXISTS and TOUCH are atomic over all tablets"},
		other: [2]string{"split", "MSET, DEL, UNLINK, MGET, EXISTS and TOUCH are atomic only within each tablet, and need no coordinator"},
		field: func(s *Settings) **bool { return &s.SplitMultiKey },
	}
	splitting = choice{
		name:  "split",
		usual: [2]string{"auto", "tablets are split as the cluster grows"},
		other: [2]string{"never", "only `quord split` splits a tablet"},
		field: func(s *Settings) **bool { return &s.NeverSplit },
	}
)

func (ch choice) setting() clusterSetting {
	return clusterSetting{
		name: ch.name, allowed: ch.usual[0] + " or " + ch.other[0], change: ch.change,
		valid: func(value []byte) bool { return is(value, ch.usual[0]) || is(value, ch.other[0]) },
	}
}

func (ch choice) change(c call, ctx context.Context, value []byte, dryRun bool) (string, error) {
	ring, err := c.cfg.Node.Ring(ctx)
	if err != nil {
		return "", err
	}
	if err := format.Number(ring.Upgrade.Format).Require(format.TabletSettings, ch.name); err != nil {
		return "", err
	}
	var s Settings
	chosen, other := ch.usual, is(value, ch.other[0])
	if other {
		chosen = ch.other
	}
	if dryRun {
		return fmt.Sprintf("%s would be %s: %s", ch.name, chosen[0], chosen[1]), nil
	}
	*ch.field(&s) = &other
	if err := c.cfg.Node.ChangeSettings(ctx, s); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s is %s: %s", ch.name, chosen[0], chosen[1]), nil
}
