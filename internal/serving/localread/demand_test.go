package localread

import "testing"

// Followers get notices of commits from the moment at which a client wants to read them, and cost no further messages once it is gone.
func TestDemandFollowsItsClients(t *testing.T) {
	var d Demand
	there := true
	lasts := func() bool { return there }
	if d.Any(0) {
		t.Error("there is demand without a client")
	}
	d.Note(lasts)
	if !d.Any(0) || !d.Any(recheckEvery) {
		t.Error("there is no demand although a client reads")
	}
	there = false
	if d.Any(2 * recheckEvery) {
		t.Error("the demand outlives its client")
	}
	d.Note(func() bool { d.Note(lasts); return false })
	if !d.Any(3 * recheckEvery) {
		t.Error("a client that came during the search is forgotten")
	}
}
