package acl

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
)

var testCommands = []Command{
	{"get", []string{"read"}},
	{"set", []string{"write"}},
	{"select", nil},
	{"publish", nil},
	{"config", []string{"slow"}},
	{"config|get", []string{"admin"}},
	{"config|set", []string{"admin"}},
}

var testTable = NewTable(testCommands, func(pattern, name []byte) bool {
	ok, _ := path.Match(string(pattern), string(name))
	return ok
})

// quickHash has the form of a slow hash.
func quickHash(sum [sha256.Size]byte, like string) string {
	if like == "" {
		like = "pbkdf2-sha256:1:" + strings.Repeat("0", 32) + ":"
	}
	return fmt.Sprintf("%s%x", saltOf(like), sha256.Sum256(sum[:]))
}

func userOf(t *testing.T, rules string) *User {
	t.Helper()
	u, err := testTable.NewUser().With(strings.Fields(rules), quickHash)
	if err != nil {
		t.Fatalf("%s: %v", rules, err)
	}
	return u
}

func TestOneSelectorMustMeetAllNeeds(t *testing.T) {
	const get, set, sel, publish, configGet = 0, 1, 2, 3, 5
	key := func(name string, access Access) []Key { return []Key{{[]byte(name), access}} }
	for _, c := range []struct {
		rules string
		needs Needs
		want  Reason
	}{
		{"", Needs{Command: get}, NoCommand},
		{"+@read ~a*", Needs{Command: get, Keys: key("ab", Read)}, Allowed},
		{"+@read -get ~a*", Needs{Command: get, Keys: key("ab", Read)}, NoCommand},
		{"+get ~a", Needs{Command: get, Keys: key("ab", Read)}, NoKey},
		{"+get ~a*", Needs{Command: get, Keys: key("", Read)}, NoKey},
		{"+get ~a?c", Needs{Command: get, Keys: key("abc", Read)}, Allowed},
		{"+get ~tenant:01:*", Needs{Command: get, Keys: key("tenant:02:x", Read)}, NoKey},
		{"+get ~tenant:01:*", Needs{Command: get, Keys: key("tenant:01:x", Read)}, Allowed},
		{"+set %R~*", Needs{Command: set, Keys: key("a", Write)}, NoKey},
		{"+set %R~a* %W~*a", Needs{Command: set, Keys: key("a", Read|Write)}, NoKey},
		{"+set %R~a* %W~a*", Needs{Command: set, Keys: key("a", Read|Write)}, Allowed},
		{"+get %W~a", Needs{Command: get, Keys: key("a", 0)}, Allowed},
		{"+get %R~*", Needs{Command: get, Keys: key("BY", ReadAll)}, Allowed},
		{"+get %W~* ~B*", Needs{Command: get, Keys: key("BY", ReadAll)}, NoKey},
		{"+get ~a (+set ~b)", Needs{Command: set, Keys: key("a", Write)}, NoKey},
		{"+get ~a (+set ~b)", Needs{Command: set, Keys: key("b", Write)}, Allowed},
		{"+get ~a (+get ~b)", Needs{Command: get, Keys: append(key("a", Read), key("b", Read)...)}, NoKey},
		{"+select|0", Needs{Command: sel, First: []byte("0")}, Allowed},
		{"+select|0", Needs{Command: sel, First: []byte("1")}, NoCommand},
		{"+select|0 -select", Needs{Command: sel, First: []byte("0")}, NoCommand},
		{"+config", Needs{Command: configGet}, Allowed},
		{"+@all -@admin", Needs{Command: configGet}, NoCommand},
		{"+publish &a*", Needs{Command: publish, Channels: [][]byte{[]byte("ab")}}, Allowed},
		{"+publish &a*", Needs{Command: publish, Channels: [][]byte{[]byte("ab*")}, Patterns: true}, NoChannel},
		{"+publish &a*", Needs{Command: publish, Channels: [][]byte{[]byte("a*")}, Patterns: true}, Allowed},
	} {
		if got, _ := userOf(t, c.rules).Check(&c.needs); got != c.want {
			t.Errorf("%q, %+v: got %q, want %q", c.rules, c.needs, got, c.want)
		}
	}
}

// Sessions share a user without a lock.
func TestRulesLeaveTheEarlierUserAsItWas(t *testing.T) {
	u := userOf(t, "on >a >b %R~k &c +select|0 +get (+set ~x)")
	before := u.String()
	for _, rules := range []string{"<a", "%W~k", "-get", "+select|1", "clearselectors (+get)", "reset", "-get nonsense"} {
		_, _ = u.With(strings.Fields(rules), quickHash)
		u.seal()
		if reason, _ := u.Check(&Needs{Keys: []Key{{[]byte("k"), Read}}}); u.String() != before || reason != Allowed {
			t.Fatalf("after %q the earlier user is %q, want %q", rules, u, before)
		}
	}
}

func TestErrorsHaveNoSecret(t *testing.T) {
	for _, rules := range []string{"<secret", "#secret", "!secret", "(>secret)", "(+get >secret more)", "(>secret", "(~a #secret)"} {
		_, err := testTable.NewUser().With(strings.Fields(rules), quickHash)
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", rules, err)
		}
	}
}

func TestPasswordsShareASalt(t *testing.T) {
	other := "#pbkdf2-sha256:1:" + strings.Repeat("1", 32) + ":" + strings.Repeat("2", 64)
	if u := userOf(t, other+" >a"); saltOf(u.Passwords[1]) != saltOf(other[1:]) {
		t.Errorf("the passwords are %q", u.Passwords)
	}
	if _, err := userOf(t, ">a").With([]string{other}, quickHash); err == nil {
		t.Error("a hash with another salt was accepted")
	}
	if u := userOf(t, fmt.Sprintf(">a >b !%x", sha256.Sum256([]byte("a")))); u.String() != userOf(t, ">b").String() {
		t.Errorf("the SHA-256 has not removed the password: %s", u)
	}
}

// A newer version may have stored rules about its commands.
func TestStoredRulesMayNameUnknownCommands(t *testing.T) {
	const text = "on sanitize-payload ~* &* +@all -later -config|later -@later"
	if u, err := testTable.Parse(text); err != nil || u.String() != text {
		t.Errorf("%v, %v", u, err)
	}
}

func TestFiles(t *testing.T) {
	const want = "user a on sanitize-payload ~k resetchannels -@all +get (~x resetchannels -@all +set)"
	for _, text := range []string{
		"user a on ~k +get (~x +set)", "\ufeff# one\r\n\r\n  USER\ta on  ~k +get ( ~x +set )  \r\n", "#\ruser a on ~k alldbs +GET (~x +set)\r",
		"\xfe\xff\x00" + strings.Join(strings.Split("user a on ~k +get (~x +set)\r\n", ""), "\x00"),
	} {
		if users, err := testTable.ParseFile(text, quickHash); err != nil || len(users) != 1 || users[0].Line() != want {
			t.Errorf("%q: %v, %v", text, users, err)
		}
	}
	for text, want := range map[string]string{
		"user a\n\nuser a":      `line 3: the user "a" has an earlier line`,
		"requirepass secret":    "line 1: want the word user, a name, and rules",
		"user a on secret":      "line 1: word 4 is no rule",
		"user a +nope":          `line 1: the rule "+nope": Unknown command or category name in ACL`,
		"u\x00s\x00":            "the file has null bytes: want text in UTF-8",
		"user a (+get ~a)) x)":  `line 1: the rule "(+get ~a))": Syntax error`,
		"user a ~" + longString: "line 1: the rules of a user take more than 4096 bytes",
	} {
		if _, err := testTable.ParseFile(text, quickHash); err == nil || err.Error() != want {
			t.Errorf("%.40q: got %v, want %s", text, err, want)
		}
	}
}

var longString = strings.Repeat("x", MaxUser)

func TestAChangeNeedsTheRevisionOfEachUser(t *testing.T) {
	store := func(name, text string, read uint64) Stored {
		return Stored{Name: []byte(name), Text: []byte(text), Revision: read}
	}
	users, err := Users{}.Changed(Change{[]Stored{store("b", "on", 0), store("a", "on +get", 0)}}, 7)
	if err != nil || users.Of("a").Revision != 7 {
		t.Fatalf("%+v, %v", users, err)
	}
	revoked, err := users.Changed(Change{[]Stored{store("a", "on", 7), store("b", "", 7)}}, 8)
	if err != nil || len(revoked.List) != 1 || revoked.Of("a").Created != 7 || string(users.Of("a").Text) != "on +get" {
		t.Fatalf("%+v, %v", revoked, err)
	}
	for _, late := range []Stored{store("a", "on +get +set", 7), store("b", "on +set", 7), store("a", "", 0)} {
		if _, err := revoked.Changed(Change{[]Stored{store("c", "on", 0), late}}, 9); !errors.Is(err, ErrOutdated) {
			t.Errorf("a change of %s from an outdated copy has undone a revocation: %v", late.Name, err)
		}
	}
	if same, err := revoked.Changed(Change{[]Stored{store("a", "on", 8), store("x", "", 0)}}, 9); err != nil || same.Revision != 8 {
		t.Errorf("a change of nothing: %+v, %v", same, err)
	}
}

func TestUsersHaveBounds(t *testing.T) {
	for _, c := range []struct {
		users, size int
		fits        bool
	}{{MaxUsers, 1000, true}, {MaxUsers + 1, 2, false}, {250, MaxUser, true}, {260, MaxUser, false}, {1, MaxUser + 1, false}} {
		var change Change
		for i := range c.users {
			change.Users = append(change.Users, Stored{Name: fmt.Append(nil, i), Text: []byte(strings.Repeat("x", c.size))})
		}
		if _, err := (Users{}).Changed(change, 1); (err == nil) != c.fits {
			t.Errorf("%d users of %d bytes: %v", c.users, c.size, err)
		}
	}
}

// The registry and the log hold text, so it must give the same user again.
func FuzzRules(f *testing.F) {
	f.Add("on,>p,%R~a*,%W~a*,&c,+@all,-config|set,+select|0,(+get ~x),(~y,+set)")
	f.Fuzz(func(t *testing.T, rules string) {
		u, err := testTable.NewUser().With(strings.Split(rules, ","), quickHash)
		if err != nil {
			return
		}
		again, err := testTable.Parse(u.String())
		if err != nil || again.String() != u.String() || len(again.Selectors) != len(u.Selectors) || again.All() != u.All() {
			t.Fatalf("%q became %q, %v", u, again, err)
		}
		for n := range testCommands {
			needs := Needs{Command: n, First: []byte("0"), Keys: []Key{{[]byte("a"), Read}}}
			before, _ := u.Check(&needs)
			if after, _ := again.Check(&needs); after != before {
				t.Fatalf("%q decides otherwise about %s after it was stored", u, testCommands[n].Name)
			}
		}
	})
}

func FuzzParseFile(f *testing.F) {
	f.Add("# users\nuser a on >p ~k +get (~x +set)\n")
	f.Add("user a on\nlimit a maxclients 10 maxwork 0.25%\n")
	f.Fuzz(func(t *testing.T, text string) {
		users, _ := testTable.ParseFile(text, quickHash)
		for _, u := range users {
			if again, err := testTable.ParseFile(u.Lines(), nil); err != nil || len(again) != 1 || again[0].Lines() != u.Lines() {
				t.Fatalf("%q became %v, %v", u.Lines(), again, err)
			}
		}
	})
}
