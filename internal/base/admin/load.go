package admin

// Load is what some connections have asked of the cluster in the last 10 to 20 seconds.
type Load struct {
	CommandsPerSecond int64 `json:"commands_per_second"`
	// BytesPerSecond has both directions.
	BytesPerSecond int64 `json:"bytes_per_second"`
	// WorkMicrosPerSecond estimates the processor time of the commands that took more than a quarter of a millisecond.
	WorkMicrosPerSecond int64 `json:"work_us_per_second"`
}

// Add adds another load.
func (l *Load) Add(other Load) {
	l.CommandsPerSecond += other.CommandsPerSecond
	l.BytesPerSecond += other.BytesPerSecond
	l.WorkMicrosPerSecond += other.WorkMicrosPerSecond
}

// Cost returns the number by which loads rank. A command counts like a microsecond of work, and like 1,000 bytes.
func (l Load) Cost() int64 {
	return 1000*(l.CommandsPerSecond+l.WorkMicrosPerSecond) + l.BytesPerSecond
}

// Load returns the load of the commands on the key.
func (k HotKey) Load() Load {
	return Load{k.ReadsPerSecond + k.WritesPerSecond, k.BytesPerSecond, k.WorkMicrosPerSecond}
}
