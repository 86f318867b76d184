package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// newWrites has a write of each command and option that format 3 has added, after the commands that give it something to change.
var newWrites = [][]string{
	{"SET KEY 1", "DELEX KEY IFEQ 1"},
	{"SET KEY 1", "SET KEY 2 IFNE 0"},
	{"SET KEY 1", "SET KEY 2 IFDNE 0000000000000000"},
	{"INCREX KEY BYINT 2 UBOUND 5"},
	{"SET {KEY}a a", "BITOP ONE KEY {KEY}a"},
	{"ZADD {KEY}a 1 m", "ZUNIONSTORE KEY 1 {KEY}a AGGREGATE COUNT"},
	{"XADD KEY IDMP p m * f v"},
	{"XADD KEY 1 f v", "XDELEX KEY DELREF IDS 1 1-0"},
	{"XADD KEY 1 f v", "XTRIM KEY MAXLEN 0 ACKED"},
	{"XADD KEY 1 f v", "XCFGSET KEY IDMP-MAXSIZE 7"},
	{"XADD KEY 1 f v", "XIDMPRECORD KEY p m 1-0"},
	{"XADD KEY 1 f v", "XGROUP CREATE KEY g 0", "XREADGROUP GROUP g c STREAMS KEY >", "XACKDEL KEY g IDS 1 1-0"},
	{"XADD KEY 1 f v", "XGROUP CREATE KEY g 0", "XREADGROUP GROUP g c STREAMS KEY >", "XNACK KEY g FAIL IDS 1 1-0"},
	{"BF.RESERVE KEY 0.01 10"},
	{"BF.INSERT KEY ITEMS a"},
	{"BF.ADD KEY a", "BF.ADD KEY b"},
	{"BF.ADD KEY a", "BF.MADD KEY b"},
	{"CF.ADD KEY a", "CF.DEL KEY a"},
	{"CMS.INITBYDIM KEY 9 2", "CMS.MERGE KEY 1 KEY"},
	{"TOPK.RESERVE KEY 2", "TOPK.ADD KEY a"},
	{"JSON.SET KEY $ 1"},
	{"JSON.MSET KEY $ 1"},
	{"JSON.MERGE KEY $ {}"},
	{"JSON.SET KEY $ [1,2]", "JSON.DEL KEY $[0]"},
	{"JSON.SET KEY $ [1,2]", "JSON.CLEAR KEY $"},
	{"JSON.SET KEY $ [1,2]", "JSON.ARRAPPEND KEY $ 3"},
	{"JSON.SET KEY $ [1,2]", "JSON.ARRINSERT KEY $ 0 3"},
	{"JSON.SET KEY $ [1,2]", "JSON.ARRPOP KEY $"},
	{"JSON.SET KEY $ [1,2]", "JSON.ARRTRIM KEY $ 0 0"},
	{"JSON.SET KEY $ 2", "JSON.NUMINCRBY KEY $ 2"},
	{"JSON.SET KEY $ true", "JSON.TOGGLE KEY $"},
	{`JSON.SET KEY $ "a"`, `JSON.STRAPPEND KEY $ "b"`},
}

func forKey(key, line string) []string { return strings.Fields(strings.ReplaceAll(line, "KEY", key)) }

// None of the new writes changes a key of a ledger or creates one, in its tablet or at the coordinator.
func TestNoNewCommandReachesALedger(t *testing.T) {
	w := newLedger(t, 5)
	n := w.nodes[0]
	w.want("QUORD.APPEND", w.sign(n, "invoice:7", "1"), ":1\r\n")
	root, refusals := w.plain(n, "_versions", "invoice:7", "invoice:8"), 0
	for _, lines := range newWrites {
		for _, key := range []string{"invoice:7", "invoice:8"} {
			for _, l := range lines {
				args := forKey(key, strings.ReplaceAll(l, "{KEY}", "{invoice:}"))
				refusals += strings.Count(w.plain(n, args...)+w.coordinated(n, args...), "takes only signed writes")
			}
			w.want(fmt.Sprint("the versions after ", lines), w.plain(n, "_versions", "invoice:7", "invoice:8"), root)
			w.want(fmt.Sprint("the keys after ", lines), w.plain(n, "MGET", "invoice:7", "invoice:8"), "*2\r\n"+bulk("1")+"_\r\n")
		}
	}
	if refusals < 2*len(newWrites) {
		t.Errorf("only %d writes were refused because of the ledger", refusals)
	}
}

// Each of the new writes is a change to which an earlier hint yields.
func TestAnEarlierHintYieldsToNewCommands(t *testing.T) {
	w := newStamping(t)
	n := w.nodes[0]
	send := func(i int, lines []string) {
		for _, l := range lines {
			if reply := w.plain(n, forKey(fmt.Sprint(stamped.Prefix, i), l)...); reply[0] == '-' {
				t.Fatalf("%s: %s", l, reply)
			}
		}
	}
	for i, lines := range newWrites {
		send(i, lines[:len(lines)-1])
	}
	at := w.moment()
	for i, lines := range append(newWrites, []string{"EXISTS KEY"}) {
		key := fmt.Sprint(stamped.Prefix, i)
		send(i, lines[len(lines)-1:])
		w.mergeByHand(key, uint64(1+i), at, "SET KEY hint")
		if applied := w.plain(n, "GET", key) == bulk("hint"); applied != (i == len(newWrites)) {
			t.Errorf("after %q, an earlier hint is applied: %t", lines, applied)
		}
	}
}

// None of the new writes can be merged, so none becomes a hint. Documents and filters can be read without a leader.
func TestNewCommandsWithoutALeader(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 1}, 3)
	alone := w.nodes[0]
	w.script(alone, "JSON.SET cart:j $ [7] -> +OK", "BF.ADD cart:f a -> :1")
	w.run(time.Second)
	w.part(alone)
	for _, lines := range newWrites {
		w.script(alone, strings.Join(forKey("cart:k", lines[len(lines)-1]), " ")+" -> -CLUSTERDOWN")
	}
	if held := alone.Core().Hints().Held(); held != 0 {
		t.Errorf("%d writes have become hints", held)
	}
	w.script(alone, "JSON.GET cart:j -> $3 [7]", "BF.EXISTS cart:f a -> :1", "DEL cart:j -> :1", "JSON.GET cart:j -> _")
	w.merged()
	w.script(w.nodes[1], "EXISTS cart:j -> :0")
}
