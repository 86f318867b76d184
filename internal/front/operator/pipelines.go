package operator

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// pipelineOrders has the values of `quord set pipelines`, each with the rule that it needs and a sentence about its effect.
var pipelineOrders = map[string]struct {
	needs  *format.Rule
	effect string
}{
	registry.Ordered:     {format.TabletSettings, "every write takes effect after all earlier commands of its pipeline"},
	registry.Independent: {format.IndependentCalls, "like ordered, but consecutive calls of one script that keeps to its KEYS run side by side"},
	registry.Parallel:    {format.TabletSettings, "plain stores, and consecutive commands with the same name, may overtake the commands on other tablets"},
	registry.Unordered:   {format.UnorderedPipelines, "the writes of a pipeline keep their order only within a slot, as in Redis Cluster"},
}

var pipelines = clusterSetting{
	name: "pipelines", allowed: "ordered, independent, parallel or unordered", change: call.setPipelines,
	valid: func(value []byte) bool { return pipelineOrders[strings.ToLower(string(value))].needs != nil },
}

func (c call) setPipelines(ctx context.Context, value []byte, dryRun bool) (string, error) {
	chosen := strings.ToLower(string(value))
	order := pipelineOrders[chosen]
	ring, err := c.cfg.Node.Ring(ctx)
	if err != nil {
		return "", err
	}
	if err := format.Number(ring.Upgrade.Format).Require(order.needs, "pipelines "+chosen); err != nil {
		return "", err
	}
	if dryRun {
		return fmt.Sprintf("pipelines would be %s: %s", chosen, order.effect), nil
	}
	// Between the two changes, pipelines have their old order, the new one, or the default.
	if err := c.cfg.Node.SetParameters(ctx, map[string]string{registry.PipelinesParameter: chosen}); err != nil {
		return "", err
	}
	err = c.cfg.Node.ChangeSettings(ctx, Settings{
		OrderedPipelines: new(chosen == registry.Ordered), IndependentPipelines: chosen == registry.Independent, UnorderedPipelines: chosen == registry.Unordered,
	})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("pipelines is %s: %s", chosen, order.effect), nil
}
