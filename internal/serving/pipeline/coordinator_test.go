package pipeline

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
)

// incrBoth declares one key, and uses another one, too.
const incrBoth = "redis.call('INCR',KEYS[1])~return~redis.call('INCR',ARGV[1])"

// coordinated returns a cluster with a coordinator, and a function that executes commands in it. They are separated by semicolons.
// @0 stands for a key of the first tablet, @1 for one of the second, and so on.
func coordinated(tablets int) (*cluster, func(commands string) []string) {
	c := newCluster(tablets)
	c.rules.Coordinator = true
	var keys []string
	for i := range tablets {
		keys = append(keys, fmt.Sprint("@", i), c.key("k", i))
	}
	return c, func(commands string) []string {
		return c.run(strings.Split(strings.NewReplacer(keys...).Replace(strings.TrimSuffix(commands, ";")), ";")...)
	}
}

// outside executes a command of another client.
func (c *cluster) outside(line string) {
	cmd := parse(line)
	c.view.Elsewhere = nil
	c.view.Select(0)
	command.Evaluate(&c.view, cmd.Spec, cmd.Args, nil)
}

func TestRequestsWithACoordinator(t *testing.T) {
	for _, test := range []struct {
		name, commands, sent string
		rules                Rules
	}{
		{"one tablet", "SET @1 1; RENAME @1 @1", "1: set rename", Rules{}},
		{"the coordinator waits and is awaited", "SET @1 1; RENAME @1 @2; GET @3", "1: set | C: rename | 3: get", Rules{}},
		{"commands between", "MSET @0 1 @1 1; GET @2; SET @3 1; DEL @0 @1; SET @2 1", "C: mset get set del | 2: set", Rules{}},
		{"divided", "MSET @0 1 @1 1; MGET @0 @1", "0: mset, 1: mset | 0: mget, 1: mget", Rules{Divide: true}},
		{"plain stores", "SET @0 1; HSET @1 f v; INCR @2; EXPIRE @3 5", "0: set, 1: hset, 2: incr, 3: expire", Rules{}},
		{"the same name", "GET @3; SADD @0 m; SADD @1 m; SADD @2 m", "3: get | 0: sadd, 1: sadd, 2: sadd", Rules{}},
		{"store and announce", "SET @0 1; LPUSH @3 j; SET @1 1; LPUSH @3 j; SET @2 1; LPUSH @3 j", "0: set, 1: set, 2: set | 3: lpush lpush lpush", Rules{}},
		{"write and unlock", "SET @0 1; DEL @1; DEL @2", "0: set | 1: del | 2: del", Rules{}},
		{"many waits", "DEL @0; DEL @0; DEL @1; DEL @2; DEL @3; DEL @3", "C: del del del del del del", Rules{}},
		{"ordered", "SET @0 1; SET @1 1; SET @2 1; SET @3 1", "C: set set set set", Rules{Ordered: true}},
		{
			"ledgers", "QUORD.APPEND @0 v w p s; DEL @1; DEL @2; DEL @3; QUORD.HISTORY @0; QUORD.APPEND @0 v w p s; DEL @1",
			"0: quord.append | C: del del del | 0: quord.history | 0: quord.append | 1: del",
			Rules{},
		},
		{"parts of a backup", "DEL @1; DEL @2; QUORD.STORE @0 1 p; DEL @3", "1: del | 2: del | 0: quord.store | 3: del", Rules{}},
		{"accesses", "SET @0 1; SET @1 1; OBJECT IDLETIME @2; SET @3 1; SET @0 1", "0: set, 2: idletime | 1: set | 3: set | 0: set", Rules{Ordered: true}},
		{"ordered reads", "GET @0; GET @1", "0: get, 1: get", Rules{Ordered: true}},
		{"a script is awaited", "SET @0 1; FCALL f 1 @1; SET @1 1; GET @2", "0: set | 1: fcall set | 2: get", Rules{}},
		{
			"second looks", "MGET @0 @1; EXISTS @0 @1; SET @2 1",
			"0: _versions mget _versions exists, 1: _versions mget _versions exists | 0: _versions _versions, 1: _versions _versions | 2: set",
			Rules{},
		},
		{"SORT", "SADD @1 @2; SORT @1 BY *", "1: sadd sort | C: sort", Rules{}},
	} {
		c, run := coordinated(4)
		c.rules.Divide, c.rules.Ordered = test.rules.Divide, test.rules.Ordered
		run(test.commands)
		want(t, test.name, c.sent, strings.Split(test.sent, " | ")...)
	}
}

// A tablet refuses a script once. Then the coordinator executes all its calls in the pipeline.
func TestRefusedScripts(t *testing.T) {
	c, run := coordinated(4)
	const call = "EVAL " + incrBoth + " 1 @1 @2;"
	want(t, "replies", run(call+call+call+"GET @2"), ":1", ":2", ":3", "$1 3")
	want(t, "replies", run(call+call+call+"GET @1"), ":4", ":5", ":6", "$1 6")
	run(call + call + call + "GET @1") // by now the tablet has the script
	want(t, "requests", c.sent, "1: evalsha evalsha evalsha", "C: evalsha evalsha evalsha", "1: get")
	want(t, "a script on all keys", run("EVAL return~redis.call('DBSIZE') 0"), ":2")
}

// A tablet is split while MSET is on its way. No other client sees one half of it.
func TestMSETIsWholeAfterASplit(t *testing.T) {
	c, run := coordinated(2)
	halves := c.slots
	c.slots = slot.Uniform(1)
	c.before = func(*request.Request) *request.Failure { c.slots = halves; return nil }
	want(t, "replies", run("MSET @0 1 @1 1"), "+OK")
	want(t, "requests after the split", c.sent, "0: mset", "C: mset")
}

// Another client creates two keys and deletes them again, while MGET reads one before and one in between.
func TestMGETNoticesDeletions(t *testing.T) {
	c, run := coordinated(2)
	a, b := c.key("k", 0), c.key("k", 1)
	// The script of the other client, by the number of commands that the plan has executed.
	steps := map[int]string{3: "MSET " + a + " 1 " + b + " 1", 4: "DEL " + a + " " + b}
	executed := 0
	c.after = func(request.Command) {
		if executed++; steps[executed] != "" {
			c.outside(steps[executed])
		}
	}
	want(t, "MGET shows half a transaction", run("MGET @0 @1"), "*2 _ _")
}

// After two failed looks the coordinator reads the keys. Later reads of the pipeline are not older.
func TestMGETOfBusyKeys(t *testing.T) {
	c, run := coordinated(2)
	n := 0
	c.before = func(q *request.Request) *request.Failure {
		n++
		c.outside(fmt.Sprint("MSET ", c.key("k", 0), " ", n, " ", c.key("k", 1), " ", n))
		return nil
	}
	want(t, "replies", run("MGET @0 @1; GET @0"), "*2 $1 9 $1 9", "$2 10")
	want(t, "the last requests", c.sent[len(c.sent)-2:], "C: mget", "0: get")
}

func TestWritesThatWaitForAFailedOne(t *testing.T) {
	for _, test := range []struct{ commands, replies string }{
		{"SET @1 1; LPUSH @2 j; GET @2", "-CLUSTERDOWN -CLUSTERDOWN _"},
		{"SET @1 1; RENAME @2 @3", "-CLUSTERDOWN -CLUSTERDOWN"},
		{"SET @1 1; SET @2 1", "-UNCERTAIN +OK"},
		{"GET @1; LPUSH @2 j", "-UNCERTAIN :1"},
		{"FCALL f 1 @1; SET @2 1", "-CLUSTERDOWN -CLUSTERDOWN"},
		{"MGET @1 @2; GET @3", "-CLUSTERDOWN _"},
	} {
		c, run := coordinated(4)
		c.down(request.NoMajority, 1)
		want(t, test.commands, words(run(test.commands)), strings.Fields(test.replies)...)
	}

	c, run := coordinated(4)
	c.down(request.Unknown, 0)
	want(t, "a read at the coordinator", words(run("SUNION @1 @2")), "-TRYAGAIN")
	c.more, c.backlog = true, true
	want(t, "a write at the coordinator", words(run("RENAME @1 @2")), "-UNCERTAIN")
	want(t, "the next plan", words(run("SET @3 1; GET @3")), "-UNCERTAIN", "_")
}

// With a coordinator, every reply equals that of a single tablet, and the writes take effect in the promised order. Splits,
// partial replies, lost scripts and a shortage of memory do not change that.
func TestSeveralTabletsActAsOne(t *testing.T) {
	for seed := range uint64(short.Choose(390, 90)) {
		r := rand.New(rand.NewPCG(seed, 1))
		whole, c := newCluster(1), newCluster(1<<r.IntN(5))
		c.chance, c.rules = r, Rules{Coordinator: true, Divide: r.IntN(4) == 0, Ordered: r.IntN(2) == 0, OneLook: seed%3 > 0}
		c.rules.Independent = seed%2 == 0
		c.rules.Unordered = !c.rules.Ordered && seed%4 == 1
		c.rules.Enclose, c.rules.Shares = seed%5 > 1, seed%7 > 3
		c.rules.Edges = seed%5 > 2
		if seed%3 == 1 {
			c.makeWritable("k1")
		}
		splits := c.splitAndLoseScripts(r)
		key := func() string { return fmt.Sprint("k", r.IntN(12)) }
		for range 4 {
			lines := make([]string, 1+r.IntN(30))
			kinds := 3 + r.IntN(14)
			for i := range lines {
				lines[i] = []string{
					fmt.Sprintf("SET %s %d", key(), i), fmt.Sprintf("RPUSH list%s %d", key(), i), "GET " + key(),
					"MGET " + key() + " " + key() + " " + key(), fmt.Sprintf("SADD set%s %d", key(), i), "DEL " + key(),
					"EVAL " + incrKey + " 1 " + key(), "EVAL_RO " + getKey + " 1 " + key(), "EVAL " + incrLast + " 0 x " + key(),
					"EVAL " + incrBoth + " 1 " + key() + " " + key(), "EXISTS " + key() + " " + key(), "DEL " + key() + " " + key(),
					fmt.Sprintf("MSET %s 1 %s 2 %s 3", key(), key(), key()), "RENAME " + key() + " " + key(),
					"GET " + key() + " & LLEN list" + key() + " & GET " + key(), "MGET " + key() + " " + key() + " & SCARD set" + key(),
				}[r.IntN(kinds)]
				if i > 0 && strings.HasPrefix(lines[i-1], "EVAL") && r.IntN(2) == 0 { // another call of the same script
					lines[i] = lines[i-1][:strings.LastIndex(lines[i-1], " ")+1] + key()
				}
			}
			done := map[int]bool{} // the numbered writes that have taken effect
			c.after = func(cmd request.Command) {
				if !slices.Contains([]string{"set", "rpush", "sadd"}, cmd.Spec.Name) {
					return
				}
				var number int
				fmt.Sscan(string(cmd.Args[2]), &number)
				done[number] = true
				if cmd.Spec.Name == "set" && (!c.rules.Ordered || AlwaysWritable(c.slots, &cmd)) || c.rules.Unordered {
					return
				}
				earlier := lines[:number]
				for len(earlier) > 0 && !c.rules.Ordered && strings.HasPrefix(earlier[len(earlier)-1], string(cmd.Args[0])) {
					earlier = earlier[:len(earlier)-1]
				}
				for i, line := range earlier {
					if name, _, _ := strings.Cut(line, " "); !done[i] && (name == "SET" || name == "RPUSH" || name == "SADD") {
						t.Fatalf("seed %d: %q has overtaken %q in %q\nsent %q", seed, lines[number], line, lines, c.sent)
					}
				}
			}
			*splits = 0
			if got, wanted := c.run(lines...), whole.run(lines...); !slices.Equal(got, wanted) {
				t.Fatalf("seed %d: %q\nanswer %q\nwant   %q\nsent %q", seed, lines, got, wanted, c.sent)
			}
		}
	}
}

func TestQuestions(t *testing.T) {
	c := newCluster(4)
	a, a2, b := c.key("a", 2), c.key("aa", 2), c.key("b", 1)
	names := strings.NewReplacer("A2", a2, "A", a, "B", b)
	for _, test := range []struct{ command, questions, first string }{
		{"brpop A B A2 0", "[_elements 0 0 list A A2] [_elements 0 0 list B]", "[brpop A 0]"},
		{"bzmpop 0 3 A A2 B min count 2", "[_elements 0 0 zset A A2] [_elements 0 0 zset B]", "[bzmpop 0 2 A A2 min count 2]"},
		{"blmove A B left left 0", "[_elements 0 0 list A]", "[]"},
		{"xreadgroup group g c block 0 streams B A > 5", "[_entries 0 0 1 B > g] [_entries 0 0 1 A 5 g]", "[]"},
	} {
		cmd := parse(names.Replace(test.command))
		var got []string
		for _, q := range Questions(c.slots, request.NewCommand(cmd.Spec.Blocking.Condition(cmd.Args, 0, 0)...)) {
			got = append(got, fmt.Sprintf("%s", q.Condition.Args))
		}
		first, _ := FirstKeys(c.slots, cmd)
		want(t, test.command, []string{strings.Join(got, " "), fmt.Sprintf("%s", first.Args)}, names.Replace(test.questions), names.Replace(test.first))
	}
}

func (c *cluster) makeWritable(prefix string) {
	c.slots = c.slots.WithLayout(&slot.Layout{Writable: []slot.Writable{{Keyspace: slot.Keyspace{Prefix: prefix}, Phase: slot.Open}}})
}

// A bulk load takes few commits, each of which the coordinator can divide.
func TestOrderedBulkLoads(t *testing.T) {
	c, run := coordinated(4)
	c.rules.Ordered = true
	run(strings.Repeat("SET @0 1; SET @1 1;", maxJointCommands))
	if all := "C:" + strings.Repeat(" set", maxJointCommands); !slices.Equal(c.sent, []string{all, all}) {
		t.Errorf("%d writes take %d waves", 2*maxJointCommands, len(c.sent))
	}
	c.before = func(q *request.Request) *request.Failure {
		if _, size := request.Clone(q.Commands); size > maxRunBytes {
			t.Errorf("a request takes %d bytes at the coordinator", size)
		}
		return nil
	}
	run(strings.Repeat("MSET"+strings.Repeat(" @0 1 @1 1", 10)+";", 3000))
}

// Always-writable keys neither take a wave for each write, nor fail with the coordinator.
func TestOrderBesideAlwaysWritableKeys(t *testing.T) {
	c, run := coordinated(4)
	c.rules.Ordered = true
	c.makeWritable("cart:")
	run("SET cart:{@0} 1; SET cart:{@1} 1; SET cart:{@2} 1; SET cart:{@0} 2; SET @3 1")
	want(t, "only such keys", c.sent, "0: set set, 1: set, 2: set", "3: set")
	run(strings.Repeat("SET @1 1; INCR cart:{@2}; SET @3 1;", 100))
	if len(c.sent) > 3 {
		t.Errorf("a pipeline that alternates takes %d waves", len(c.sent))
	}
	const four = "SET @0 1; SET @1 1; SET @2 1; SET @3 1; "
	want(t, "behind a command on its key", run(four + "MSET cart:{@2} 7 @1 1; INCR cart:{@2}")[5:], ":8")
	c.down(request.NoMajority, 0)
	want(t, "without a coordinator", words(run(four + "INCR cart:{@2}; GET cart:{@2}; INCR cart:{@2}"))[3:], "-UNCERTAIN", ":9", "$1", ":10")
}
