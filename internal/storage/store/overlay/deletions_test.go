package overlay

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/residence"
)

// oneKey is an overlay above a disk, for the life of one resident key.
type oneKey struct {
	*Overlay
	write   func(ops ...kv.Op)
	number  uint64
	disk    model
	capture Capture
}

const theKey = "h00hashkey"

// live takes the steps of a story, and returns the key after them. The steps "capture" and "release" begin and end a checkpoint. Any other
// is a Write, whose changes are joined by "+": "new" and "set" write a short value, "newlong" a long one, and "del" deletes the key.
func live(story string) *oneKey {
	k := &oneKey{disk: model{}}
	k.Overlay, k.write = newOverlay(func(byte) residence.Kind { return residence.Kept })
	for step := range strings.FieldsSeq(story) {
		k.take(step)
	}
	return k
}

func (k *oneKey) take(step string) {
	switch step {
	case "capture":
		k.capture = k.Capture(k.number)
	case "release":
		floor := k.residents.Floor()
		k.disk = k.disk.with(k.capture.Changes())
		k.Release(&k.capture)
		k.residents.Shed(floor)
	default:
		var ops []kv.Op
		for change := range strings.SplitSeq(step, "+") {
			ops = append(ops, map[string]kv.Op{
				"new":     {Kind: kv.Set, Key: []byte(theKey), Value: []byte("new"), New: true},
				"set":     setOp(theKey, "set"),
				"newlong": {Kind: kv.Set, Key: []byte(theKey), Value: make([]byte, 10_000), New: true},
				"del":     {Kind: kv.Delete, Key: []byte(theKey)},
			}[change])
		}
		k.number++
		k.write(ops...)
	}
}

// A key leaves no deletion only if nothing beneath the residents has it, or will have it. Otherwise its old value returns.
func TestADeletedResidentNeverReturns(t *testing.T) {
	for _, story := range []string{
		"new capture release del",
		"new capture release set del",
		"new capture del release",
		"new capture set del release",
		"new capture release capture del release",
		"new capture set release capture del release",
		"new capture release del new del",
		"new capture release del+new+del",
		"new capture release del capture new del",
		"new capture release del newlong del",
		"new capture release del capture newlong del",
		"new capture release set+del",
		"newlong capture del release",
		"new+del",
		"newlong+del",
		"new set+del",
	} {
		k := live(story)
		if value, _, ok := k.Get([]byte(theKey), nil); value != nil || !ok && k.disk[theKey] != "" {
			t.Errorf("%s: the deleted key has returned", story)
		}
	}
}

// Keys that come and go between two checkpoints cost neither memory nor a deletion on disk, and other deletions cost no memory afterwards.
func TestAShortLivedKeyLeavesNothing(t *testing.T) {
	for _, story := range []string{"new del", "new set del", "new+del", "newlong+del", "newlong del", "new newlong del", "new capture release del capture release"} {
		if k := live(story); k.Bytes() != 0 || k.residents.Len() != 0 {
			t.Errorf("%s: the key leaves %d bytes of changes and %d residents", story, k.Bytes(), k.residents.Len())
		}
	}
}

// A read of an earlier version must not take a key for absent that has vanished since.
func TestAVanishedKeyMakesEarlierVersionsStale(t *testing.T) {
	k := live("new del")
	if _, _, err := k.GetAt(1, []byte(theKey)); !errors.Is(err, kv.ErrStaleVersion) {
		t.Errorf("a read before the deletion has the error %v", err)
	}
	if value, _, err := k.GetAt(2, []byte(theKey)); value != nil || err != nil {
		t.Errorf("a read after the deletion has %q, %v", value, err)
	}
}

// A snapshot keeps a key whose room is erased, and then taken by the next one.
func TestAViewOutlivesTheRoomOfItsKey(t *testing.T) {
	for _, step := range []string{"del", "newlong"} {
		k := live("new")
		v := k.View(nil, nil, k.number)
		k.take(step)
		k.write(setOp(theKey[:len(theKey)-1]+"z", "abc"))
		if value, _ := v.Get([]byte(theKey)); string(value) != "new" {
			t.Errorf("%s: the view has lost its value, and has %q", step, value)
		}
		v.Close()
	}
}
