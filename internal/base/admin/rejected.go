package admin

// RejectedHints answers QUORD.HINTS LIST with a page of one tablet. It is empty after the last hint of the last tablet.
type RejectedHints struct {
	Hints []RejectedHint `json:"hints"`
}

// RejectedHint is a write to an always-writable keyspace that a node has acknowledged, and its tablet could not apply.
type RejectedHint struct {
	// Tablet and Serial are its position, for QUORD.HINTS LIST and DROP.
	Tablet int64 `json:"tablet"`
	Serial int64 `json:"serial"`
	DB     int   `json:"db"`
	// Command holds the name and the arguments. If one of them is not valid UTF-8, Base64 is set, and all are encoded.
	Command []string `json:"command"`
	Base64  bool     `json:"base64"`
	Reason  string   `json:"reason"`
	// Origin is the id of the node that took the write. TakenAt and RejectedAt are tablet times, in milliseconds since 1970.
	Origin     string `json:"origin"`
	TakenAt    int64  `json:"taken_at_ms"`
	RejectedAt int64  `json:"rejected_at_ms"`
}
