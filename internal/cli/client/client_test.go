package client

import (
	"io"
	"net"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/resp"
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

// A copy without a mark would be refused by a promoted cluster, or could go on after a promotion.
func TestALoginIsMarkedOrGetsAnError(t *testing.T) {
	const fails = role.Role(-1)
	for reply, want := range map[string]role.Role{
		":4\r\n": 4, "-ERR unknown command 'QUORD.FOLLOW'\r\n": 0, "-NOPERM no\r\n": 0,
		"": fails, "-TRYAGAIN the node starts\r\n": fails, "-LOADING wait\r\n": fails, "-READONLY a standby\r\n": fails,
	} {
		l := Login{Addr: "fake", Through: func() net.Conn {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				if _, err := resp.NewReplyReader(far, 100).Read(); err == nil {
					_, _ = io.WriteString(far, reply) // the client reports an error
				}
			}()
			return near
		}}
		if err := l.MarkPresentRole(t.Context()); (err != nil) != (want == fails) || l.Marked != (err == nil) || l.Role != max(want, 0) {
			t.Errorf("after %q: %v, marked %t with the role %d", reply, err, l.Marked, l.Role)
		}
	}
}
