package client

import (
	"net"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorddb/quord/internal/base/admin"
)

// The error distinguishes an unreachable name server from a mistyped host name.
func TestExplainTellsWhyANameIsNotResolved(t *testing.T) {
	c := New(Login{Addr: "db1:7001"}, 0)
	for want, err := range map[string]*net.DNSError{
		"cannot reach db1:7001: no such host": {Err: "no such host", Name: "db1", IsNotFound: true},
		"cannot reach db1:7001: the name of its host is not resolved: i/o timeout": {
			Err: "i/o timeout", Name: "db1", Server: "10.0.0.53:53", IsTimeout: true,
		},
	} {
		if got := c.Explain(t.Context(), &net.OpError{Op: "dial", Net: "tcp", Err: err}); got.Error() != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A reply is decoded into a struct by its JSON names, in any order of the map.
func TestDecode(t *testing.T) {
	reply := map[any]any{
		"key": "k", "slot": int64(7), "leader": nil, "epoch": int64(1 << 53), "hops": int64(2), "later": "unknown fields are for newer clients",
		"replicas": []any{map[any]any{"id": "x", "addr": "y"}},
	}
	var got admin.Lookup
	if err := decode(reply, &got); err != nil {
		t.Fatal(err)
	}
	want := admin.Lookup{Key: "k", Slot: 7, Epoch: 1 << 53, Hops: 2, Replicas: []admin.NodeAddr{{ID: "x", Addr: "y"}}}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("decoded (-want +got):\n%s", d)
	}
	for _, bad := range []any{"text", []any{}, map[any]any{int64(1): 2}, map[any]any{"slot": "seven"}} {
		if err := decode(bad, &got); err == nil {
			t.Errorf("%v is a lookup", bad)
		}
	}
}
