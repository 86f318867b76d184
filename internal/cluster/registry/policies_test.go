package registry

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/request"
)

// The policies of keyspaces survive restarts. The number of replicas cannot fall below what one of them needs: its writes would never be
// acknowledged again.
func TestPoliciesAndReplicas(t *testing.T) {
	r := newTestRegistry(t, 1)
	replicas := func(n int) Command { return Command{ChangeSettings: &ChangeSettings{Replicas: &n}} }
	change := func(copies int) Command {
		c := policy.Change{Policy: policy.Policy{Keyspace: slot.Keyspace{Prefix: "a:"}, Copies: copies}, EndCopies: copies == 0}
		return Command{ChangePolicy: &c}
	}
	must(t, r, replicas(3))
	must(t, r, change(3))
	revision := r.Revision()
	must(t, r, change(3))
	if r.Revision() != revision {
		t.Error("a change to the same policy counts as a change")
	}
	for _, c := range []Command{change(1), change(4)} {
		if err := r.Apply(c, 1).Err(); !errors.Is(err, ErrInvalid) {
			t.Errorf("%+v: %v", c.ChangePolicy, err)
		}
	}
	err := r.Apply(replicas(1), 1).Err()
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "replicas 1: w 3 of prefix \"a:\" needs 3 replicas of each tablet") {
		t.Errorf("one replica: %v", err)
	}
	must(t, r, replicas(7))
	session := policy.Change{Policy: policy.Policy{Keyspace: slot.Keyspace{Database: 2}, Read: &request.Level{Kind: request.Session}}}
	must(t, r, Command{ChangePolicy: &session})
	restored, err := Decode(r.Encode())
	if err != nil || !restored.Policies().Equal(r.Policies()) || len(r.Policies()) != 2 {
		t.Errorf("%v: %+v, want %+v", err, restored.Policies(), r.Policies())
	}
	must(t, r, change(0))
	must(t, r, replicas(1))
}

// The keys of a ledger do not count, so a limit within it would promise what nothing keeps.
func TestALedgerHasNoLimit(t *testing.T) {
	limit := func(prefix string) Command {
		return Command{ChangePolicy: &policy.Change{Policy: policy.Policy{Keyspace: slot.Keyspace{Prefix: prefix}, Limit: policy.Limit{MaxMemory: 1}}}}
	}
	for _, prefix := range []string{"log:", "log:a"} {
		for first := range 2 {
			r := newTestRegistry(t, 1)
			r.settings.Format = uint32(format.KeyspaceLimits.Since)
			ledger := &BeginLayout{Version: r.Layout().Number(), Kept: []slot.Keyspace{{Prefix: "log:"}}, Ledger: &slot.Ledger{Prefix: "log:"}}
			both := []Command{limit(prefix), {BeginLayout: ledger}}
			must(t, r, both[first])
			if err := r.Apply(both[1-first], 1).Err(); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), `within the ledger "log:"`) {
				t.Errorf("a limit of %s and a ledger, in order %d: %v", prefix, first, err)
			}
			must(t, r, limit("lo"))
			must(t, r, limit(""))
		}
	}
}
