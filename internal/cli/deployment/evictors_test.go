package deployment

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/client"
)

// The zeros in the INFO of a stalled node must not pass for a cluster without data or evictions.
func TestAStalledNodeHasNoFigures(t *testing.T) {
	for cluster, stalled := range map[string]bool{"": true, "0f3cfe66": false} {
		s := &Server{clients: map[int]*client.Client{}, Login: client.Login{Addr: "node", Protocol: 2, Through: func() net.Conn {
			near, far := net.Pipe()
			go io.Copy(io.Discard, far) //nolint:errcheck // it ends with the connection
			text := "evicted_keys:0\r\nmaster_replid:" + cluster + "\r\n"
			go fmt.Fprintf(far, "$%d\r\n%s\r\n", len(text), text)
			return near
		}}}
		info, err := s.figures(t.Context(), "stats")
		s.close()
		if stalled != (err != nil && strings.Contains(err.Error(), "stalled")) || stalled == (info["evicted_keys"] == "0") {
			t.Errorf("with the cluster %q: %v, %v", cluster, info, err)
		}
	}
}

// Each eviction between two looks is either counted, or may hide in a gap.
func TestEvictionsSince(t *testing.T) {
	type counters = map[string]Counter
	before := Evictions{Counters: counters{"a": {Run: "1"}, "b": {Run: "2", Keys: 7}}}
	a, b := before.Counters["a"], before.Counters["b"]
	for name, c := range map[string]struct {
		now     Evictions
		evicted []Counter
		gap     bool
	}{
		"no change":             {now: before},
		"another address":       {now: Evictions{Counters: counters{"a": a, "b": {Addr: "proxy", Run: "2", Keys: 7}}}},
		"evictions":             {Evictions{Counters: counters{"a": a, "b": {Run: "2", Keys: 9}}}, []Counter{{Run: "2", Keys: 2}}, false},
		"a restart":             {Evictions{Counters: counters{"a": {Run: "3"}, "b": b}}, nil, true},
		"evictions after it":    {Evictions{Counters: counters{"a": a, "b": {Run: "3", Keys: 7}}}, []Counter{{Run: "3", Keys: 7}}, true},
		"a reset of the counts": {Evictions{Counters: counters{"a": a, "b": {Run: "2", Keys: 1}}}, []Counter{{Run: "2", Keys: 1}}, true},
		"a server has gone":     {Evictions{Counters: counters{"b": b}}, nil, true},
		"one does not answer":   {Evictions{Counters: before.Counters, Unasked: io.EOF}, nil, true},
		"none answers":          {Evictions{}, nil, true},
		"a new server":          {now: Evictions{Counters: counters{"a": a, "b": b, "c": {}}}},
		"one that has evicted":  {Evictions{Counters: counters{"a": a, "b": b, "c": {Keys: 3}}}, []Counter{{Keys: 3, Late: true}}, false},
	} {
		if evicted, gap := c.now.Since(before); !slices.Equal(evicted, c.evicted) || (gap != nil) != c.gap {
			t.Errorf("%s: %+v, %v", name, evicted, gap)
		}
	}
}
