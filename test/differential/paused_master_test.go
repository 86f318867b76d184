package differential

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// watchedMaster is a Redis with a replica and Sentinels.
type watchedMaster struct {
	master, replica *process
	sentinels       []*process
}

func startWatchedMaster(t *testing.T, sentinels int) watchedMaster {
	t.Helper()
	w := watchedMaster{master: startProcess(t, "redis-server", "repl-diskless-sync-delay 0")}
	w.replica = startProcess(t, "redis-server", "replicaof 127.0.0.1 "+w.master.port)
	fill(t, w.master.Redis, 100)
	untilReply(t, w.replica.Redis, "DBSIZE", ":100")
	config := fmt.Sprintf("sentinel monitor main 127.0.0.1 %s %d\nsentinel failover-timeout main 5000", w.master.port, sentinels/2+1)
	for range sentinels {
		w.sentinels = append(w.sentinels, startProcess(t, "redis-server", config, "--sentinel"))
	}
	for _, s := range w.sentinels {
		untilReply(t, s.Redis, "SENTINEL MASTER main", fmt.Sprintf("num-other-sentinels\r\n$1\r\n%d", sentinels-1))
		untilReply(t, s.Redis, "SENTINEL REPLICAS main", "master-link-status\r\n$2\r\nok")
	}
	return w
}

// inManual returns the command of doc/migrating.md that begins with some words.
func inManual(t *testing.T, words string) string {
	t.Helper()
	page, err := os.ReadFile("../../doc/migrating.md")
	command := regexp.MustCompile("`(" + words + " [^`]*)`").FindSubmatch(page)
	if command == nil {
		t.Fatalf("doc/migrating.md has no command %s: %v", words, err)
	}
	return strings.Replace(string(command[1]), "NAME", "main", 1)
}

// CLIENT PAUSE holds the commands of Sentinels, too. If they promote the replica, programs write there, and the cluster lacks these writes.
// The steps of the manual prevent that. If the user leaves out the one for Sentinels, the import fails once the replica is promoted. So does
// one that only begins afterwards.
func TestTheCutOverFromAMasterWithSentinels(t *testing.T) {
	t.Parallel()
	careful, hasty, to, other := startWatchedMaster(t, 3), startWatchedMaster(t, 1), newTestRedis(t), newTestRedis(t)
	good, bad := startFollowing(t, careful.master.addr, addrOf(to)), startFollowing(t, hasty.master.addr, addrOf(other))
	for _, s := range slices.Concat(hasty.sentinels, careful.sentinels) { // only now, so that a busy machine causes no earlier failover
		must(t, s.Redis, "SENTINEL SET main down-after-milliseconds 3000")
	}
	for _, s := range careful.sentinels {
		must(t, s.Redis, "%s", inManual(t, "SENTINEL SET"))
	}
	must(t, careful.master.Redis, "SET last 1")
	for _, w := range []watchedMaster{careful, hasty} {
		must(t, w.master.Redis, "%s", inManual(t, "CLIENT PAUSE"))
	}

	untilReply(t, hasty.sentinels[0].Redis, "SENTINEL GET-MASTER-ADDR-BY-NAME main", hasty.replica.port)
	untilReply(t, dialNode(t, hasty.replica.addr), "SET later 1", "+OK")
	bad.interrupt(t, 1, hasty.replica.addr+", which has been promoted")
	verb(t, 1, "name a Sentinel", "import", "--replace", "--from", "redis://"+hasty.master.addr, "--addr", addrOf(other))
	verb(t, 0, "imported 1 key;", "import", "--replace", "--from", "redis://"+hasty.sentinels[0].addr, "--addr", addrOf(other))

	good.interrupt(t, 0, "imported 101 keys")
	for _, s := range careful.sentinels { // by now they have been without an answer for longer than their former limit
		eventually(t, "a long silence of the master", func() bool {
			return regexp.MustCompile(`last-ok-ping-reply\r\n\$\d\r\n([4-9]\d{3}|\d{5})`).MatchString(must(t, s.Redis, "SENTINEL MASTER main"))
		})
		if state := must(t, s.Redis, "SENTINEL MASTER main"); strings.Contains(state, "s_down") || !strings.Contains(state, careful.master.port) {
			t.Errorf("a Sentinel has given up the master: %q", state)
		}
	}
	if reply := say(t, careful.replica.Redis, "SET later 1"); !strings.HasPrefix(reply, "-READONLY") {
		t.Errorf("the replica answers a write with %q", reply)
	}
}

// A master that has become a replica may lag behind the one that programs write to.
func TestFollowingFailsAtADemotedMaster(t *testing.T) {
	t.Parallel()
	old, next, to := startProcess(t, "redis-server", ""), startProcess(t, "redis-server", "repl-diskless-sync-delay 0"), newTestRedis(t)
	fill(t, old.Redis, 100)
	fill(t, next.Redis, 101)
	run := startFollowing(t, old.addr, addrOf(to))
	must(t, old.Redis, "REPLICAOF 127.0.0.1 %s", next.port)
	untilReply(t, to, "DBSIZE", ":101")
	run.interrupt(t, 1, "is no longer the master")
}
