package admin

import (
	"strings"
	"testing"
)

// The status tells of each state in which programs should not rely on a cluster, and eviction is off only where that is needed.
func TestUnfinishedWork(t *testing.T) {
	const now = 100_000
	for _, c := range []struct {
		Backups
		why, warning           string
		evicts, keyspacesEvict bool
	}{
		{Backups{}, "", "", true, true},
		{Backups{Restore: &Restore{Name: "b"}}, "a restore is unfinished", "", false, false},
		{Backups{Restore: &Restore{Name: "b (some keys, 0123)"}}, "", "of some keys", true, true},
		{Backups{Standby: &Standby{}}, "", "first copy", true, true},
		{Backups{Standby: &Standby{TimeMillis: now - 25_000, Keyspaces: true}}, "", "", true, false},
		{Backups{Standby: &Standby{TimeMillis: now - 61_000}}, "", "behind", true, true},
		{Backups{Standby: &Standby{TimeMillis: now, Problem: "p"}}, "", "incomplete", true, true},
		{Backups{Standby: &Standby{TimeMillis: now, Keyspaces: true, Ended: true}}, "", "failed", true, true},
		{Backups{Role: 1}, "", "", false, false},
		{Backups{Role: 2}, "", "", true, true},
	} {
		says := func(lines []string, text string) bool {
			return (len(lines) == 0) == (text == "") && strings.Contains(strings.Join(lines, ""), text)
		}
		var s Status
		c.Explain(&s, now)
		l := c.Leeway()
		if !says(s.Why, c.why) || !says(s.Warnings, c.warning) || l.Cluster.NoEviction == c.evicts || l.Keyspaces.NoEviction == c.keyspacesEvict {
			t.Errorf("%+v, %+v: the status has %q and %q, and the leeway is %+v", c.Restore, c.Standby, s.Why, s.Warnings, l)
		}
	}
}
