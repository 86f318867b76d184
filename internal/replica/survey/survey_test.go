package survey

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/tablet"
)

func node(name byte) ident.NodeID { return ident.NodeID{name} }

func nodes(names string) (ids []ident.NodeID) {
	for i := range len(names) {
		ids = append(ids, node(names[i]))
	}
	return ids
}

func name(id ident.NodeID) string { return string(id[:1]) }

// replicas returns one voter per letter; a capital letter makes it up to date.
func replicas(names string) (out []Replica) {
	for _, c := range []byte(strings.ToUpper(names)) {
		out = append(out, Replica{Node: node(c), Role: tablet.Voter, UpToDate: strings.IndexByte(names, c) >= 0})
	}
	return out
}

// system is the number of the system group.
const system = 1<<32 - 1

func led(number uint32, names string) Tablet {
	return Tablet{Number: number, Leads: true, Term: 3, Epoch: 2, Replicas: replicas(names)}
}

func orphan(number uint32, names string) Tablet {
	return Tablet{Number: number, Term: 3, Epoch: 2, Replicas: replicas(strings.ToLower(names))}
}

// Commands that remove a node for good rely on these answers. A wrong one costs the last copies of a tablet.
func TestWithout(t *testing.T) {
	joint := led(0, "ABCd")
	joint.Joint = true
	joint.Replicas[0].Role, joint.Replicas[3].Role = tablet.Outgoing, tablet.Incoming
	parting := led(0, "ABCD")
	parting.Replicas[3].Role = tablet.Former
	learner := led(0, "Abcd")
	learner.Replicas[3].Role = tablet.Learner
	recorder := func(names string) Tablet { return led(system, names) }
	for _, c := range []struct {
		name     string
		without  byte
		members  string
		answered string
		reports  []Tablet
		want     Loss
	}{
		{"a dead node that is not needed", 'D', "ABCD", "ABC", []Tablet{led(0, "ABd"), recorder("ABC")}, Loss{Tablets: 1}},
		{
			"one of two that are left", 'B', "ABD", "AB",
			[]Tablet{led(0, "ABd"), recorder("ABd")},
			Loss{Tablets: 1, LosingMajority: 1, System: Effect{LosesMajority: true}, Absent: []Help{{node('D'), 2}}},
		},
		{
			"a dead node whose tablet has no leader", 'D', "ABCDE", "ABC",
			[]Tablet{orphan(0, "ADE"), recorder("ABC")},
			Loss{Tablets: 1, Leaderless: 1, Absent: []Help{{node('D'), 1}, {node('E'), 1}}},
		},
		{
			"the second of them, the first was removed", 'E', "ABCE", "ABC",
			[]Tablet{orphan(0, "ADE"), recorder("ABC")},
			Loss{Tablets: 1, Leaderless: 1, Unrecoverable: 1, Absent: []Help{{node('E'), 1}}},
		},
		{
			"all replicas out of reach", 'D', "ABCDEF", "ABC",
			[]Tablet{recorder("ABC")},
			Loss{Tablets: 1, Leaderless: 1, Absent: []Help{{node('D'), 1}, {node('E'), 1}, {node('F'), 1}}},
		},
		{
			"a replica that has yet to catch up", 'A', "ABCD", "ABC",
			[]Tablet{led(0, "ABcd"), recorder("BCD")},
			Loss{Tablets: 1, LosingMajority: 1, Absent: []Help{{node('D'), 1}}, Behind: []Help{{node('C'), 1}}},
		},
		{
			"a majority of the new half only", 'B', "ABCD", "ABC",
			[]Tablet{joint, recorder("ACD")},
			Loss{Tablets: 1, LosingMajority: 1, Absent: []Help{{node('D'), 1}}},
		},
		{"removed replicas may still be needed", 'A', "ABCD", "ABCD", []Tablet{parting, recorder("BCD")}, Loss{Tablets: 1, LosingMajority: 1}},
		{"a learner is nobody's majority", 'D', "ABCD", "ABCD", []Tablet{learner, recorder("ABC")}, Loss{Tablets: 1}},
		{
			"the other replicas were removed", 'A', "A", "A",
			[]Tablet{orphan(0, "ABC"), recorder("A")},
			Loss{Tablets: 1, Leaderless: 1, Unrecoverable: 1, Lost: true, System: Effect{LosesMajority: true, Unrecoverable: true}},
		},
		{
			"the only replica", 'A', "AB", "AB",
			[]Tablet{led(0, "A"), recorder("AB")},
			Loss{Tablets: 1, LosingMajority: 1, Unrecoverable: 1, System: Effect{LosesMajority: true, Unrecoverable: true}},
		},
	} {
		p := New(slot.Uniform(1), system)
		for i, id := range nodes(c.answered) {
			if i == 0 {
				p.Add(id, c.reports)
			} else {
				p.Add(id, nil)
			}
		}
		if got := p.Without(node(c.without), nodes(c.members)); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

// The report of a deposed leader, or of a replica that was offline, must not hide that of the present leader.
func TestTheNewestLeaderCounts(t *testing.T) {
	old, present, away := led(0, "ABC"), led(0, "BCD"), orphan(0, "ABC")
	present.Term, away.Epoch = 4, 9
	for _, order := range [][]Tablet{{old, present, away}, {away, present, old}, {present, away, old}} {
		p := New(slot.Uniform(1), system)
		for i, r := range order {
			p.Add(node('A'+byte(i)), []Tablet{r})
		}
		if got := p.Tablet(0); !reflect.DeepEqual(*got, present) {
			t.Errorf("%+v counts", got)
		}
	}
	p := New(slot.Uniform(1), system)
	p.Add(node('A'), []Tablet{led(7, "A")}) // of another cluster, or corrupt
}

// A node that has not heard of a split must not count the new tablet as safe because it does not know it.
func TestTheReportsShowNewTablets(t *testing.T) {
	lower := led(0, "ABC")
	lower.End = slot.Count / 4 // two splits; the upper half of the first one has no leader
	quarter := led(slot.Count/4, "ABC")
	p := New(slot.Uniform(1), system)
	p.Add(node('A'), []Tablet{lower, quarter, led(system, "ABC")})
	if got := p.Without(node('D'), nodes("ABCD")); got.Tablets != 3 || got.Leaderless != 1 {
		t.Errorf("%+v, want three tablets, one without a leader", got)
	}
}

// Operators act upon these sentences.
func TestWords(t *testing.T) {
	for _, c := range []struct {
		loss      Loss
		why, cost string
	}{
		{Loss{Tablets: 8}, "", "nothing is lost for good"},
		{
			Loss{Tablets: 8, Leaderless: 3, Absent: []Help{{node('D'), 3}, {node('E'), 1}}},
			"3 of 8 tablets have no leader; these nodes are away, and their return would help: D, E", "nothing is lost for good",
		},
		{
			Loss{Tablets: 8, Leaderless: 1, LosingMajority: 2, Unrecoverable: 1, System: Effect{true, true, true}},
			"1 of 8 tablets has no leader, and the system group, which records the members, has no leader, and " +
				"2 of 8 tablets would lose their majority of up-to-date replicas with this node, and ",
			"1 of 8 tablets loses its last majority for good",
		},
		{Loss{Tablets: 8, LosingMajority: 1}, "try again in a few seconds", ""},
		{Loss{Tablets: 8, LosingMajority: 1, Behind: []Help{{node('C'), 1}}}, "have yet to catch up: C", ""},
		{Loss{Tablets: 8, Unrecoverable: 1}, "too few replicas", ""},
		{Loss{Tablets: 8, LosingMajority: 1, Unrecoverable: 1}, "with this node; too few other nodes have replicas", ""},
		{Loss{Tablets: 8, Leaderless: 1, Unrecoverable: 1, Lost: true}, "no leader; a majority of their replicas is gone for good", ""},
	} {
		if got := c.loss.Why(name); !strings.Contains(got, c.why) || c.why == "" && got != "" {
			t.Errorf("%+v: %q, want %q", c.loss, got, c.why)
		}
		if got := c.loss.Cost(); !strings.Contains(got, c.cost) {
			t.Errorf("%+v costs %q, want %q", c.loss, got, c.cost)
		}
	}
	many := Loss{Tablets: 8, Leaderless: 3}
	for _, n := range nodes("ABCDEFGH") {
		many.Absent = append(many.Absent, Help{n, 1})
	}
	if got := many.Why(name); !strings.HasSuffix(got, "A, B, C, D, E, and 3 more") {
		t.Errorf("many nodes: %q", got)
	}
}

func TestReportSurvivesTheWire(t *testing.T) {
	report := []Tablet{led(0, "ABc"), orphan(1, "ACD"), led(system, "D")}
	report[1].Joint, report[1].End = true, 2
	report[0].Load = Load{Keys: 1 << 40, Bytes: 1 << 50, Reads: 300, Writes: 200, Processor: 90, Split: Counting, Counted: 1 << 39}
	got, err := Decode(Append(nil, report))
	if err != nil || !reflect.DeepEqual(got, report) {
		t.Errorf("%+v, %v, want %+v", got, err, report)
	}
}

// A report from another node must not crash this one.
func FuzzDecode(f *testing.F) {
	f.Add(Append(nil, nil))
	f.Add(Append(nil, []Tablet{led(0, "ABc"), orphan(9, "ACD")}))
	f.Add([]byte{1, 2, 3})
	f.Fuzz(func(t *testing.T, b []byte) {
		report, err := Decode(b)
		if err != nil {
			return
		}
		again, err := Decode(Append(nil, report))
		if err != nil || !reflect.DeepEqual(again, report) {
			t.Errorf("%+v becomes %+v, %v", report, again, err)
		}
		p := New(slot.Uniform(16), system)
		p.Add(node('A'), report)
		_ = p.Without(node('A'), nodes("ABC"))
	})
}
