package membership

import (
	"testing"

	"pgregory.net/rapid"
)

// judged returns an account's verdicts about two processes of one node.
func judged(a account, one, two Process) [2]finding { return [2]finding{a.check(one), a.check(two)} }

// If the wrong one of two processes of a node stops, acknowledged writes are lost.
func TestWhichProcessMustEnd(t *testing.T) {
	first, later := uint64(7<<BootBits|5), uint64(7<<BootBits|9) // clones continue the same count of starts
	next := uint64(8 << BootBits)
	for _, c := range []struct {
		name     string
		one, two Process
		want     [2]finding
	}{
		{"an ordinary restart", Process{first, 50, 100}, Process{next, 100, 120}, [2]finding{outdated, sound}},
		{"an ordinary restart that has written nothing yet", Process{first, 50, 100}, Process{next, 100, 100}, [2]finding{replaced, sound}},
		{"copies of a stopped node that have written nothing", Process{first, 100, 100}, Process{later, 100, 100}, [2]finding{replaced, sound}},
		{"copies of which the one that was started first has written", Process{first, 100, 101}, Process{later, 100, 100}, [2]finding{sound, outdated}},
		{"copies of which the later one has written", Process{first, 100, 100}, Process{later, 100, 101}, [2]finding{outdated, sound}},
		{"copies that have both written: neither has all", Process{first, 100, 300}, Process{later, 100, 200}, [2]finding{outdated, outdated}},
		{"copies that have written alike", Process{first, 100, 200}, Process{later, 100, 200}, [2]finding{outdated, outdated}},
		{"a copy of a running node that goes on", Process{first, 50, 130}, Process{next, 100, 100}, [2]finding{sound, outdated}},
		{"a copy of a running node at which nothing happens", Process{first, 50, 100}, Process{next, 100, 100}, [2]finding{replaced, sound}},
		{"an older directory was restored", Process{next, 90, 200}, Process{first, 60, 60}, [2]finding{sound, outdated}},
		{"a disk has forgotten its last write", Process{first, 50, 100}, Process{next, 99, 99}, [2]finding{sound, outdated}},
	} {
		a, b := accountOf(c.one), accountOf(c.two)
		for _, both := range []account{a.merge(b), b.merge(a)} {
			if got := judged(both, c.one, c.two); got != c.want {
				t.Errorf("%s: %v, want %v (%s)", c.name, got, c.want, both)
			}
		}
	}
	restored := accountOf(Process{first, 50, 100})
	if !restored.regressed(Process{first, 50, 99}) || restored.regressed(Process{first, 50, 100}) {
		t.Error("a process reset to an earlier state is not detected")
	}
}

// All members must reach the same verdict, in any order of the accounts. Otherwise one member would
// accept a process that another one refuses.
func TestAccountsMergeAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var processes []Process
		for i := range rapid.IntRange(1, 5).Draw(t, "processes") {
			begun := rapid.Uint64Range(0, 6).Draw(t, "begun")
			processes = append(processes, Process{Boot: uint64(i + 1), SyncedAtStart: begun})
		}
		var seen []account
		for range rapid.IntRange(1, 12).Draw(t, "reports") {
			p := rapid.SampledFrom(processes).Draw(t, "process")
			p.Synced = p.SyncedAtStart + rapid.Uint64Range(0, 6).Draw(t, "written")
			seen = append(seen, accountOf(p))
		}
		gather := func(order []int) (a account) {
			members := [3]account{}
			for i, at := range order {
				members[i%3] = members[i%3].merge(seen[at])
				if i%4 == 0 {
					members[0] = members[0].merge(members[2])
				}
			}
			return members[1].merge(members[0]).merge(members[2])
		}
		var order []int
		for i := range seen {
			order = append(order, i)
		}
		a, b := gather(order), gather(rapid.Permutation(order).Draw(t, "order"))
		if a != b || a.merge(b) != a {
			t.Fatalf("%s in one order, %s in the other", a, b)
		}
		if decoded, err := decodeAccount(a.append(nil)); err != nil || decoded != a {
			t.Fatalf("%+v decodes as %+v (%v)", a, decoded, err)
		}
	})
}
