package admin

// MissingNode is a member whose part a report lacks. Why is one of the reasons below.
type MissingNode struct {
	ID   string `json:"id"`
	Addr string `json:"addr"`
	Why  string `json:"why"`
}

// The reasons for which a node is missing. Each continues a sentence about the node.
const (
	Down     = "is down"
	Silent   = "does not answer"
	Starting = "is starting"
	Older    = "runs an older version"
)

// Slowlog answers QUORD.SLOWLOG.
type Slowlog struct {
	Commands []SlowCommand `json:"commands"`
	// Culprits is like Commands, but leaves out those that have only waited.
	Culprits []SlowCommand `json:"culprits"`
	// Total counts the entries in the slow logs of the nodes that have answered.
	Total   int           `json:"total"`
	Missing []MissingNode `json:"missing_nodes"`
}

// SlowCommand is an entry in the slow log of a node.
type SlowCommand struct {
	Node       string `json:"node"`
	TimeMillis int64  `json:"time_ms"` // since 1970
	Micros     int64  `json:"took_us"`
	// WorkMicros estimates the part of Micros in which the command was evaluated. It is 0 below a quarter of a millisecond.
	WorkMicros int64 `json:"work_us"`
	// Args are shortened as in SLOWLOG. If Hidden is set, the user may not read them, and only the command's name is left.
	Args   []string `json:"args"`
	Hidden bool     `json:"hidden"`
	// Pipelined counts the further commands of the pipeline, whose time and work are included. Args are those with the most work.
	Pipelined int    `json:"pipelined"`
	User      string `json:"user"`
	Addr      string `json:"addr"`
	Name      string `json:"name"` // of CLIENT SETNAME
}

// Clients answers QUORD.CLIENTS.
type Clients struct {
	// Total counts the connections of the nodes that have answered.
	Total int `json:"total"`
	// Groups begins with the group that has the most connections, and Connections with the one that has sent the most commands.
	Groups      []ClientGroup `json:"groups"`
	Connections []Connection  `json:"connections"`
	// Costliest has the groups that have a load, and CostliestConnections the connections. Both begin with the highest Load.Cost.
	// The load of a group includes its closed connections.
	Costliest            []ClientGroup `json:"costliest"`
	CostliestConnections []Connection  `json:"costliest_connections"`
	// Users begins with the user that has the most work.
	Users   []UserLoad    `json:"users"`
	Missing []MissingNode `json:"missing_nodes"`
}

// ClientGroup sums up the connections with the same host, user, name and library.
type ClientGroup struct {
	Host        string `json:"host"`
	User        string `json:"user"`
	Name        string `json:"name"`
	Library     string `json:"library"`
	Connections int    `json:"connections"`
	Blocked     int    `json:"blocked"`
	Commands    int64  `json:"commands"`
	Load        Load   `json:"load"`
}

// Connection is a part of a line of CLIENT LIST.
type Connection struct {
	Node        string `json:"node"`
	ID          int64  `json:"id"`
	Addr        string `json:"addr"`
	User        string `json:"user"`
	Name        string `json:"name"`
	Library     string `json:"library"`
	Database    int    `json:"database"`
	AgeSec      int64  `json:"age_s"`
	IdleSec     int64  `json:"idle_s"`
	Blocked     bool   `json:"blocked"`
	LastCommand string `json:"last_command"`
	Commands    int64  `json:"commands"`
	BytesIn     int64  `json:"bytes_in"`
	BytesOut    int64  `json:"bytes_out"`
	Load        Load   `json:"load"`
}

// Usage answers QUORD.USAGE. It counts only the keys that the user may read.
type Usage struct {
	// Databases has the root of a tree for each database with such keys.
	Databases []PrefixUsage `json:"databases"`
	// Share is the part of the selected keys that was measured, in the database with the least part. Below 1, the numbers of keys and
	// bytes may be estimates.
	Share float64 `json:"share"`
	// MostKeys is set if the node's memory has limited the sample to so many keys.
	MostKeys       int             `json:"most_keys,omitempty"`
	MissingTablets []MissingTablet `json:"missing_tablets"`
	// Missing names the members that are not up. Other replicas answer for them, unless tablets are missing too.
	Missing []MissingNode `json:"missing_nodes"`
}

// PrefixUsage is the size of the keys with a prefix, in one replica.
type PrefixUsage struct {
	Database int    `json:"database"`
	Prefix   string `json:"prefix"`
	// IsKey is set if Prefix is the name of one key, or its first 128 bytes.
	IsKey bool  `json:"is_key"`
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"`
	// Measured counts the keys from which Keys and Bytes follow.
	Measured int64 `json:"measured"`
	// Children are the largest longer prefixes, the largest one first. They need not cover all keys.
	Children []PrefixUsage `json:"children"`
}

// MissingTablet is a tablet whose keys a report lacks, at least in part.
type MissingTablet struct {
	Tablet int    `json:"tablet"`
	Why    string `json:"why"`
}
