package policy

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

var (
	session = &request.Level{Kind: request.Session}
	leader  = &request.Level{}
)

func prefix(p string) slot.Keyspace        { return slot.Keyspace{Prefix: p} }
func database(n uint8) slot.Keyspace       { return slot.Keyspace{Database: n} }
func quorum(n uint8) *request.Level        { return &request.Level{Kind: request.Quorum, Replicas: n} }
func stale(d time.Duration) *request.Level { return &request.Level{Kind: request.Stale, Age: d} }

func set(t *testing.T, p Policies, changes ...Policy) Policies {
	t.Helper()
	for _, c := range changes {
		var err error
		if p, err = p.Changed(Change{Policy: c}, 3); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

// The longest prefix that sets a policy wins, for each policy by itself, and any prefix wins over a database. A user who set one for
// sessions must not change how accounts are read.
func TestTheMostSpecificPolicyWins(t *testing.T) {
	p := set(t, nil,
		Policy{Keyspace: database(2), Read: stale(time.Second), Copies: 2}, Policy{Keyspace: prefix("s:"), Read: session},
		Policy{Keyspace: prefix("s:pay:"), Read: leader}, Policy{Keyspace: prefix("s:pay:x"), Copies: 3})
	for _, c := range []struct {
		database uint8
		key      string
		level    string
		copies   int
	}{
		{0, "a", "leader", 0},
		{2, "a", "stale=1s", 2},
		{2, "s:1", "session", 2},
		{0, "s:1", "session", 0},
		{0, "s:pay:1", "leader", 0},
		{0, "s:pay:x1", "leader", 3},
		{2, "s:pay:x1", "leader", 3},
		{0, "s", "leader", 0},
	} {
		if l, n := p.Level(c.database, []byte(c.key)), p.Copies(c.database, []byte(c.key)); l.String() != c.level || n != c.copies {
			t.Errorf("%s in database %d: %s and %d copies, want %s and %d", c.key, c.database, l, n, c.level, c.copies)
		}
	}
}

// A change leaves the policies that it does not mention. When the last one of a keyspace ends, the keyspace is no longer listed.
func TestChangesLeaveTheRest(t *testing.T) {
	k := prefix("a:")
	p := set(t, nil, Policy{Keyspace: k, Read: session}, Policy{Keyspace: k, Copies: 3})
	if got := p.Of(k); len(p) != 1 || *got.Read != *session || got.Copies != 3 {
		t.Errorf("%+v", p)
	}
	before := slices.Clone(p)
	q := p.With(Change{Policy: Policy{Keyspace: k}, EndRead: true})
	if got := q.Of(k); got.Read != nil || got.Copies != 3 || !p.Equal(before) {
		t.Errorf("%+v, and before %+v", q, p)
	}
	if q = q.With(Change{Policy: Policy{Keyspace: k}, EndCopies: true}); q != nil {
		t.Errorf("%+v is left", q)
	}
}

// What the cluster cannot keep is refused, with the reason. After `quord set replicas`, fewer copies than a majority are possible.
func TestImpossiblePolicies(t *testing.T) {
	k := prefix("a:")
	for _, c := range []struct {
		policy   Policy
		replicas int
		problem  string
	}{
		{Policy{Copies: 1}, 3, "w 1: a write is always on a majority of the replicas, 2 of 3: want 2 to 3"},
		{Policy{Copies: -1}, 3, "w -1: a write is always"},
		{Policy{Copies: 4}, 3, "w 4 of prefix \"a:\" needs 4 replicas of each tablet, and there are 3: `quord set replicas` changes that"},
		{Policy{Read: quorum(4)}, 3, "quorum=4 of prefix \"a:\" needs 4 replicas of each tablet, and there are 3"},
		{Policy{Copies: 3, Read: quorum(3)}, 3, ""},
		{Policy{Copies: 4, Read: quorum(4)}, 5, ""},
	} {
		c.policy.Keyspace = k
		_, err := Policies(nil).Changed(Change{Policy: c.policy}, c.replicas)
		if err == nil != (c.problem == "") || err != nil && !strings.HasPrefix(err.Error(), c.problem) {
			t.Errorf("%+v with %d replicas: %v, want %s", c.policy, c.replicas, err, c.problem)
		}
	}
	p := set(t, nil, Policy{Keyspace: k, Copies: 2})
	if err := p.Check(7); err != nil {
		t.Errorf("with 7 replicas: %v", err)
	}
	if err := p.Check(1); err == nil {
		t.Error("one replica cannot have two copies")
	}
	var many Policies
	for i := range slot.MaxKept {
		many = set(t, many, Policy{Keyspace: prefix(string(rune('0' + i))), Read: session})
	}
	if _, err := many.Changed(Change{Policy: Policy{Keyspace: k, Read: session}}, 3); err == nil {
		t.Errorf("more than %d keyspaces have policies", slot.MaxKept)
	}
}

// Each promise says what a read may miss, and when a write is lost.
func TestPromises(t *testing.T) {
	const two = "An acknowledged write is on the disks of at least 2 of 3 replicas, and is lost only if all of these disks are."
	for _, c := range []struct {
		policy  Policy
		promise string
	}{
		{Policy{Read: leader}, "A read sees every acknowledged write. " + two},
		{Policy{Read: quorum(0)}, "A read sees every acknowledged write. " + two},
		{Policy{Read: quorum(1)}, "A read may miss the latest writes: it asks 1 of 3 replicas, a write is on 2, and 1 + 2 is not more than 3. " + two},
		{Policy{Read: quorum(1), Copies: 3}, "A read sees every acknowledged write: it asks 1 of 3 replicas, a write is on 3, and 1 + 3 is more than 3. " +
			"An acknowledged write is on the disks of all 3 replicas, and is lost only if all of these disks are. " +
			"While the node of one replica is away, as in each restart and upgrade, writes answer NOQUORUM."},
		{Policy{Read: quorum(3)}, "A read sees every acknowledged write: it asks 3 of 3 replicas, a write is on 2, and 3 + 2 is more than 3. " + two +
			" While the node of one replica is away, as in each restart and upgrade, reads answer NOQUORUM."},
		{Policy{Read: stale(5 * time.Second)}, "A read may miss the writes of the last 5s. " + two},
		{Policy{Read: session}, "A read may miss recent writes that were made through other nodes, but is never older than any reply of the same node. " + two},
		{Policy{Copies: 2}, two},
	} {
		for _, k := range []slot.Keyspace{prefix("a:"), database(3)} {
			c.policy.Keyspace = k
			p := set(t, nil, c.policy, Policy{Keyspace: prefix("a:b:"), Copies: 3}, Policy{Keyspace: database(0), Read: session})
			if got := p.Promise(k, 3); got != c.promise {
				t.Errorf("%+v:\n%s\nwant\n%s", c.policy, got, c.promise)
			}
		}
	}
	small := set(t, nil, Policy{Keyspace: prefix("a:"), Copies: 3})
	if got := small.Promise(prefix("a:"), 1); !strings.HasPrefix(got, "Writes answer NOQUORUM although they stand") {
		t.Errorf("with one node: %s", got)
	}
	p := set(t, nil, Policy{Keyspace: prefix("a:"), Read: quorum(1)}, Policy{Keyspace: prefix("a:b:"), Copies: 3})
	if got := p.Promise(prefix("a:b:"), 3); !strings.HasPrefix(got, "A read sees every acknowledged write: it asks 1 of 3 replicas, a write is on 3") {
		t.Errorf("the level of a shorter prefix: %s", got)
	}
}

// Policies survive their encoding, and stay in order after any changes.
func TestPoliciesAreOrdered(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p Policies
		for range rapid.IntRange(0, 20).Draw(t, "changes") {
			c := Change{EndRead: rapid.Bool().Draw(t, "end read"), EndCopies: rapid.Bool().Draw(t, "end w")}
			c.Keyspace = slot.Keyspace{Prefix: rapid.StringMatching(`[ab]{0,3}`).Draw(t, "prefix")}
			if c.Keyspace.Prefix == "" {
				c.Keyspace.Database = rapid.Uint8Range(0, 15).Draw(t, "database")
			}
			if rapid.Bool().Draw(t, "read") {
				c.Read = stale(time.Duration(rapid.Int64Range(1, 1e5).Draw(t, "age")) * time.Millisecond)
			}
			c.Copies = rapid.SampledFrom([]int{0, 2, 3}).Draw(t, "w")
			next, err := p.Changed(c, 3)
			if err != nil {
				t.Fatal(err)
			}
			p = next
		}
		b, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		var again Policies
		if err := json.Unmarshal(b, &again); err != nil || !again.Equal(p) || again.Check(3) != nil {
			t.Fatalf("%s: %v", b, err)
		}
	})
}
