package serving

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A call that ended twice, or never, would give a client two replies or none.
func TestEachCallEndsOnce(t *testing.T) {
	a, b := ident.NodeID{1}, ident.NodeID{2}
	c := Calls[string]{Timeout: 10}
	expire := func(now, next time.Duration, want ...string) {
		t.Helper()
		if got := c.Expired(now); !slices.Equal(got, want) || c.Next() != next {
			t.Errorf("at %d, %q expire and the next one at %d; want %q and %d", now, got, c.Next(), want, next)
		}
	}
	c.Add(1, 7, a, "silent")
	c.Add(1, 7, b, "answered")
	c.Add(2, 8, b, "lost")
	if got, ok := c.Take(8, a); ok {
		t.Errorf("a node that was not asked has ended %q", got)
	}
	for _, want := range []string{"answered", ""} {
		if got, _ := c.Take(7, b); got != want {
			t.Errorf("the answer ends %q, want %q", got, want)
		}
	}
	c.NodeDown(b)
	expire(3, 11, "lost")
	expire(10, 11)
	expire(11, tablet.Never, "silent")
}
