package admin

// LoadedUsers names the users that the loading of a file has changed.
type LoadedUsers struct {
	Stored  []string `json:"stored"`
	Deleted []string `json:"deleted"`
}

// UserLimits bound a user on each node; 0 means no limit.
type UserLimits struct {
	MaxClients             int `json:"max_clients"`
	MaxWorkMicrosPerSecond int `json:"max_work_us_per_second"`
}

// UserLoad is a user with its limits, and with the load of its clients in the last 10 to 20 seconds.
type UserLoad struct {
	Name   string     `json:"name"`
	Limits UserLimits `json:"limits"`

	// The figures are sums over the nodes.
	Connections       int   `json:"connections"`
	CommandsPerSecond int64 `json:"commands_per_second"`
	BytesPerSecond    int64 `json:"bytes_per_second"`
	// WorkMicrosPerSecond includes the commands and the bytes, as Load.Cost counts them.
	WorkMicrosPerSecond int64 `json:"work_us_per_second"`
	// HeldMicrosPerSecond adds up the waits of all connections for the limit of work.
	HeldMicrosPerSecond int64 `json:"held_us_per_second"`
	// Refused counts the commands that this limit has refused since the nodes have started.
	Refused int64 `json:"refused"`
}

// Add adds the figures of another node.
func (u *UserLoad) Add(other UserLoad) {
	u.Connections += other.Connections
	u.CommandsPerSecond += other.CommandsPerSecond
	u.BytesPerSecond += other.BytesPerSecond
	u.WorkMicrosPerSecond += other.WorkMicrosPerSecond
	u.HeldMicrosPerSecond += other.HeldMicrosPerSecond
	u.Refused += other.Refused
}
