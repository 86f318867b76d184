package command_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

func rightsOf(t testing.TB, rules string) *acl.Rights {
	t.Helper()
	r, err := command.RuleTable().ParseRights(rules)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// spy notes the keys that a command uses.
type spy struct {
	*memview.View
	used map[string]bool
}

func (s spy) Get(key []byte) (record.Record, bool) {
	s.used[string(key)] = true
	return s.View.Get(key)
}

func (s spy) Put(key []byte, r record.Record) { s.used[string(key)] = true; s.View.Put(key, r) }

func (s spy) Delete(key []byte) { s.used[string(key)] = true; s.View.Delete(key) }

// A key that the check overlooks is open to every user.
func TestEveryKeyThatACommandUsesIsChecked(t *testing.T) {
	checked := 0
	try := func(v *memview.View, args [][]byte) {
		s, seen := command.Resolve(args), spy{v, map[string]bool{}}
		if s == nil || s.IsScript() || s.Flags&eval.Internal != 0 {
			return
		}
		run(seen, args)
		for key := range seen.used {
			others := "+@all"
			for _, arg := range args {
				if string(arg) != key && len(arg) < 32 && len(others) < acl.MaxUser/2 && !strings.ContainsAny(string(arg), "*?[\\ \t\n\v\f\r\x00") {
					others += " ~" + string(arg)
				}
			}
			checked++
			if s.CheckRights(rightsOf(t, others), 0, args).Reason != acl.NoKey {
				t.Fatalf("%s uses the key %q without the right", gen.Format(args), key)
			}
		}
	}
	for _, group := range allGroups {
		commands := gen.New(gen.Config{Seed: 1, Now: 1_000_000, MaxValue: 4096, Group: group})
		view := &memview.View{Time: 1_000_000, Max: 4096}
		for range 1000 {
			try(view, commands.Next())
		}
	}
	view := &memview.View{Time: 1_000_000, Max: 4096}
	for _, line := range []string{ // values that look like keywords
		"rpush l 1", "sort l store secret get store alpha", "sort l store store asc", "sort l by w_*", "geoadd g 1 1 m",
		"georadius g 1 1 5 km store store asc", "georadiusbymember g store 5 km store secret", "xgroup create secret g 0 mkstream",
		"xreadgroup noack noack group g streams streams secret >",
	} {
		try(view, words(line))
	}
	if checked < 5000 {
		t.Errorf("only %d keys were checked", checked)
	}
}

// restricted evaluates a script with the rights of the user u.
func restricted(t *testing.T, v eval.View, rules string, args ...string) string {
	var plain [][]byte
	for _, a := range args {
		plain = append(plain, []byte(a))
	}
	s, sent := command.Resolve(plain).Restricted(plain, command.Caller("u", rightsOf(t, rules)))
	return string(command.Evaluate(v, s, sent, nil))
}

func TestAScriptCannotUseAnUndeclaredKeyWithoutTheRight(t *testing.T) {
	v := &memview.View{Max: 4096}
	reply := restricted(t, v, "+@all ~a", "eval", "redis.call('set', KEYS[1], ARGV[1]) return redis.call('set', 'b', 1)", "1", "a", "x")
	if got := run(v, words("mget a b")); got != "*2\r\n$1\r\nx\r\n_\r\n" || !strings.HasPrefix(reply, "-ERR ACL failure in script") {
		t.Errorf("the script has written an undeclared key: it answers %q, and a and b are %q", reply, got)
	}
}

// A replica may know a newer version of the user than the entry has, or an older one.
func TestAReplicaUsesTheRightsInTheEntry(t *testing.T) {
	v := &memview.View{Max: 4096}
	for _, rules := range []string{"+@all ~k", "+@all ~other", "+@all ~k"} {
		reply := restricted(t, v, rules, "eval", "return redis.call('set', 'k', 1)", "0")
		if (reply == "+OK\r\n") != (rules == "+@all ~k") {
			t.Errorf("the replica has used other rights than those of the entry, %s: %q", rules, reply)
		}
	}
}

// Replicas of two versions must agree on the calls that a rule allows. The file lists the commands of scripts when it was written.
func TestCategoriesAndKeyFlagsArePartOfTheFormat(t *testing.T) {
	pinned, err := os.ReadFile("testdata/rights.txt")
	if err != nil {
		t.Fatal(err)
	}
	now := map[string]string{}
	for _, s := range everything() {
		now[s.FullName()] = fmt.Sprintf("%s %s (%s) (%s)", s.FullName(), s.ACL().Names(), s.KeyFlags, s.OtherKeyFlags)
	}
	for line := range strings.SplitSeq(strings.TrimSpace(string(pinned)), "\n") {
		if name, _, _ := strings.Cut(line, " "); now[name] != line {
			t.Errorf("the rights of a command have changed without a new format:\n was %s\n is  %s", line, now[name])
		}
	}
}

const tenPatterns = "+@read +@write ~a:* ~b:* ~c:* ~d:* ~e:* ~f:* ~g:* ~h:* ~i:* ~key:*"

func TestACheckDoesNotAllocate(t *testing.T) {
	r := rightsOf(t, tenPatterns)
	for _, line := range []string{"get key:1", "set key:1 v", "mget key:1 key:2"} {
		args := words(line)
		s := command.Resolve(args)
		if n := testing.AllocsPerRun(10, func() { s.CheckRights(r, 0, args) }); n != 0 {
			t.Errorf("the check of %s allocates %v times", line, n)
		}
	}
}

func BenchmarkCheckRights(b *testing.B) {
	r, args := rightsOf(b, tenPatterns), words("get key:000012345")
	s := command.Resolve(args)
	for b.Loop() {
		s.CheckRights(r, 0, args)
	}
}

func TestReadingAndWritingIncludeNoAdministration(t *testing.T) {
	program := rightsOf(t, "~* &* +@read +@write")
	for _, s := range command.List() {
		allowed := s.CheckRights(program, 0, [][]byte{[]byte(s.Name), []byte("invoice:")}).Reason == acl.Allowed
		if s.Flags&eval.Admin != 0 && allowed || s.Name == "quord.append" && !allowed {
			t.Errorf("%s is allowed: %t", s.Name, allowed)
		}
	}
}

// A file of users from Redis 8 loads, and gives the same rights to the commands that Quord has. A misspelt name stays an error.
func TestRulesMayNameCommandsOfRedis8(t *testing.T) {
	const rules = "+@read +gcra -arget +vadd +ts.get -ft.config|set -hotkeys|start -cluster|migration +@timeseries -@search"
	users, err := command.RuleTable().ParseFile("user a on ~* "+strings.ToUpper(rules), nil)
	if err != nil || !strings.HasSuffix(users[0].Line(), rules) {
		t.Fatalf("%v, %v", users, err)
	}
	for _, s := range command.List() {
		args := words(s.Name + " k")
		if got, want := s.CheckRights(&users[0].Rights, 0, args), s.CheckRights(rightsOf(t, "~* +@read -@search"), 0, args); got.Reason != want.Reason {
			t.Errorf("%s: %v, want %v", s.Name, got.Reason, want.Reason)
		}
	}
	for _, rule := range []string{"-flushal", "-jsonget", "-@jsons", "-json.delete", "-bf.ad", "-cluster|migrations"} {
		if _, err := command.RuleTable().ParseFile("user a "+rule, nil); err == nil {
			t.Errorf("%s is accepted", rule)
		}
	}
}

// The rights in a log entry may name commands that this release lacks.
func TestStoredRulesMayNameUnknownCommandsOfAType(t *testing.T) {
	del, get := words("json.del k"), words("json.get k")
	for rules, want := range map[string]bool{"-json.delete": true, "-json.delete -json.del": false, "-@json +json.get": false} {
		r := rightsOf(t, "~* +@all "+rules)
		if got := command.Resolve(del).CheckRights(r, 0, del).Reason == acl.Allowed; got != want {
			t.Errorf("%s allows JSON.DEL: %t", rules, got)
		}
		if command.Resolve(get).CheckRights(r, 0, get).Reason != acl.Allowed {
			t.Errorf("%s forbids JSON.GET", rules)
		}
	}
}

// The category of a module has all its commands, and no others.
func TestCategoriesOfModules(t *testing.T) {
	for category, prefix := range map[string]string{"json": "json.", "bloom": "bf.", "cuckoo": "cf.", "cms": "cms.", "topk": "topk."} {
		r, members := rightsOf(t, "~* +@"+category), 0
		for _, s := range command.List() {
			if !strings.HasPrefix(s.Name, prefix) {
				if s.ACL()&eval.CategoryOf([]byte(category)) != 0 {
					t.Errorf("%s is in @%s", s.Name, category)
				}
				continue
			}
			members++
			args := words(s.Name + " memory k k") // the categories of JSON.DEBUG are those of its subcommands
			if command.Resolve(args).CheckRights(r, 0, args).Reason != acl.Allowed {
				t.Errorf("+@%s forbids %s", category, s.Name)
			}
		}
		if members == 0 {
			t.Errorf("@%s is empty", category)
		}
	}
}
