package admin

// HotKey is a key that clients use often. Its rates are estimates for the last five to ten seconds.
type HotKey struct {
	Key             string `json:"key"`
	Database        int    `json:"database"`
	ReadsPerSecond  int64  `json:"reads_per_second"`
	WritesPerSecond int64  `json:"writes_per_second"`
	// Copies is the number of nodes without a replica that keep a copy of the value.
	Copies int `json:"copies"`
}
