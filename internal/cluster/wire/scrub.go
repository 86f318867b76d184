package wire

// Scrub is the part of a NodeStatus about the node's scrub.
type Scrub struct {
	// Round is 0 if the node does not tell. Seconds is the time since that round has begun.
	Round, Seconds uint64
}

// The values of Scrub.Round.
const FirstRound, LaterRound = 1, 2
