package backup

import (
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
)

// A restore and a standby fail if a keyspace would evict far more than at the source, and warn of lesser trouble.
func TestFitOf(t *testing.T) {
	same, higher := []Keyspace{{Prefix: "cache:", MaxMemory: 100}}, []Keyspace{{Prefix: "cache:", MaxMemory: 200}}
	for i, c := range []struct {
		limit    admin.Limit
		atSource []Keyspace
		surplus  bool
		want     Fit
	}{
		{admin.Limit{Bytes: 100, Counted: 100, Policy: "allkeys-lru"}, nil, true, Fits},
		{admin.Limit{Bytes: 100, Counted: 99, Policy: "allkeys-lru"}, nil, false, Uncounted},
		{admin.Limit{Bytes: 101, Counted: 100, Policy: "noeviction"}, nil, false, Refuses},
		{admin.Limit{Bytes: 101, Counted: 99, Policy: "allkeys-lru"}, nil, false, TooSmall},
		{admin.Limit{Bytes: 101, Counted: 100, Policy: "allkeys-lru"}, higher, false, TooSmall},
		{admin.Limit{Bytes: 200, Counted: 100, Policy: "allkeys-lru"}, same, false, Evicts},
		{admin.Limit{Bytes: 125, Counted: 100, Policy: "allkeys-lru"}, same, true, Evicts},
		{admin.Limit{Bytes: 126, Counted: 100, Policy: "allkeys-lru"}, same, true, Crowded},
	} {
		c.limit.MaxMemory = 100
		if got := FitOf(admin.Keyspace{Prefix: "cache:", Limit: &c.limit}, c.atSource, c.surplus); got != c.want {
			t.Errorf("case %d: the fit is %d, want %d", i, got, c.want)
		}
	}
}
