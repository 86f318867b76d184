package ring

import "time"

// SetRoundTrip adapts the times of the Config to the longest round trip between two nodes. Not only the timeouts grow. A token answers
// Busy during its own step, so the steps must be much shorter than the pauses between them.
func (r *Ring) SetRoundTrip(longest time.Duration) {
	longest = longest.Truncate(10 * time.Millisecond) // the tokens keep their rhythm while it merely jitters
	more, c := longest-r.roundTrip, &r.cfg
	r.roundTrip = longest
	c.StabilizeEvery += 4 * more
	c.Backoff += 2 * more
	c.QueryTimeout += 2 * more
	c.HopTimeout += 2 * more
	c.DeadFor += 4 * more
	c.Settle += time.Duration(4+2*(c.Attempts+1)) * more
	c.LookupTimeout += 32 * more // a young ring has no fingers
}
