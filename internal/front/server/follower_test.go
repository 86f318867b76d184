package server

import (
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
)

// A promoted cluster refuses a copy that began before the promotion, and tells a new one its role. To the commands of a program, a set of
// copied keys is a key like any other.
func TestAPromotedClusterRefusesAnEarlierMark(t *testing.T) {
	n := newFakeNode(t, 1)
	c := newTestServer(t, Config{}, n).dial()
	if err := n.SetParameters(t.Context(), map[string]string{admin.RoleParameter: "2"}); err != nil {
		t.Fatal(err)
	}
	c.raw("SADD quord:imported:x 0:a\r\nSISMEMBER quord:imported:x 0:a\r\n", ":1\r\n:1\r\n")
	c.wantPrefix("(error) READONLY", "QUORD.FOLLOW", "0")
	c.wantPrefix("(error) ERR syntax", "QUORD.FOLLOW", "-1")
	c.raw("QUORD.FOLLOW\r\nSET k 1\r\n", ":2\r\n+OK\r\n")
}
