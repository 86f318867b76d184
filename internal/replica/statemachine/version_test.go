package statemachine

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"pgregory.net/rapid"
)

// A client that has read a key after WATCH must not execute its transaction if the key has changed since, whatever happened to
// it: written, expired, deleted alone or with all others, or created and deleted again.
func TestVersionsChangeWithTheirKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newPart(t)
		now, number := int64(someTime), uint64(0)
		key := rapid.SampledFrom([]string{"a", "b", "{a}c"})
		changes := map[string]int{} // number of changes of each key
		seen := map[string]map[uint64]int{"a": {}, "b": {}, "{a}c": {}}
		write := func(words ...string) []byte {
			number++
			cmd := make([][]byte, len(words))
			for i, w := range words {
				cmd[i] = []byte(w)
			}
			e := Entry{Kind: Write, ID: RequestID{Number: number}, Time: now, Commands: []request.Command{request.NewCommand(cmd...)}}
			return p.apply(e).Replies[0]
		}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			k := key.Draw(t, "key")
			switch rapid.IntRange(0, 5).Draw(t, "step") {
			case 0:
				write("SET", k, "v")
				changes[k]++
			case 1:
				write("SET", k, "v", "PX", "10")
				changes[k]++
				now += 20
				changes[k]++
			case 2:
				write("SET", k, "v")
				write("DEL", k)
				changes[k]++
			case 3:
				write("SET", k, "v")
				write(rapid.SampledFrom([]string{"_clear", "_clearall"}).Draw(t, "name"))
				for k := range seen {
					changes[k]++
				}
			case 4:
				write("SET", k, "v")
				write("RENAME", k, "x")
				changes[k]++
			}
			p.flush()
			r := ReadContext{State: p.store, Time: now, Sizes: &p.state.Sizes, Removed: p.state.Removed, Swaps: p.state.Swaps}
			replies, expired := p.machine.Read(&r, []request.Command{words("_versions", k)}, nil)
			if len(expired) > 0 { // the leader deletes the keys before it replies
				p.apply(Entry{Kind: Expiry, Time: now, Commands: expired})
				p.flush()
				replies, _ = p.machine.Read(&r, []request.Command{words("_versions", k)}, nil)
			}
			version, _, err := resp.IntAt(replies[0][len("*1\r\n"):])
			if err != nil {
				t.Fatal(err)
			}
			if at, ok := seen[k][uint64(version)]; ok && at != changes[k] {
				t.Fatalf("%s has version %d after %d changes and after %d", k, version, at, changes[k])
			}
			seen[k][uint64(version)] = changes[k]
			if got := string(write("_versions", k)); got != fmt.Sprintf("*1\r\n:%d\r\n", version) {
				t.Fatalf("%s has version %d for a read and %s for a write", k, version, got)
			}
		}
	})
}

// The deletion of another key in the same slot, as in a database whose keys are kept together, seldom changes the version of a key that
// does not exist. Otherwise transactions would fail again and again.
func TestDeletionsSeldomChangeOtherVersions(t *testing.T) {
	p := newPart(t)
	number, changes, before := uint64(0), 0, ""
	write := func(c request.Command) string {
		number++
		return string(p.apply(Entry{Kind: Write, ID: RequestID{Number: number}, Time: someTime, Commands: []request.Command{c}}).Replies[0])
	}
	for i := range 256 {
		write(words("SET", fmt.Sprintf("{a}%d", i), "v"))
		write(words("DEL", fmt.Sprintf("{a}%d", i)))
		if now := write(words("_versions", "a")); now != before {
			before = now
			changes++
		}
	}
	if changes > 5 {
		t.Errorf("256 deletions of other keys have changed the version %d times", changes)
	}
}
