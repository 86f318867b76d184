package core_test

import (
	"fmt"
	"strings"
	"testing"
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
