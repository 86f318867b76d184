package differential

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// Programs and administrators get the decisions, replies and errors of Redis. Quord has the texts of Redis 7.2, as Valkey does.
func TestUsersAgreeWithRedis(t *testing.T) {
	short.Skip(t, short.Program)
	if _, err := cluster.Binary(); err != nil { // so that the start does not include the build
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 1, Tablets: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	addr := c.Nodes[0].Addr
	t.Run("replies", func(t *testing.T) { compareDialogue(t, newTestRedis(t), dialNode(t, addr), asRedis70) })
	t.Run("replies of Valkey", func(t *testing.T) { compareDialogue(t, newTestValkey(t), dialNode(t, addr), asValkey) })
	t.Run("random rules", func(t *testing.T) { compareDecisions(t, newTestRedis(t), dialNode(t, addr)) })
	t.Run("names", func(t *testing.T) { nameAllCommands(t, newTestRedis(t), dialNode(t, addr)) })
	t.Run("names of Valkey", func(t *testing.T) { nameAllCommands(t, newTestValkey(t), dialNode(t, addr)) })
	t.Run("names of Redis 8", func(t *testing.T) { nameAllCommands(t, newTestRedis8(t), dialNode(t, addr)) })
	t.Run("databases", func(t *testing.T) { compareDatabaseRules(t, newTestValkey(t), addr) })
	t.Run("users.acl", func(t *testing.T) { loadFileOfRedis(t, addr) })
}

// dialogue has commands with commas between their words, or else with spaces.
var dialogue = []string{
	"acl log reset", "acl setuser a", "acl list", "acl getuser a", "acl getuser nobody", "acl getuser default", "acl users", "acl whoami",
	"acl setuser a on >p >q <q ~k* %R~r* %W~w* %W~r* &c* +GET", "acl,setuser,a,(+set ~s*),(+del,%W~d*)", "acl getuser a", "acl list",
	"acl setuser a foo", "acl setuser a +nope", "acl setuser a +@nope", "acl setuser a +config|nope", "acl setuser a +config|get|x",
	"acl setuser a -get|x", "acl setuser a +get|", "acl setuser a allkeys ~x", "acl setuser a allchannels &x", "acl setuser a <zz",
	"acl setuser a #abc", "acl setuser a !abc", "acl setuser a (+get", "acl setuser a (on)", "acl,setuser,a,~a b", "acl setuser a %X~a",
	"acl,setuser,a,", "acl,setuser,a b", "acl setuser", "acl setuser b %R~* %W~* () %RW~* & skip-sanitize-payload", "acl getuser b",
	"acl setuser c +@all -config +config|get nocommands +select|0", "acl list", "acl deluser default", "acl deluser x b b c", "acl deluser",
	"acl dryrun a set x y", "acl dryrun a get x", "acl dryrun a get", "acl dryrun a nope", "acl dryrun a config nope", "acl dryrun zz get x",
	"acl dryrun a select 1", "acl dryrun a config set a b", "acl dryrun a get k", "acl dryrun a auth x", "acl dryrun a",
	"acl log x", "acl log -1", "acl log 1 2", "acl log", "client kill user zz", "client kill user a",
	"acl setuser a +acl +eval +multi +exec +sort +publish +subscribe +psubscribe +watch +unwatch +set -@dangerous +sort +acl",
	"acl dryrun a publish x y", "auth p", "auth a bad", "hello 3 auth nobody p", "auth a p", "acl whoami",
	"set k 1", "set x 1", "set w 1", "set w 1 get", "set s 1", "get s", "get x", "get x", "ping", "publish c1 m", "publish x m",
	"subscribe c1 x", "psubscribe c1*", "watch x", "watch w", "unwatch", "acl log 20",
	"eval,return redis.pcall('get'\x00'x'),0", "eval,return redis.pcall('incr'\x00'k'),0", "eval,return redis.pcall('publish'\x00'x'\x00'm'),0",
	"eval,return redis.call('get'\x00'k'),0", "eval,return 1,1,x", "eval,return 1,1,w", "eval,return redis.acl_check_cmd('get'\x00'x'),0",
	"eval,return redis.acl_check_cmd('get'\x00'k'),0", "multi", "get x", "get k", "exec", "acl log 5",
	"sort k2 by a*", "sort k2 get a*", "sort k2 by nosort", "sort k2 store x", "multi", "sort k2 by a*", "get k", "exec",
	"acl setuser a -exec", "multi", "exec", "get k", "auth default x", "acl whoami", "acl setuser a reset", "acl getuser a",
	"auth a p", "acl deluser a", "del k w s",
}

type rewrite struct {
	pattern *regexp.Regexp
	with    string
}

func rewrites(pairs ...string) (all []rewrite) {
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, rewrite{regexp.MustCompile(pairs[i]), pairs[i+1]})
	}
	return all
}

// These rewrite both replies. Quord shows slow hashes and repeats no secret in an error.
var (
	asAny = rewrites(
		`(pbkdf2-sha256:\d+:\w+:)?[0-9a-f]{64}`, "HASH", `modifier '([<#!])[^']*'`, "modifier '$1'",
		`"age-seconds" "[0-9.e-]+" "client-info" "[^"]*"( "entry-id" [^\]}]*)?`, "", `"object" "(?i:auth|hello)"`, "LOGIN",
	)
	asValkey  = append(rewrites(` alldbs`, "", ` "databases" "alldbs"`, ""), asAny...)
	asRedis70 = append(rewrites(
		` "sanitize-payload"| sanitize-payload`, "", `(?i:this user) has`, "User a has",
		`User a has no permissions to access one of the (key|channel)s used as arguments`, "No permissions to access a $1",
		`The user executing the script can't access at least one of the keys mentioned in the command arguments`, "ACL failure in script: No permissions to access a key",
		`The user executing the script can't publish to the channel mentioned in the command`, "ACL failure in script: No permissions to access a channel",
		`The user executing the script can't run this command or subcommand`, "ACL failure in script: User a has no permissions to run the 'incr' command",
	), asAny...)
)

func readable(t *testing.T, reply []byte, as []rewrite) string {
	t.Helper()
	v, _, err := resp.Parse(reply)
	if err != nil {
		t.Fatal(err)
	}
	text := string(reply[:1]) + v.String()
	for _, r := range as {
		text = r.pattern.ReplaceAllString(text, r.with)
	}
	return text
}

func compareDialogue(t *testing.T, reference, node *Redis, as []rewrite) {
	compareLines(t, reference, node, dialogue, as)
}

func compareLines(t *testing.T, reference, node *Redis, lines []string, as []rewrite) {
	for _, line := range lines {
		words := strings.Fields(line)
		if strings.Contains(line, ",") {
			words = strings.Split(line, ",")
		}
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "\x00", ",") // a comma in a script
		}
		if want, got := readable(t, do(t, reference, words...), as), readable(t, do(t, node, words...), as); got != want {
			t.Errorf("%q\nwant: %s\ngot:  %s", words, want, got)
		}
	}
}

// randomRules returns rules about the keys and the commands of some sample commands.
func randomRules(random *rand.Rand, samples [][]string) (rules []string) {
	pick := func(of ...string) string { return of[random.IntN(len(of))] }
	open := false
	for range 1 + random.IntN(10) {
		sample := samples[random.IntN(len(samples))]
		word := strings.Map(func(r rune) rune {
			if r <= ' ' || r > '~' || strings.ContainsRune(`"'()\`, r) {
				return '?'
			}
			return r
		}, sample[min(1, len(sample)-1)])
		word = word[:min(len(word), 20)]
		pattern := pick("*", word, word[:len(word)/2]+"*", "*"+word[len(word)/2:], "*[0-4]")
		rule := pick("+", "+", "-") + pick("@all", "@"+pick(categoriesOfRedis7...), "@"+pick("read", "write", "slow", "fast"), sample[0], sample[0]+"|"+word)
		switch random.IntN(8) {
		case 0, 1, 2:
			rule = pick("~", "%R~", "%W~", "%RW~") + pattern
		case 3:
			rule = pick("&"+pattern, "&"+pattern, "resetkeys", "resetchannels", "allcommands")
		case 4:
			if open = !open; open {
				rule = "(" + rule
			} else {
				rule += ")"
			}
		}
		rules = append(rules, rule)
	}
	if open {
		rules = append(rules, ")")
	}
	return rules
}

// sampleCommands returns commands of all groups that Redis 7.0 has.
func sampleCommands(t *testing.T, redis *Redis) (samples [][]string) {
	for _, line := range []string{
		"publish c1 m", "spublish c2 m", "subscribe c1 c2", "ssubscribe c1", "psubscribe c*", "psubscribe *", "unsubscribe c1", "select 0", "select 1",
		"config get x", "config set a b", "client list", "client id", "command count", "command", "watch k1 k2", "keys *", "flushall", "hello",
	} {
		samples = append(samples, strings.Fields(line))
	}
	must(t, redis, "ACL SETUSER all +@all ~* &*")
	for _, group := range []string{"", "hash", "list", "set", "sorted-set", "stream", "geo", "hyperloglog", "bitmap", "scripting"} {
		commands := gen.New(gen.Config{Seed: *seed, UpTo: gen.Redis70, Now: 1_000_000, MaxValue: 64, Group: group})
		for range 150 {
			args := commands.Next()
			spec, _ := command.Check(args, nil)
			// DRYRUN of Redis does not look at the patterns of SORT, its %R~* misses the empty key, and keys of invalid commands do not matter.
			if spec != nil && !slices.Contains(words(args), "") && !spec.Derived && spec.Needs(args) == 1 && do(t, redis, append([]string{"COMMAND", "GETKEYS"}, words(args)...)...)[0] == '*' {
				samples = append(samples, words(args))
			}
		}
	}
	return samples
}

func compareDecisions(t *testing.T, redis, node *Redis) {
	random, samples, decisions := rand.New(rand.NewPCG(*seed, 0)), sampleCommands(t, redis), map[string]int{}
	for range 120 {
		set := append([]string{"ACL", "SETUSER", "a", "reset", []string{"+@all", "-@all"}[random.IntN(2)]}, randomRules(random, samples)...)
		want, got := do(t, redis, set...), do(t, node, set...)
		if string(want) != string(got) {
			t.Fatalf("%q\nredis: %q\nquord: %q", set, want, got)
		}
		if want[0] == '-' {
			continue
		}
		for range 100 {
			try := append([]string{"ACL", "DRYRUN", "a"}, samples[random.IntN(len(samples))]...)
			want, got := readable(t, do(t, redis, try...), asRedis70), readable(t, do(t, node, try...), asRedis70)
			// Of several refused keys, either may be named.
			if end := len(want) - 4; want[end:] != got[len(got)-4:] || !strings.HasSuffix(want, ` key"`) && want != got {
				t.Fatalf("%q\n%.200q\nredis: %s\nquord: %s", set, try, want, got)
			}
			decisions[want[len(want)-4:]]++
		}
	}
	if decisions[`"OK"`] < 100 || decisions[`key"`] < 100 || decisions[`and"`] < 100 {
		t.Errorf("some decisions are rare: %v", decisions)
	}
	must(t, node, "ACL DELUSER a")
}

// Existing rules name commands that Quord lacks, such as -debug.
func nameAllCommands(t *testing.T, reference, node *Redis) {
	names, _, err := resp.Parse(do(t, reference, "COMMAND", "LIST"))
	if err != nil || len(names.Elems) < 300 {
		t.Fatalf("%d commands, %v", len(names.Elems), err)
	}
	var file strings.Builder
	for i, name := range names.Elems {
		fmt.Fprintf(&file, "user u%d +%s -%[2]s\n", i, name.Text)
	}
	if reply := do(t, node, "QUORD.USERS", "LOAD", file.String(), "DRYRUN"); reply[0] == '-' {
		t.Errorf("%s", reply)
	}
}

// The file that Redis has saved gives the same passwords and rights.
func loadFileOfRedis(t *testing.T, addr string) {
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	redis := startProcess(t, "redis-server", "aclfile "+file)
	must(t, redis.Redis, "ACL SETUSER app on >secret ~app:* &news +@all -@dangerous +info -debug (%%R~shared:* +get)")
	must(t, redis.Redis, "ACL SETUSER replica on nopass +psync +replconf +ping")
	must(t, redis.Redis, "ACL SAVE")
	verb(t, 0, "stored app\nstored default\nstored replica\n", "users", "load", file, "--addr", addr)
	node := dialNode(t, addr)
	for _, line := range []string{"AUTH app wrong", "AUTH app secret", "SET app:1 v", "GET shared:1", "SET shared:1 v", "FLUSHALL", "PUBLISH news m"} {
		if want, got := say(t, redis.Redis, "%s", line), say(t, node, "%s", line); want[0] != got[0] {
			t.Errorf("%s\nredis: %q\nquord: %q", line, want, got)
		}
	}
	verb(t, 0, "v", "get", "app:1", "--addr", addr, "--user", "app", "--password", "secret")
	verb(t, 1, "NOPERM", "get", "other", "--addr", addr, "--user", "app", "--password", "secret")
	verb(t, 1, "NOPERM", "users", "dump", "--addr", addr, "--user", "replica")
	verb(t, 0, "user app on sanitize-payload #pbkdf2-sha256:", "users", "dump", "--addr", addr)
}

// categoriesOfRedis7 lacks the categories of the modules of Redis 8.
var categoriesOfRedis7 = (eval.JSONCategory - 1).Names()
