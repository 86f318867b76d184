package types_test

import "testing"

// A merge reads sketches in other tablets. An export carries large sketches in chunks.
func TestLargeSketches(t *testing.T) {
	k, login := newTestNode(t)
	k.say("CMS.INITBYDIM {a}c 300000 4", "CMS.INITBYDIM {b}c 300000 4", "CMS.INCRBY {a}c x 1", "CMS.INCRBY {b}c x 2 y 3",
		"CMS.MERGE {a}c 2 {a}c {b}c WEIGHTS 1 10", "DEL {b}c", "CF.RESERVE f 5000000 BUCKETSIZE 3", "CF.INSERT f ITEMS x y",
		"TOPK.RESERVE l 2 300000 2 0.9", "TOPK.INCRBY l x 1 y 2 z 3", "PEXPIREAT l 99999999999999")
	to, target := newTestNode(t)
	copyThroughAFile(t, login, target)
	for line, want := range map[string]string{
		"CMS.QUERY {a}c x y z": "[21 30 0]", "CF.MEXISTS f x y z": "[1 1 0]", "TOPK.LIST l WITHCOUNT": "[z 3 y 2]", "PEXPIRETIME l": "99999999999999",
	} {
		if got := to.say(line); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}
