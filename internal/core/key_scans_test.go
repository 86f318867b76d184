package core_test

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// Tablets list their keys for the coordinator without the long records that the first pattern of a script does not need. Its later scans
// must still find exactly the live keys, and their types.
func TestScansOfAScriptFindLongValuesInAllTablets(t *testing.T) {
	w := newRing(t, 1, 1)
	n, long := w.nodes[0], strings.Repeat("x", 5000)
	for i := range 20 {
		w.coordinated(n, "SET", fmt.Sprint("page", i), long, "EX", "1000")
		w.coordinated(n, "SET", fmt.Sprint("text", i), long)
		w.coordinated(n, "HSET", fmt.Sprint("user", i), "about", long[:50], "name", long[:1000])
	}
	for text, want := range map[string]int{
		"#r('keys', 'page1*')": 11,
		"#r('keys', 'page1*') + #r('keys', 'page2*') + #r('keys', 'text*')":           32,
		"#r('keys', 'none*') + #r('scan', 0, 'count', 100, 'type', 'hash')[2]":        20,
		"#r('keys', 'none*') + #r('scan', 0, 'count', 100, 'match', 'page*')[2]":      20,
		"#r('keys', 'none*') + r('exists', r('randomkey'))":                           1,
		"r('set', 'new', 1) and #r('keys', 'n*') + r('del', 'new') + #r('keys', '*')": 62,
	} {
		w.want(text, w.coordinated(n, "EVAL", "local r = redis.call return "+text, "0"), fmt.Sprintf(":%d\r\n", want))
	}
	if tablets := n.Core().Slots().Len(); tablets < 2 {
		t.Errorf("the keys lie in %d tablet", tablets)
	}
}

// The coordinator keeps one listing of a database for a whole batch. Each pattern must still get its own keys, and no expired one.
func TestPatternsOfOneBatchGetTheirOwnKeys(t *testing.T) {
	w := newRing(t, 1, 1)
	n, long := w.nodes[0], strings.Repeat("x", 5000)
	var live []string
	for _, prefix := range []string{"k:a1", "k:a2", "k:b1"} {
		for i, rest := range [][]string{{"short"}, {"short", "EX", "1000"}, {long}, {long, "EX", "1000"}} {
			live = append(live, fmt.Sprint(prefix, i))
			w.plain(n, append([]string{"SET", live[len(live)-1]}, rest...)...)
		}
	}
	w.plain(n, "SET", "text", "between")
	patterns, names := []string{"k:a*", "k:a1*", "k:b*", "k:?1*", "k:c*"}, regexp.MustCompile(`k:\w+`)
	check := func(how, reply, first, second string) {
		t.Helper()
		before, after, found := strings.Cut(reply, "between")
		for i, got := range [][]string{names.FindAllString(before, -1), names.FindAllString(after, -1)} {
			want := slices.DeleteFunc(slices.Clone(live), func(key string) bool {
				matches, _ := path.Match([]string{first, second}[i], key) // the patterns are valid
				return !matches
			})
			if slices.Sort(got); !found || !slices.Equal(got, want) {
				t.Errorf("%s of %s, then %s: got %q, want %q in call %d", how, first, second, reply, want, i+1)
			}
		}
	}
	expire := func() { // the leader has no time to remove these keys
		w.plain(n, "SET", "k:a1gone", long, "PX", "1")
		w.plain(n, "SET", "k:b1gone", long, "PX", "1")
		w.run(2 * time.Millisecond)
	}
	for _, scan := range []string{"KEYS ", "SCAN 0 COUNT 100 MATCH "} {
		call := "redis.call('" + strings.ReplaceAll(scan, " ", "', '") + "%s')"
		for _, first := range patterns {
			for _, second := range patterns {
				expire()
				check("a transaction with "+scan, w.reply(n.Coordinate(multi(nil, scan+first, "GET text", scan+second))), first, second)
				expire()
				check("a script with "+scan, w.coordinated(n, "EVAL", fmt.Sprintf("return {"+call+", 'between', "+call+"}", first, second), "0"), first, second)
			}
		}
	}
	if tablets := n.Core().Slots().Len(); tablets < 2 {
		t.Errorf("the keys lie in %d tablet", tablets)
	}
}
