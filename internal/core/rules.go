package core

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Rules returns how the clients' commands on several tablets are executed. Any goroutine may call it.
func (c *Core) Rules() pipeline.Rules {
	if r := c.rules.Load(); r != nil {
		return *r
	}
	return pipeline.Rules{}
}

func rulesOf(s registry.Settings) *pipeline.Rules {
	return &pipeline.Rules{
		Coordinator: s.Has(format.Transactions), OneLook: s.Has(format.OneLook),
		Divide: s.SplitMultiKey, Ordered: s.OrderedPipelines, Independent: s.IndependentPipelines,
	}
}
