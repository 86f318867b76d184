package registry

import (
	"errors"
	"strings"
	"testing"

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
