package node

import (
	"strconv"

	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/serving/hot"
)

// rankedKeys is the number of hot keys with metrics of their own.
const rankedKeys = 3

// hotMetrics emits the metrics of hot keys. They have a key's rank and not its name, because the page is open to all.
func hotMetrics(e httpd.Emitter, m *hot.Metrics) {
	e.Gauge("quord_hot_keys", "Keys that this node's clients use often. `quord status` names the first ones.", float64(m.Hot))
	for i := range rankedKeys {
		var reads, writes int64
		if i < len(m.Hottest) {
			reads, writes = m.Hottest[i].ReadsPerSecond, m.Hottest[i].WritesPerSecond
		}
		rank := strconv.Itoa(i + 1)
		e.Gauge("quord_hot_key_reads_per_second", "Reads of this node's clients of their hottest keys, by rank.", float64(reads), "rank", rank)
		e.Gauge("quord_hot_key_writes_per_second", "Writes of this node's clients to their hottest keys, by rank.", float64(writes), "rank", rank)
	}
	e.Gauge("quord_hot_copies", "Copies of hot values of which this node has no replica.", float64(m.Copies))
	e.Gauge("quord_hot_copies_bytes", "Memory of these copies.", float64(m.Bytes))
	e.Gauge("quord_hot_copies_limit_bytes", "Limit of quord_hot_copies_bytes.", float64(m.MaxBytes))
	e.Counter("quord_hot_fetches_total", "Requests for a copy that this node has sent to leaders.", float64(m.Fetches))
	keysRead(e, "copy", m.Found+m.Missed)
}

// keysRead emits the number of keys that reads have looked up in a source.
func keysRead(e httpd.Emitter, source string, n uint64) {
	e.Counter("quord_keys_read_total", "Keys that this node has read for the clients of any node, in its replicas or in copies of hot values.",
		float64(n), "in", source)
}
