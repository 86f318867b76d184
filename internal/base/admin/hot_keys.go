package admin

// HotKey is a key that clients use often, or at a high cost. Its rates are estimates for the last five to ten seconds.
type HotKey struct {
	Key             string `json:"key"`
	Database        int    `json:"database"`
	ReadsPerSecond  int64  `json:"reads_per_second"`
	WritesPerSecond int64  `json:"writes_per_second"`
	// Copies is the number of nodes without a replica that keep a copy of the value.
	Copies int `json:"copies"`
	// BytesPerSecond and WorkMicrosPerSecond are as in Load. They are 0 unless they are large.
	BytesPerSecond      int64 `json:"bytes_per_second"`
	WorkMicrosPerSecond int64 `json:"work_us_per_second"`
}
