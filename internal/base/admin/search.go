package admin

// Search describes the indexes of FT.CREATE. A shard is the part of one index that one replica has in memory.
type Search struct {
	// Bytes is the memory of the shards on all connected nodes.
	Bytes int64 `json:"bytes"`
	// Fullest is the node that uses the largest part of its --search-memory.
	Fullest SearchMemory `json:"fullest_node"`
	// Building counts the shards that are being built. BuiltPercent is the progress of all shards that fit into memory.
	Building     int `json:"building_shards"`
	BuiltPercent int `json:"built_percent"`
	// Indexes are in the order of their names. They lack the shards of the Missing nodes, which are connected but have not answered in time.
	Indexes []Index  `json:"indexes"`
	Missing []string `json:"missing_nodes"`
}

// SearchMemory is the memory of the shards on one node, and its --search-memory.
type SearchMemory struct {
	ID         string `json:"id"`
	Bytes      int64  `json:"bytes"`
	LimitBytes int64  `json:"limit_bytes"`
}

// Index describes one index in the whole cluster.
type Index struct {
	Name string `json:"name"`
	// Documents counts the indexed keys, and Failures the keys that could not be indexed. Both may include expired keys.
	Documents int64 `json:"documents"`
	Failures  int64 `json:"failures"`
	// Counted is the percentage of slots that these numbers cover completely. It is below 100 while a tablet has no leader, or the leader's
	// shard is being built or does not fit into memory.
	Counted int `json:"counted_percent"`
	// Bytes is the memory of the shards of all replicas.
	Bytes  int64 `json:"bytes"`
	Shards int   `json:"shards"`
	// Building and BuiltPercent are like those of Search.
	Building     int `json:"building_shards"`
	BuiltPercent int `json:"built_percent"`
	// UnfitLeaders and UnfitFollowers count the shards that do not fit into memory. Searches fail while a leader has one. NeededBytes
	// estimates their size.
	UnfitLeaders   int   `json:"unfit_leaders"`
	UnfitFollowers int   `json:"unfit_followers"`
	NeededBytes    int64 `json:"needed_bytes"`
}
