package family

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// node feeds a Detector as sessions do.
type node struct {
	Detector
	sampler   Sampler
	layout    *slot.Layout
	now, next time.Duration
	proposed  []Proposal // at the last tick
	ever      []string
	asked     []string
	queues    map[int]*eval.Transaction // by connection
}

// at advances the time.
func (n *node) at(now time.Duration) {
	for n.now = now; n.next <= now; n.next += interval {
		n.proposed = n.Tick(n.next, n.layout, n.asked)
		for _, p := range n.proposed {
			if !slices.Contains(n.ever, p.Prefix) {
				n.ever = append(n.ever, p.Prefix)
			}
		}
	}
}

// send takes the commands that a connection has sent at once.
func (n *node) send(conn int, commands ...[][]byte) {
	var keys [][]byte
	for _, args := range commands {
		spec, queue := command.Lookup(args[0]), n.queues[conn]
		switch {
		case spec.Name == "multi":
			if n.queues == nil {
				n.queues = map[int]*eval.Transaction{}
			}
			n.queues[conn] = new(eval.Transaction)
		case spec.Name == "exec":
			args = queue.Encode(slices.ContainsFunc(queue.Commands, func(c eval.Command) bool { return c.Spec.IsWrite() }))
			n.Note(&n.sampler, 0, command.Find(args[0]), args)
			delete(n.queues, conn)
		case spec.Where != eval.Tablet:
		case queue != nil:
			queue.Commands = append(queue.Commands, eval.Command{Spec: spec, Args: args})
		default:
			n.Note(&n.sampler, 0, spec, args)
			if key, ok := WrittenKey(spec, args); ok {
				keys = append(keys, key)
			}
		}
	}
	if len(keys) == len(commands) && len(keys) > 1 && len(keys) <= MaxPipeline {
		n.NotePipeline(&n.sampler, 0, keys)
	}
}

// run sends the pipelines that next returns, rate in each second. Their commands are separated by semicolons.
func (n *node) run(d time.Duration, rate int, next func(i int) string) {
	begun := n.now
	for i := range int(d.Seconds() * float64(rate)) {
		n.at(begun + time.Duration(i)*time.Second/time.Duration(rate))
		var commands [][][]byte
		for text := range strings.SplitSeq(next(i), ";") {
			var args [][]byte
			for _, word := range strings.Fields(text) {
				args = append(args, []byte(word))
			}
			commands = append(commands, args)
		}
		n.send(0, commands...)
	}
	n.at(begun + d)
}

// burst holds the commands of a trace that one connection has sent within a millisecond or two.
type burst struct {
	at       time.Duration
	conn     int
	commands [][][]byte
}

func readTrace(t *testing.T, name string) (trace []burst) {
	text, err := os.ReadFile("testdata/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		var ms, conn int
		if _, err := fmt.Sscan(line, &ms, &conn); err != nil {
			t.Fatal(line, err)
		}
		var args [][]byte
		for rest := line[strings.IndexByte(line, '"'):]; rest != ""; {
			quoted, err := strconv.QuotedPrefix(rest)
			if err != nil {
				t.Fatal(line, err)
			}
			arg, _ := strconv.Unquote(quoted)
			args, rest = append(args, []byte(arg)), strings.TrimPrefix(rest[len(quoted):], " ")
		}
		at := time.Duration(ms) * time.Millisecond
		if last := len(trace) - 1; last < 0 || trace[last].conn != conn || at-trace[last].at > time.Millisecond {
			trace = append(trace, burst{at: at, conn: conn})
		}
		trace[len(trace)-1].commands = append(trace[len(trace)-1].commands, args)
	}
	return trace
}

// replay repeats a trace for a time, faster by a factor.
func (n *node) replay(trace []burst, d time.Duration, faster int) {
	for end := n.now + d; n.now < end; clear(n.queues) {
		begun := n.now
		for _, b := range trace {
			n.at(begun + b.at/time.Duration(faster))
			if n.queues[b.conn] != nil || !strings.EqualFold(string(b.commands[0][0]), "exec") {
				n.send(b.conn, b.commands...)
			}
		}
	}
}

func prefixes(proposals []Proposal) (all []string) {
	for _, p := range proposals {
		all = append(all, p.Prefix)
	}
	slices.Sort(all)
	return all
}

// The traces have 5 to 20 jobs a second. Job queues with their default names get their keys together within seconds, at low and high rates. Afterwards nothing more is proposed.
func TestTheFamiliesOfJobQueues(t *testing.T) {
	for name, want := range map[string][]string{"bullmq": {"bull:mail:"}, "celery": {"celery", "unacked"}, "sidekiq": {"queue"}} {
		for _, faster := range []int{3, 200} {
			trace := readTrace(t, name)
			var n node
			n.replay(trace, 6*time.Second, faster)
			if len(n.ever) > 0 {
				t.Errorf("%s, %d times as fast: %q are proposed too early", name, faster, n.ever)
			}
			n.replay(trace, 6*time.Second, faster)
			if got := prefixes(new(Cluster).Choose([][]Proposal{n.proposed})); !slices.Equal(got, want) {
				t.Errorf("%s, %d times as fast: %q are chosen of %v, want %q", name, faster, got, n.proposed, want)
			}
			n.layout = &slot.Layout{Version: 1}
			for _, p := range want {
				n.layout.Kept = slot.With(n.layout.Kept, slot.Keyspace{Prefix: p}, true)
			}
			n.replay(trace, 10*time.Second, faster)
			if got := new(Cluster).Choose([][]Proposal{n.proposed}); len(got) > 0 {
				t.Errorf("%s, %d times as fast: %v are still chosen", name, faster, got)
			}
		}
	}
}

// Keys that gain from many nodes must stay spread, and a family must be what its commands have in common.
func TestWhatIsProposed(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	popular := rand.NewZipf(r, 1.01, 1, 100_000)
	random := func(format string) func(int) string {
		return func(int) string {
			text := format
			for strings.Contains(text, "#") {
				text = strings.Replace(text, "#", strconv.FormatUint(popular.Uint64(), 10), 1)
			}
			return text
		}
	}
	each := func(n int, rare, usual string) func(int) string {
		return func(i int) string {
			if i%n == 0 {
				return random(rare)(i)
			}
			return random(usual)(i)
		}
	}
	long := strings.Repeat("x", 200)
	for _, c := range []struct {
		name string
		next func(int) string
		want string
	}{
		{"a cache", each(5, "SETEX cache:# 60 v", "GET cache:#"), ""},
		{"a cache with transactions", random("MULTI; SET cache:# v; SET cache:# v; EXEC"), ""},
		{"a cache with pipelines", random("SET cache:# v; SET cache:# v; SET cache:# v"), ""},
		{"a cache with MSET and DEL of one key", each(2, "MSET cache:all v cache:# v", "DEL cache:all cache:#"), ""},
		{"a cache with an index, in rare transactions", each(20, "MULTI; SET cache:# v; SADD cache:index k; EXEC", "GET cache:#"), ""},
		{"a cache with an index, in pipelines", func(i int) string { return fmt.Sprintf("SET cache:%d v; SADD cache:index k", i) }, ""},
		{"transfers between accounts", random("EVALSHA s 2 account:# account:#"), ""},
		{"reads", random("SINTER tags:all tags:#"), ""},
		{"tags", random("RENAME user:{1} user:{#}"), ""},
		{"a short prefix", random("LMOVE q:in q:# LEFT LEFT"), ""},
		{"nothing in common", random("MULTI; INCR visits; SET page:# v; EXEC"), ""},
		{"no UTF-8", random("LMOVE \xff\xfe\xfd:in \xff\xfe\xfd:# LEFT LEFT"), ""},
		{"a key in a third of the commands", each(3, "RENAME job:new job:#", "RENAME job:a# job:b#"), ""},

		{"a key in two thirds of the commands", each(3, "RENAME job:a# job:b#", "RENAME job:new job:#"), "job:"},
		{"an index in frequent transactions", each(5, "MULTI; SET doc:# v; SADD doc:index k; EXEC", "GET doc:#"), "doc:"},
		{"the last colon", random("LMOVE app:mail:wait app:mail:work# LEFT LEFT"), "app:mail:"},
		{"a wait", random("XREAD BLOCK 0 STREAMS feed:a feed:b 0 0"), "feed:"},
		{"within a character", random("RENAME caféé caféè"), "café"},
		{"long keys", random("RENAME " + long + "a " + long + "b"), long[:slot.MaxFamily]},
	} {
		for _, rate := range []int{200, 3000} {
			var n node
			n.run(16*time.Second, rate, c.next)
			if got := strings.Join(n.ever, " "); got != c.want {
				t.Errorf("%s, %d a second: %q, want %q", c.name, rate, got, c.want)
			}
		}
	}
}

// A script that runs once must not move keys for good, and the rate decides about that.
func TestAProposalNeedsTenSeconds(t *testing.T) {
	job := func(int) string { return "LMOVE job:wait job:work LEFT LEFT" }
	var n node
	for range 5 {
		n.run(4*time.Second, 1000, job)
		n.at(n.now + 6*time.Second)
	}
	if len(n.ever) > 0 || n.watching.Load() {
		t.Errorf("bursts lead to %q, and leave %d candidates", n.ever, len(n.candidates))
	}
	for _, rate := range []int{5, 50, 20_000} {
		n.run(14*time.Second, rate, job)
		if len(n.proposed) != 1 || int(n.proposed[0].Rate) < rate*9/10 || int(n.proposed[0].Rate) > rate*11/10 {
			t.Errorf("%d commands a second: %v", rate, n.proposed)
		}
	}
}

// Many queues are found together, also among countless prefixes that occur once. These take bounded memory.
func TestManyFamilies(t *testing.T) {
	var n node
	n.run(30*time.Second, 10_000, func(i int) string {
		if len(n.candidates) > maxCandidates {
			t.Fatalf("%d candidates", len(n.candidates))
		}
		if i%2 == 0 {
			return fmt.Sprintf("RENAME user:%d:a user:%[1]d:b", i)
		}
		return fmt.Sprintf("LMOVE bull:%d:wait bull:%[1]d:active LEFT LEFT", i/2%24)
	})
	if got := prefixes(n.proposed); len(got) != 24 || !strings.HasPrefix(got[23], "bull:") {
		t.Errorf("%q", got)
	}
}

// One node cannot judge a prefix alone. The clients of another node may use its keys as a cache, or together with tags.
func TestAllNodesHaveASay(t *testing.T) {
	for _, c := range []struct {
		name, there string
		rates       [2]int // of the transactions at the first node, and of the commands at the second
		learned     bool
	}{
		{"other keys", "GET page:%d", [2]int{50, 3000}, true},
		{"some reads", "GET user:%d", [2]int{50, 200}, true},
		{"half of the rate at each", "MULTI; SET user:%d v; SADD user:index k; EXEC", [2]int{6, 6}, true},
		{"too rare", "GET page:%d", [2]int{6, 6}, false},
		{"a cache", "GET user:%d", [2]int{50, 3000}, false},
		{"tags alone", "RENAME {user:%d}:a {user:%[1]d}:b", [2]int{50, 20}, true},
		{"writes with a tag", "MULTI; SADD {user:%d}:cart v; INCR user:%[1]d; EXEC", [2]int{50, 2}, false},
		{"reads with a tag", "MGET user:%d {user:%[1]d}:cart", [2]int{50, 200}, false},
	} {
		var cluster Cluster
		var nodes [2]node
		learned, count := false, 0
		for range 15 {
			for i, text := range []string{"MULTI; SET user:%d v; SADD user:index k; EXEC", c.there} {
				nodes[i].run(interval, c.rates[i], func(int) string { count++; return fmt.Sprintf(text, count) })
			}
			reports := [][]Proposal{nodes[0].proposed, nodes[1].proposed}
			nodes[0].asked, nodes[1].asked = cluster.Asked(reports), cluster.Asked(reports)
			learned = learned || slices.Contains(prefixes(cluster.Choose(reports)), "user:")
		}
		if learned != c.learned {
			t.Errorf("%s: learned is %v, with the reports %v and %v", c.name, learned, nodes[0].proposed, nodes[1].proposed)
		}
	}
}
