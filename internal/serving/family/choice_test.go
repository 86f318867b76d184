package family

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
)

// The operator's word holds against any proposal, and families never leave each other's commands spanning.
func TestChoose(t *testing.T) {
	many := func(n int, prefix string) (list []string) {
		for i := range n {
			list = append(list, prefix+strconv.Itoa(i)+":")
		}
		return list
	}
	for _, c := range []struct {
		name           string
		cluster        Cluster
		reported       map[string]uint64
		want, absorbed []string
	}{
		{name: "the shorter prefix", reported: map[string]uint64{"queue:": 99, "queue": 10}, want: []string{"queue"}},
		{name: "a shorter one that is rare", reported: map[string]uint64{"queue:": 99, "queue": 9}, want: []string{"queue:"}},
		{name: "learned", cluster: Cluster{Learned: []string{"queue"}}, reported: map[string]uint64{"queue": 99, "queue:": 99}},
		{
			name: "a longer one is learned", cluster: Cluster{Learned: []string{"job:", "queue:"}}, reported: map[string]uint64{"queue": 99},
			want: []string{"queue"}, absorbed: []string{"queue:"},
		},
		{
			name: "released", cluster: Cluster{Released: []string{"bull:mail:"}},
			reported: map[string]uint64{"bull:mail:": 99, "bull:": 99, "bull:mail:1:": 99, "bull:sms:": 99}, want: []string{"bull:sms:"},
		},
		{name: "policies", cluster: Cluster{Ruled: []string{"cart", "job:urgent:"}}, reported: map[string]uint64{"cart:": 99, "job:": 99}},
		{name: "invalid", reported: map[string]uint64{"": 99, "ab": 99, "a{b:": 99, "\xff\xff\xff": 99}},
		{
			name: "room for one", cluster: Cluster{Learned: many(slot.MaxFamilies-1, "old:")}, reported: map[string]uint64{"slow:": 20, "fast:": 99},
			want: []string{"fast:"},
		},
	} {
		var report []Proposal
		for prefix, rate := range c.reported {
			report = append(report, Proposal{Prefix: prefix, Rate: rate, All: rate})
		}
		got := prefixes(c.cluster.Choose([][]Proposal{report}))
		if absorbed := c.cluster.Absorbed(got); !slices.Equal(got, c.want) || !slices.Equal(absorbed, c.absorbed) {
			t.Errorf("%s: %q instead of %q, want %q instead of %q", c.name, got, absorbed, c.want, c.absorbed)
		}
	}

	// Prefixes that cannot be learned must not fill a status.
	c := Cluster{Released: many(MaxProposals, "old:")}
	var proposals []Proposal
	for _, p := range slices.Concat(c.Released, many(3*MaxProposals, "new:")) {
		proposals = append(proposals, Proposal{Prefix: p, Rate: 99})
	}
	if report := c.Report(proposals); len(report) != 2*MaxProposals || report[0].Prefix != "new:0:" {
		t.Errorf("the report is %v", report)
	}
}

// A prefix that cannot move must neither keep others from moving, nor have all keys counted again and again.
func TestAttempts(t *testing.T) {
	var a Attempts
	chosen := []Proposal{{Prefix: "bad:", Rate: 99}, {Prefix: "good:", Rate: 50}}
	var bad, learned time.Duration
	count := 0
	for now := time.Hour; now < 25*time.Hour; now += 2 * time.Second {
		switch got := a.Begin(now, chosen); {
		case slices.Contains(got, "bad:"):
			if count++; count == 1 && len(got) != 2 || count > 1 && now < bad+firstPause {
				t.Fatalf("attempt %d at %v has %q", count, now, got)
			}
			bad = now
		case len(got) > 0:
			learned, chosen = now, chosen[:1]
		}
	}
	if learned == 0 || learned > time.Hour+time.Minute || count > 10 || bad < 12*time.Hour {
		t.Errorf("the good prefix is learned at %v, and the bad one tried %d times until %v", learned, count, bad)
	}
}
