package admin

// Link describes the connection between two nodes.
type Link struct {
	Nodes [2]string `json:"nodes"`
	Zones [2]string `json:"zones"`
	// RTTus is the shortest one of the latest round trips, in microseconds.
	RTTus int64 `json:"rtt_us"`
	// BytesPerSec is the rate of long messages in the slower direction, or 0 if there were too few.
	BytesPerSec int64 `json:"bytes_per_s"`
}
