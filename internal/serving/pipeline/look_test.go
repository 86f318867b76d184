package pipeline

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

const (
	firstLook  = "0: _look mget, 1: _look mget"
	secondLook = "0: _look, 1: _look"
)

// withFloors is like coordinated for two tablets. Both keys have the value 0, and the node knows floors that cover them.
func withFloors() (c *cluster, run func(string) []string, a, b string) {
	c, run = coordinated(2)
	c.rules.OneLook = true
	run("MSET @0 0 @1 0")
	run("MGET @0 @1")
	return c, run, c.key("k", 0), c.key("k", 1)
}

// between has another client execute commands after the plan's n-th one from now on.
func (c *cluster) between(n int, lines ...string) {
	c.after = func(request.Command) {
		if n--; n == 0 {
			for _, line := range lines {
				c.outside(line)
			}
		}
	}
}

func TestOneLook(t *testing.T) {
	c, run, a, _ := withFloors()
	want(t, "requests without floors", c.sent, firstLook, secondLook)
	want(t, "replies", run("MGET @0 @1"), "*2 $1 0 $1 0")
	want(t, "requests", c.sent, firstLook)

	want(t, "replies", run("EXISTS @0 @1 "+c.key("absent", 1)+"; TOUCH @0 @1; SET @0 1"), ":2", ":2", "+OK")
	want(t, "requests before a write", c.sent, "0: _look exists _look touch, 1: _look exists _look touch", "0: set")
	run("MGET @0 @1")
	want(t, "requests after a write", c.sent, firstLook, secondLook)

	c.outside("SET other 1")
	run("MGET @0 @1")
	want(t, "requests after a write to another key", c.sent, firstLook)
	c.outside("SET " + a + " 2")
	run("MGET " + c.key("absent", 0) + " @1; MGET @0 @1")
	want(t, "requests if one of two reads has a new key", c.sent, "0: _look mget _look mget, 1: _look mget _look mget", secondLook)
}

// The leaders of the last release do not know _look, and their versions do not tell an expired key from an absent one.
func TestTwoLooksBeforeFormat3(t *testing.T) {
	c, run, _, _ := withFloors()
	c.rules.OneLook = false
	run("MGET " + c.key("absent", 0) + " @1")
	want(t, "requests", c.sent, "0: _versions mget, 1: _versions mget", "0: _versions, 1: _versions")
	run("GET @0 & GET @1")
	want(t, "requests of a transaction", c.sent, "C: _execread")
}

func TestAWriteBetweenTheParts(t *testing.T) {
	for _, test := range []struct{ read, write, reply string }{
		{"MGET @0 @1", "MSET A 1 B 1", "*2 $1 1 $1 1"},
		{"MGET @0 @1", "DEL A B", "*2 _ _"},
		{"EXISTS @0 @1", "DEL A B", ":0"},
		{"GET @0 & GET @1", "MSET A 1 B 1", "*2 $1 1 $1 1"},
	} {
		c, run, a, b := withFloors()
		c.between(2, strings.NewReplacer("A", a, "B", b).Replace(test.write))
		want(t, test.read+" shows half a transaction", run(test.read), test.reply)
	}
}

// A leader answers the look, and the read only in a further request.
func TestVersionsAndValuesOfDifferentRequests(t *testing.T) {
	c, run, a, b := withFloors()
	c.single = true
	c.between(3, "MSET "+a+" 1 "+b+" 1") // after both looks and the first read
	want(t, "the value is newer than its version", run("MGET @0 @1"), "*2 $1 1 $1 1")
}

// Another session of the node learns higher floors while the parts are under way.
func TestFloorsAreCopiedBeforeTheFirstPart(t *testing.T) {
	c, run, a, b := withFloors()
	executed := 0
	c.after = func(request.Command) {
		if executed++; executed == 2 {
			c.outside("MSET " + a + " 1 " + b + " 1")
			for t := range c.floors.of {
				c.floors.of[t] = floor{c.view.Applied(), c.now}
			}
		}
	}
	want(t, "a later floor hides a write", run("MGET @0 @1"), "*2 $1 1 $1 1")
}

// A key is written, and then another one expires. No log entry tells when.
func TestAnExpiredKeyNeedsTheSecondLook(t *testing.T) {
	c, run, a, _ := withFloors()
	run("PEXPIRE @1 10; MGET @0 @1")
	executed := 0
	c.after = func(request.Command) {
		if executed++; executed == 2 {
			c.outside("SET " + a + " 1")
			c.view.Time += 20
		}
	}
	want(t, "replies", run("MGET @0 @1"), "*2 $1 1 _")
}

func TestFloorsOfNewTablets(t *testing.T) {
	c, run, _, _ := withFloors()
	lower := c.slots.Split(0)
	upper := (&cluster{slots: lower}).key("k", 1)
	c.outside("SET " + upper + " 1")
	run("MGET " + upper + " @1")
	c.slots = lower
	run("MGET " + upper + " @1")
	want(t, "a new tablet has a floor", c.sent, "1: _look mget, 2: _look mget", "1: _look, 2: _look")
}

// After `quord recover`, new writes may have lower indexes than an old floor.
func TestOldFloors(t *testing.T) {
	c, run, _, _ := withFloors()
	c.now += FloorLife
	run("MGET @0 @1")
	want(t, "requests", c.sent, firstLook)
	c.now += FloorLife + 1
	run("MGET @0 @1")
	want(t, "an old floor counts", c.sent, firstLook, secondLook)

	c.before = func(*request.Request) *request.Failure { c.now += 2 * time.Second; c.before = nil; return nil }
	run("MGET @0 @1")
	want(t, "a floor counts that has become old during the read", c.sent, firstLook, secondLook)
	run("MGET @0 @1")
	want(t, "the age of a floor counts from the answer", c.sent, firstLook, secondLook)

	for t := range c.floors.of {
		c.floors.of[t] = floor{1000, c.now}
	}
	run("MGET @0 @1")
	if got := c.floors.of[0].index; got != c.view.Applied() {
		t.Errorf("the floor is %d after an answer with %d", got, c.view.Applied())
	}
}

func TestTransactionsThatOnlyRead(t *testing.T) {
	const divided, whole = "0: _look _execread, 1: _look _execread", "C: _execread"
	for _, test := range []struct{ commands, reply, sent string }{
		{"STRLEN @0 & GET @1 & LLEN @1 & MGET @0 @0", "*4 :1 $1 0 -WRONGTYPE Operation against a key holding the wrong kind of value *2 $1 0 $1 0", divided},
		{"GET @0 & SELECT 1 & GET @0 & GET @1", "*3 $1 0 _ _", "0: _look _execread _look _execread, 1: _look _execread"},
		{"GET @0 & HGET PLAIN f", "*2 $1 0 $1 v", divided},
		{"GET @0 & HGET EXPIRING f", "*2 $1 0 $1 v", divided + " | " + whole},
		{"GET @0 & TTL @1", "*2 $1 0 :-1", whole},
		{"GET @0 & MGET @0 @1", "*2 $1 0 *2 $1 0 $1 0", whole},
		{"GET @0 & DBSIZE", "*2 $1 0 :4", whole},
		{"GET @0 & SORT_RO ABSENT", "*2 $1 0 *0", whole},
		{"GET @0 & EVAL_RO return~1 1 @1", "*2 $1 0 :1", whole},
		{"WATCH ABSENT & GET @0 & GET @1", "*2 $1 0 $1 0", whole},
		{"GET @0 & INCR @1", "*2 $1 0 :1", "C: _exec"},
	} {
		c, run, _, _ := withFloors()
		names := strings.NewReplacer("PLAIN", c.key("p", 1), "EXPIRING", c.key("e", 1), "ABSENT", c.key("a", 1))
		run(names.Replace("HSET PLAIN f v; HSETEX EXPIRING EX 10 FIELDS 1 f v; MGET @0 @1"))
		c.rules.Divide = true // concerns no transaction
		want(t, test.commands, run(names.Replace(test.commands)), test.reply)
		want(t, test.commands, c.sent, strings.Split(test.sent, " | ")...)
	}
}

func TestATransactionIsConfirmedAlthoughMGETIsNot(t *testing.T) {
	c, run, a, b := withFloors()
	c.rules.Divide = true
	c.between(2, "MSET "+a+" 1 "+b+" 1")
	want(t, "replies", run("GET @0 & GET @1"), "*2 $1 1 $1 1")
}

// A moving key has two places, and only the coordinator knows in which one it is.
func TestMovingKeysGetNoLook(t *testing.T) {
	c, run := independent()
	c.rules.OneLook = true
	run("MGET @0 @1")
	moving, err := c.slots.Layout().Move([]slot.Keyspace{{Prefix: "moves:"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.slots = c.slots.WithLayout(moving)
	for commands, sent := range map[string]string{
		"MGET @0 @1 moves:a":                               "C: mget",
		"GET @0 & GET @1 & GET moves:a":                    "C: _execread",
		"GET @0 & GET @1":                                  "0: _look _execread, 1: _look _execread",
		"CONFINED 1 moves:a; CONFINED 1 moves:b":           "C: evalsha evalsha",
		"CONFINED 1 @2; CONFINED 1 moves:a; CONFINED 1 @3": "2: evalsha | C: evalsha | 3: evalsha",
	} {
		run(commands)
		want(t, commands, c.sent, strings.Split(sent, " | ")...)
	}
}
