package operator

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
)

// choice is a setting of format 2 with a few values.
type choice struct {
	name string
	// usual and other are the default and the other value, each with a sentence about its effect.
	usual, other [2]string
	// later holds the values that later formats have added.
	later []laterValue
	// field returns the field that is true for the other value.
	field func(*Settings) **bool
}

// laterValue is a value of a choice that needs a rule, and sets a field of its own.
type laterValue struct {
	value [2]string
	needs *format.Rule
	set   func(*Settings)
}

var (
	multiKey = choice{
		name:  "multi-key",
		usual: [2]string{"atomic", "MSET, DEL, UNLINK, MGET, EXISTS and TOUCH are atomic over all tablets"},
		other: [2]string{"split", "MSET, DEL, UNLINK, MGET, EXISTS and TOUCH are atomic only within each tablet, and need no coordinator"},
		field: func(s *Settings) **bool { return &s.SplitMultiKey },
	}
	pipelines = choice{
		name:  "pipelines",
		usual: [2]string{"parallel", "plain stores, and consecutive commands with the same name, may overtake the commands on other tablets"},
		other: [2]string{"ordered", "every write takes effect after all earlier commands of its pipeline"},
		field: func(s *Settings) **bool { return &s.OrderedPipelines },
		later: []laterValue{{
			[2]string{"independent", "like parallel, and consecutive calls of one script that keeps to its KEYS run side by side"},
			format.IndependentCalls, func(s *Settings) { s.IndependentPipelines = true },
		}, {
			[2]string{"unordered", "the writes of a pipeline keep their order only within a slot, as in Redis Cluster"},
			format.UnorderedPipelines, func(s *Settings) { s.UnorderedPipelines = true },
		}},
	}
	splitting = choice{
		name:  "split",
		usual: [2]string{"auto", "tablets are split as the cluster grows"},
		other: [2]string{"never", "only `quord split` splits a tablet"},
		field: func(s *Settings) **bool { return &s.NeverSplit },
	}
)

func (ch choice) setting() clusterSetting {
	names := []string{ch.usual[0], ch.other[0]}
	for _, l := range ch.later {
		names = append(names, l.value[0])
	}
	last := len(names) - 1
	return clusterSetting{
		name: ch.name, allowed: strings.Join(names[:last], ", ") + " or " + names[last], change: ch.change,
		valid: func(value []byte) bool {
			return slices.ContainsFunc(names, func(name string) bool { return is(value, name) })
		},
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
	for _, l := range ch.later {
		if !is(value, l.value[0]) {
			continue
		}
		if err := format.Number(ring.Upgrade.Format).Require(l.needs, ch.name+" "+l.value[0]); err != nil {
			return "", err
		}
		chosen = l.value
		l.set(&s)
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
