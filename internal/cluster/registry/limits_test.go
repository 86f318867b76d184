package registry

import (
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
)

// Only a change that can hide earlier evictions is recorded. A node of format 7 records none.
func TestLimitChanges(t *testing.T) {
	set := func(name, value string) Command {
		return Command{SetParameters: &SetParameters{Values: map[string]string{name: value}}}
	}
	limit := func(bytes int64, eviction string) Command {
		return Command{ChangePolicy: &policy.Change{Policy: policy.Policy{
			Keyspace: slot.Keyspace{Database: 0}, Limit: policy.Limit{MaxMemory: bytes, Eviction: eviction},
		}}}
	}
	for _, f := range []format.Number{format.LimitChanges.Since - 1, format.LimitChanges.Since} {
		r := newTestRegistry(t, 1)
		r.settings.Format, r.members[0].Format = uint32(f), uint32(f)
		for i, step := range []struct {
			Command
			ended, raised bool
		}{
			{Command: limit(100, "noeviction")},
			{Command: set("maxmemory", "100")},
			{Command: set("maxmemory", "200")},
			{Command: set("maxmemory-policy", "allkeys-lru")},
			{Command: set("maxmemory-policy", "volatile-ttl")},
			{Command: set("maxmemory", "150")},
			{Command: set("maxmemory", "300"), raised: true},
			{Command: set("maxmemory", "300")},
			{Command: limit(100, "allkeys-lfu")},
			{Command: set("maxmemory", "0"), ended: true},
			{Command: set("timeout", "5")},
			{Command: limit(200, ""), raised: true},
			{Command: limit(0, "noeviction"), ended: true},
		} {
			want := r.LimitChanges()
			must(t, r, step.Command)
			if step.ended && f == format.LimitChanges.Since {
				want.Ended = r.Revision()
			}
			if step.raised && f == format.LimitChanges.Since {
				want.Raised = r.Revision()
			}
			restored, err := Decode(r.Encode())
			if err != nil {
				t.Fatal(err)
			}
			if got := restored.LimitChanges(); got != want {
				t.Errorf("format %d, step %d: %+v, want %+v", f, i, got, want)
			}
		}
	}
}
