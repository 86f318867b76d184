package types_test

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// The coordinator evaluates a script with keys in two tablets on the parts of the values that it has fetched. It stores all changes or none.
func TestLaterCommandsAcrossTablets(t *testing.T) {
	k, _ := newTestNode(t)
	k.say("BF.RESERVE {a}seen 0.001 5000000", "BF.ADD {a}seen old", "XGROUP CREATE {b}jobs g 0 MKSTREAM", "SET {b}lock mine")
	const enqueue = `
		for _, job in ipairs(ARGV) do
			if redis.call('BF.ADD', KEYS[1], job) == 1 then
				redis.call('XADD', KEYS[2], 'IDMP', 'p', job, '*', 'job', job)
				redis.call('INCREX', KEYS[4], 'UBOUND', 1, 'EX', 100)
			end
		end
		return redis.call('DELEX', KEYS[3], 'IFDEQ', redis.call('DIGEST', KEYS[3]))`
	if got := fmt.Sprint(k.do("EVAL", enqueue, 4, "{a}seen", "{b}jobs", "{b}lock", "{a}count", "old", "new", "new", "newer")); got != "1" {
		t.Errorf("the script returns %s", got)
	}
	k.say("XADD {b}jobs IDMP p new * job again", "RENAME {b}jobs {a}jobs", "XADD {a}jobs IDMP p newer * job again")
	for line, want := range map[string]string{
		"BF.MEXISTS {a}seen old new newer other": "[1 1 1 0]", "BF.CARD {a}seen": "3", "XLEN {a}jobs": "2", "GET {a}count": "1", "EXISTS {b}lock": "0",
	} {
		if got := k.say(line); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

// An export of a filter that no payload could hold has its items and its expiry.
func TestExportOfAHugeFilter(t *testing.T) {
	short.Skip(t, short.Size)
	from, source := newTestNode(t)
	to, target := newTestNode(t)
	from.say("BF.RESERVE f 0.1 80000000", "BF.MADD f a b", "PEXPIREAT f 99999999999999")
	copyThroughAFile(t, source, target)
	for _, line := range []string{"BF.INFO f", "BF.MEXISTS f a b c", "PEXPIRETIME f"} {
		if got, want := to.say(line), from.say(line); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}
