package node

import (
	"strings"
	"testing"
)

// A refused change leaves everything as it was, also the parts that would have been possible.
func TestAnOperatorMakesAKeyspaceAlwaysWritable(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init")
	c := m.client()
	const promises = "reads are not linearizable, replies to hints are provisional, and an unmerged hint is on one or two disks, not on a majority."
	for _, step := range [][2]string{
		{"QUORD.KEYSPACE SET PREFIX cart: WRITABLE always DRYRUN", promises},
		{"QUORD.KEYSPACE SET PREFIX cart: TOGETHER W 3 WRITABLE always", "-ERR w 3 of"},
		{"QUORD.KEYSPACE SET PREFIX cart: WRITABLE never", `-ERR writable "never": want always, or leader, which ends the policy`},
		{"QUORD.KEYSPACE DELETE PREFIX cart:", "-ERR there is no keyspace"},
		{"QUORD.KEYSPACE SET PREFIX cart: TOGETHER WRITABLE always", promises},
		{"QUORD.KEYSPACE SET PREFIX cart: READ session", "this holds only while their leader answers and no hints wait."},
		{"QUORD.KEYSPACE SET PREFIX cart: APART", `-ERR the slots of prefix "cart:" cannot change`},
		{"QUORD.KEYSPACE SET DB 0 W 2", "-ERR w 2 of database 0 and the always-writable"},
		{"QUORD.LEDGER ADD cart:signed:", "a ledger takes no write without its leader"},
		{"QUORD.KEYSPACE DELETE PREFIX cart:", "writes need the leader again, and no node holds hints\nthe keys of"},
		{"QUORD.KEYSPACE SET PREFIX cart: WRITABLE leader", "has these policies already"},
		{"QUORD.KEYSPACE SET DB 0 W 2", "database 0:"},
		{"QUORD.KEYSPACE SET DB 0 W 0 WRITABLE always", promises},
		{"QUORD.HINTS DROP 5 1", "-ERR want the tablet and the serial"},
		{"QUORD.HINTS LIST 0", "-ERR syntax error"},
	} {
		if reply, err := c.do(strings.Fields(step[0])...); err != nil || !strings.Contains(reply, step[1]) {
			t.Fatalf("%s: %q, want %q in it: %v", step[0], reply, step[1], err)
		}
	}
}
