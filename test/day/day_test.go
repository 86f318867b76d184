package day

import (
	"io"
	"testing"
	"time"
)

// The day must not pass if a cluster loses a write, or returns the value of another key.
func TestWrongValuesAreFound(t *testing.T) {
	d := newData(2, 0)
	overwritten, acknowledged := string(d.next(1)), string(d.next(1))
	d.acknowledge(1)
	inDoubt := string(d.next(1))
	for got, right := range map[string]bool{acknowledged: true, inDoubt: true, overwritten: false, "": false, string(value(0, 2)): false} {
		if err := d.check(1, got); (err == nil) != right {
			t.Errorf("%.8x: %v", got, err)
		}
	}
	if keys, total := d.sample(); len(keys) != 1 || keys[0] != 1 || total != 1 {
		t.Errorf("the keys %v of %d are read back", keys, total)
	}
}

// A kill excuses failures and waits, but no wrong value.
func TestBounds(t *testing.T) {
	for _, c := range []struct {
		wait           time.Duration
		err            error
		misses, atKill int
	}{{longestWait - 1, nil, 0, 0}, {longestWait, nil, 1, 0}, {0, io.EOF, 1, 0}, {0, errWrong, 1, 1}} {
		var all tally
		all.add(time.Now(), c.wait, c.err)
		if usual, atKill := all.misses(excuse{}), all.misses(excuse{waits: true, failures: true}); len(usual) != c.misses || len(atKill) != c.atKill {
			t.Errorf("%v, %v: the misses are %q, and at a kill %q", c.wait, c.err, usual, atKill)
		}
	}
}
