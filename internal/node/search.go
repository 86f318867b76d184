package node

import (
	"context"
	"strconv"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/serving/census"
	"github.com/quorddb/quord/internal/serving/indexing"
)

// namedIndexes bounds the indexes with metrics of their own. They are the first ones by name, so that all nodes name the same.
const namedIndexes = 100

// SearchBytes returns the memory of the node's shards, to within a MiB. It waits for nothing.
func (n *Node) SearchBytes() int64 { return n.searchBytes.Load() }

// Shards implements server.Backend.
func (b *backend) Shards() (r indexing.Report) {
	_ = b.node.worker.doUnlessStuck(b.node.ctx, func(c *core.Core) { r = c.Shards() }) // otherwise it is empty
	return r
}

// ListIndexes implements server.Backend.
func (b *backend) ListIndexes(ctx context.Context, s *admin.Search) {
	if b.node.worker.disk.stalled.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, b.node.links.Wait(2*census.Patience, 2))
	defer cancel()
	r, _ := ask(ctx, b.node.worker, func(c *core.Core, done func(census.Result, error)) { // the rest of the status is valid without it
		c.Census().Take(func(r census.Result) { done(r, nil) })
	})
	s.Indexes, s.Missing = r.Indexes, r.Missing
}

func (n *Node) searchMetrics(e httpd.Emitter) {
	var r indexing.Report
	if n.worker.doUnlessStuck(n.ctx, func(c *core.Core) { r = c.Shards() }) == nil {
		shardMetrics(e, r)
	}
}

// shardMetrics emits the metrics of the node's shards.
func shardMetrics(e httpd.Emitter, r indexing.Report) {
	const unfit = "Shards on this node that do not fit into --search-memory, by the role of their replica. Searches fail while a leader has one."
	all := indexing.Sum(r.Indexes)
	e.Gauge("quord_search_memory_bytes", "Memory of the shards on this node. A shard is the part of one index that one replica has.", float64(r.Bytes))
	e.Gauge("quord_search_memory_limit_bytes", "Limit of quord_search_memory_bytes: --search-memory.", float64(r.Limit))
	e.Gauge("quord_search_indexes", "Indexes with shards on this node.", float64(len(r.Indexes)))
	e.Gauge("quord_search_shards_building", "Shards on this node that are being built.", float64(all.Building))
	e.Gauge("quord_search_shards_unfit", unfit, float64(all.UnfitLeaders), "role", "leader")
	e.Gauge("quord_search_shards_unfit", unfit, float64(all.UnfitFollowers), "role", "follower")
	for _, x := range r.Indexes[:min(len(r.Indexes), namedIndexes)] {
		indexMetrics(e, x)
	}
	if len(r.Indexes) > namedIndexes {
		indexMetrics(e, indexing.Sum(r.Indexes[namedIndexes:])) // no index has the empty name
	}
}

func indexMetrics(e httpd.Emitter, x indexing.IndexReport) {
	quoted := strconv.Quote(x.Name) // a label has to be UTF-8
	label := []string{"index", quoted[1 : len(quoted)-1]}
	e.Gauge("quord_index_documents", "Documents of an index in the tablets that this node leads.", float64(x.Documents), label...)
	e.Gauge("quord_index_failures", "Keys that an index could not take, in the tablets that this node leads.", float64(x.Failures), label...)
	e.Gauge("quord_index_memory_bytes", "Memory of an index on this node.", float64(x.Bytes), label...)
	e.Gauge("quord_index_built_ratio", "Progress of the shards of an index on this node that fit into memory; 1 once they are built.", x.Progress(), label...)
	e.Gauge("quord_index_shards_unfit", "Shards of an index on this node that do not fit into --search-memory.", float64(x.Replicas-x.Fitting()), label...)
}
