package standalone

import "testing"

// A save that reaches the floor of the disk would make the node refuse writes.
func TestASaveStopsBeforeTheFloor(t *testing.T) {
	const total, floor = 160 << 20, 10 << 20
	if checkRoom(floor/4, 0, 2*floor, total) != nil || checkRoom(floor*3/4, 0, 2*floor, total) == nil {
		t.Error("want a refusal only of the bytes that leave less than one and a half floors")
	}
	if checkRoom(floor, 3*floor, 5*floor, total) != nil || checkRoom(floor, 4*floor, 5*floor, total) == nil {
		t.Error("want a refusal only of the bytes that leave no more than the spare ones")
	}
}
