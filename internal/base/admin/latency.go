package admin

// Latency describes the reads and writes of the last five minutes, from their arrival at a node until their replies were ready. A pipeline
// counts once, and as a write if it has one. A wait for data does not count.
type Latency struct {
	// ObjectiveMillis is the parameter latency-objective, the wanted bound of p99.9; 0 means none.
	ObjectiveMillis int64       `json:"objective_ms"`
	Reads           Percentiles `json:"reads"`
	Writes          Percentiles `json:"writes"`
	// Nodes is the number of nodes whose clients are included.
	Nodes int `json:"nodes"`
}

// Percentiles describes the times of some requests. Each is rounded up by at most an eighth, or to 8 microseconds.
type Percentiles struct {
	Requests   int64 `json:"requests"`
	P50Micros  int64 `json:"p50_us"`
	P99Micros  int64 `json:"p99_us"`
	P999Micros int64 `json:"p999_us"`
	// Late counts the requests that took longer than the objective. Missed is set while that lasts.
	Late   int64 `json:"late"`
	Missed bool  `json:"missed"`
}
