package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/acl"
)

// A change of users reaches all nodes, also those outside the system group, and all confirm it to the node of the operator. Neither
// waits for a heartbeat, which comes once a second, however soon the change follows the one before.
func TestAChangeOfUsersSpreadsWithoutHeartbeats(t *testing.T) {
	w := newRing(t, 3000, 8)
	for i := range 24 {
		via := w.nodes[i%len(w.nodes)]
		name := fmt.Sprint("user", i)
		w.change(via, registry.Command{ChangeUsers: &acl.Change{Users: []acl.Stored{{Name: []byte(name), Text: []byte("on")}}}})
		w.until(450*time.Millisecond, "all confirmations of "+name, func() bool {
			members := via.Core().Membership()
			revision := members.Registry().Users().Of(name).Revision
			for _, id := range members.Others() {
				if n, _ := members.Node(id); revision == 0 || n.Status.Revision < revision {
					return false
				}
			}
			return true
		})
		w.run(time.Duration(i%3) * 700 * time.Millisecond)
	}
}
