package admin

// Scrub describes the node whose scrub has gone longest without finishing a round over all its data.
type Scrub struct {
	Node string `json:"node"`
	// AgeSeconds is the time since its last round has ended. During the first round, it is the time since that has begun.
	AgeSeconds int64 `json:"age_seconds"`
	FirstRound bool  `json:"first_round"`
}
