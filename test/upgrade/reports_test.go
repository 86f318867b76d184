//go:build soak

package upgrade

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// During an upgrade, the reports name the nodes of format 2, which lack them, and a dead one. The usage needs neither.
func TestReportsInAMixedCluster(t *testing.T) {
	today, err := cluster.Binary()
	must(t, err)
	c := prepare(t, cluster.Config{Nodes: 3, Tablets: 8, Release: cluster.Format2})
	must(t, c.StartAll(step(t, "starting the release")))
	fresh, old, dead := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	must(t, fresh.Restart(step(t, "upgrading a node"), today))
	_, err = c.WaitHealthy(step(t, "becoming healthy"), fresh, nil)
	must(t, err)
	client := connect(t, fresh, 0)
	must(t, client.FlushAll(step(t, "flushing")).Err())
	for i := range 100 {
		must(t, client.Set(step(t, "filling"), fmt.Sprint("user:", i), "v", 0).Err())
	}
	must(t, client.ACLSetUser(step(t, "adding a user"), "ops", "on", ">secret", "~*", "+get", "+quord.slowlog", "-quord.usage", "(~* +quord.clients)").Err())
	eventually(t, "a user whose rules name the reports, at a node that lacks them", func() error {
		conn := connect(t, old, 0).Conn()
		return errors.Join(conn.AuthACL(t.Context(), "ops", "secret").Err(), conn.Get(t.Context(), "user:1").Err(), conn.Close())
	})
	must(t, dead.Kill())

	expect := func(n *cluster.Node, verb string, code int, patterns ...string) {
		t.Helper()
		eventually(t, verb, func() error {
			stdout, stderr, got, err := c.Quord(step(t, verb), n, verb)
			for _, pattern := range patterns {
				if text := string(stdout) + string(stderr); err != nil || got != code || !regexp.MustCompile(pattern).MatchString(text) {
					return fmt.Errorf("exit code %d, %v; want %d and %s:\n%s", got, err, code, pattern, text)
				}
			}
			return nil
		})
	}
	for _, verb := range strings.Fields("slowlog clients") {
		expect(fresh, verb, 1, old.Addr+" runs an older version", dead.Addr+" does not answer")
		expect(old, verb, 1, "too old for this")
	}
	expect(fresh, "usage", 0, `user:\* +100 `, dead.Addr+" does not answer; other replicas")
}
