package standalone

import (
	"errors"
	"os"
	"testing"
)

// A node that was moved and left a link behind still needs its room.
func TestTheSizeOfALinkedNode(t *testing.T) {
	const size = 1 << 16
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir("moved", 0o700), os.WriteFile("moved/file", make([]byte, size), 0o600), os.Symlink("moved", nodeDir)); err != nil {
		t.Fatal(err)
	}
	if got := sizeOfTree(nodeDir); got < size {
		t.Errorf("got %d bytes, want at least %d", got, size)
	}
}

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
