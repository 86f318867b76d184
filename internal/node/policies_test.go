package node

import (
	"fmt"
	"testing"
)

// An operator sets, looks at and ends the policies of a keyspace, together or one by one. Each answer describes the new policies.
func TestChangesOfAKeyspace(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init")
	c := m.client()
	const (
		reads  = "A read may miss the writes of the last 5s. "
		single = "An acknowledged write is on the disk of the only replica, and is lost with it."
		short  = "Writes answer NOQUORUM although they stand, because they should be on 3 replicas, and the cluster has only 1 of each tablet."
	)
	for _, step := range []struct {
		reply string
		words []string
	}{
		{`prefix "a:": ` + reads + single, []string{"SET", "PREFIX", "a:", "READ", "stale=5s", "DRYRUN"}},
		{`-ERR there is no keyspace prefix "a:": ` + "`quord keyspace list` names all", []string{"DELETE", "PREFIX", "a:"}},
		{"the keys of prefix \"a:\" are kept together in slot 12034\nprefix \"a:\": " + reads + single, []string{"SET", "PREFIX", "a:", "TOGETHER", "READ", "stale=5s"}},
		{`prefix "a:" has these policies already`, []string{"SET", "PREFIX", "a:", "READ", "stale=5s"}},
		{`prefix "a:": ` + reads + short, []string{"SET", "PREFIX", "a:", "W", "3"}},
		{`prefix "a:": ` + short, []string{"SET", "PREFIX", "a:", "READ", "default"}},
		{"the keys of prefix \"a:\" are no longer kept together\nprefix \"a:\": no policies for reads and writes", []string{"DELETE", "PREFIX", "a:"}},
	} {
		c.must(step.reply, append([]string{"QUORD.KEYSPACE"}, step.words...)...)
	}
}

// A client may write protected keys as soon as it has the answer. A leader that did not know of the protection could evict them.
func TestAllNodesKnowAProtectionWhenItIsAnswered(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t), newMachine(t)}
	ms[0].start("--init", "--tablets", "1")
	ms[1].start("--join", ms[0].peer)
	ms[2].start("--join", ms[0].peer)
	ms[0].healthy(3)
	clients := []*client{ms[0].client(), ms[1].client(), ms[2].client()}
	for i := range 3 {
		prefix := fmt.Sprint("lock", i)
		protect := []string{"QUORD.KEYSPACE", "SET", "PREFIX", prefix, "MAXMEMORY-POLICY", "noeviction"}
		if reply, err := clients[i].do(protect...); err != nil || reply[0] == '-' {
			t.Fatal(reply, err)
		}
		for _, c := range clients {
			c.must(fmt.Sprintf("prefix %q has these policies already", prefix), append(protect, "DRYRUN")...)
		}
	}
}
