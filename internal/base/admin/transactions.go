package admin

// Transactions describes the work across tablets in the last seconds.
type Transactions struct {
	// CommandsPerSecond counts commands, transactions and scripts, and BatchesPerSecond the commits that they share.
	CommandsPerSecond float64 `json:"commands_per_second"`
	BatchesPerSecond  float64 `json:"batches_per_second"`
	// RetriesPerSecond counts the batches that were repeated, because their data had changed or a tablet was silent.
	RetriesPerSecond float64 `json:"retries_per_second"`
	// IndependentPerSecond counts the calls of scripts among the commands that `quord set pipelines independent` would leave to their
	// tablets. It is 0 unless pipelines are ordered or parallel, and the format has that setting.
	IndependentPerSecond float64 `json:"independent_per_second"`
	// ParallelPerSecond counts the commands that `quord set pipelines parallel` would leave to their tablets. It is 0 unless pipelines
	// are ordered or independent.
	ParallelPerSecond float64 `json:"parallel_per_second"`
	// UnorderedPerSecond counts the commands on one tablet that are at the coordinator only for the order of their pipeline. It is 0
	// if pipelines are unordered, or the format lacks `quord set pipelines unordered`.
	UnorderedPerSecond float64 `json:"unordered_per_second"`
	// OldestLockMillis is the age of the oldest locks, or 0 if no key is locked.
	OldestLockMillis int64 `json:"oldest_lock_ms"`
	// BusiestPrefixes holds the first few prefixes, the busiest one first.
	BusiestPrefixes []Prefix `json:"busiest_prefixes"`
}

// Prefix counts the commands across tablets whose first key has a prefix. It ends with the first colon, or else is the whole key.
type Prefix struct {
	Prefix            string  `json:"prefix"`
	CommandsPerSecond float64 `json:"commands_per_second"`
}
