package admin

// Upgrade describes the versions of the nodes and the format of the cluster.
type Upgrade struct {
	// Format is the format in use. NewestFormat is the newest one that all members know.
	Format       int `json:"format"`
	NewestFormat int `json:"newest_format"`
	// TabletsBehind counts the tablets that have a leader and an older format than the cluster.
	TabletsBehind int `json:"tablets_behind_format"`
	// NextStep says what is left of an upgrade; it is empty if nothing is.
	NextStep string        `json:"next_step"`
	Nodes    []NodeVersion `json:"nodes"`
	// Raise is nil unless the format is going to rise by itself, to NewestFormat.
	Raise *Raise `json:"raise,omitempty"`
}

// Raise describes a coming raise of the format.
type Raise struct {
	// KnownMillis is how long the cluster has run since all members know the format. LeftMillis is the rest of `raise-after`.
	KnownMillis int64 `json:"known_ms"`
	LeftMillis  int64 `json:"left_ms"`
	// Archiver is the address of an archiver that lacks the format, or "". The raise waits while it reports.
	Archiver string `json:"archiver,omitempty"`
}

// NodeVersion is the version of a member.
type NodeVersion struct {
	ID   string `json:"id"`
	Addr string `json:"addr"`
	// Version is empty if it is not known, because the node is unreachable.
	Version string `json:"version"`
	// Format is the newest format that the node knew at its latest start.
	Format int `json:"format"`
}
