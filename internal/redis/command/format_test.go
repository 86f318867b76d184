package command_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// A node that proposes a command of a later format loses the write at the replicas of the older version.
func TestTheTableKnowsWhatNeedsFormat2(t *testing.T) {
	for line, want := range map[string]format.Number{
		"set k v": 1, "msetex 1 k v": 2, "hscan h 0": 1, "hscan h 0 count 5 NOVALUES": 2, "hscan h 0 match novalues": 1, "hscan": 1,
		"zscan z 0 noscores": 2, "xread streams + 0": 1, "xread streams a b 0 +": 2, "xgroup setid s g -": 2, "xgroup setid s g 0": 1,
		"xgroup setid s": 1,
	} {
		args := split(t, line)
		if got := command.Resolve(args).Needs(args); got != want {
			t.Errorf("%s needs format %d, want %d", line, got, want)
		}
		exec := transaction(t, split(t, "; ping ; "+line))
		if got := command.Resolve(exec).Needs(exec); got != want {
			t.Errorf("a transaction with %s needs format %d, want %d", line, got, want)
		}
	}
}

// Whatever needs format 2 is an error without effect in format 1.
func TestFormat1LacksWhatNeedsFormat2(t *testing.T) {
	later := 0
	for _, group := range allGroups {
		commands := gen.New(gen.Config{Seed: 1, Now: 1_000_000, MaxValue: 4096, Group: group, UpTo: 2})
		view := &memview.View{Time: 1_000_000, Max: 4096, Rules: format.Oldest}
		for range 1000 {
			args, changes := commands.Next(), view.Changes
			reply := run(view, args)
			if s := command.Resolve(args); s == nil || s.Needs(args) == format.Oldest {
				continue
			}
			later++
			if _, found := view.Get(args[1]); view.Changes != changes || reply[0] != '-' && found {
				t.Fatalf("%s in format 1: %.100q", gen.Format(args), reply)
			}
		}
	}
	if later < 50 {
		t.Errorf("%d commands needed format 2: the test checks too little", later)
	}
}

// The upper bound of a large sorted set is cut to 64 bytes, whatever they are.
func TestTheTopMemberAboveALongBinaryOneIsRemoved(t *testing.T) {
	for _, b := range []byte{0x80, 0xff} {
		view := &memview.View{}
		for i := range 200 {
			run(view, split(t, fmt.Sprintf("zadd z %d m%d", -1-i, i)))
		}
		long := bytes.Repeat([]byte{b}, 60)
		run(view, append(split(t, "zadd z 1 top 0.1"), long))
		if got := run(view, split(t, "zrem z top")); got != ":1\r\n" {
			t.Errorf("ZREM: %q", got)
		}
		if got := run(view, split(t, "zrange z -1 -1")); !strings.Contains(got, string(long)) {
			t.Errorf("the top member is %q, want %q", got, long)
		}
	}
}

// Replicas of an older version must get the same replies until the format is raised.
func TestOlderFormatsKeepTrimmingAndTheOrderOfSets(t *testing.T) {
	for _, c := range []struct {
		rule          *format.Rule
		line, old, is string
	}{
		{format.TrimsBySize, "xtrim s maxlen ~ 0", ":0", ":1"},
		{format.TrimsBySize, "xtrim top maxlen 0", ":0", ":1"},
		{format.SortedIntegers, "smembers k", "~3 $2 10 $1 9 $3 100", "~3 $1 9 $2 10 $3 100"},
	} {
		for f, want := range map[format.Number]string{c.rule.Since - 1: c.old, c.rule.Since: c.is} {
			view := &memview.View{Rules: f, Max: 100}
			run(view, words("xadd s 1-1 f v"))
			run(view, words("xadd top 18446744073709551615-18446744073709551615 f v"))
			run(view, words("sadd k 10 9 100"))
			if got := strings.Join(strings.Fields(run(view, words(c.line))), " "); got != want {
				t.Errorf("%s in format %d: %q, want %q", c.line, f, got, want)
			}
		}
	}
}

// A set with other members besides integers, or with many, has no order, and is still returned whole.
func TestSetsWithoutAnOrderAreWhole(t *testing.T) {
	for _, n := range []int{3, 511, 512, 513, 700} {
		for _, other := range []string{"-5", "x", "01"} {
			view, want := &memview.View{}, []string{other}
			for i := range n {
				want = append(want, fmt.Sprint(i))
			}
			run(view, words("sadd k "+strings.Join(want, " ")))
			got := slices.DeleteFunc(strings.Fields(run(view, words("smembers k")))[1:], func(w string) bool { return w[0] == '$' })
			if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
				t.Errorf("%d integers and %s: %d members are returned", n, other, len(got))
			}
		}
	}
}
