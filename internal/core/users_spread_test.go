package core_test

import (
	"fmt"
	"strings"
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

// A false alarm about passwords teaches operators to ignore the true one.
func TestOnlyANodeThatHasMissedAChangeOfUsersRaisesAnAlarm(t *testing.T) {
	w := newRing(t, 3001, 5)
	via, dead := w.nodes[0], w.nodes[4]
	change := func(name string) {
		w.change(via, registry.Command{ChangeUsers: &acl.Change{Users: []acl.Stored{{Name: []byte(name), Text: []byte("on")}}}})
	}
	wantAlarms := func(want int, when string) {
		t.Helper()
		w.run(4 * time.Second)
		warnings := strings.Join(via.Core().StatusInfo().Warnings, "\n")
		if strings.Count(warnings, "older passwords") != want || strings.Count(warnings, dead.Node().Short()+" ("+address(via, dead)+") has not confirmed") != want {
			t.Errorf("%s: want %d alarms, about %s: %q", when, want, dead.Node().Short(), warnings)
		}
	}
	restart := func() {
		via.Kill()
		via.Start()
	}
	change("early")
	wantAlarms(0, "all nodes run")
	dead.Kill()
	wantAlarms(0, "a node is dead")
	restart()
	wantAlarms(0, "the asked node has restarted")
	change("late")
	wantAlarms(1, "a user has changed")
	restart()
	wantAlarms(1, "the asked node has restarted again")
	dead.Start()
	wantAlarms(0, "the node is back")
}
