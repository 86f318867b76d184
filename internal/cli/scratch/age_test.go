package scratch

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// A follower replays for months. Keys that come and go must leave nothing in its store.
func TestAReplayDoesNotGrow(t *testing.T) {
	s, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	many := ""
	for i := range 300 {
		many += fmt.Sprint(" ", i)
	}
	lines := []string{
		"SET a@ v PXAT 4102444800000", "DEL a@",
		"SADD s@" + many, "RENAME s@ renamed@", "DEL renamed@",
		"HSET h@" + many, "HPEXPIREAT h@ 4102444800000 FIELDS 1 0", "SET h@ v", "DEL h@",
		"ZADD z@" + many, "ZREMRANGEBYRANK z@ 0 -1",
		"RPUSH queue" + many, "LPOP queue 300",
		"SETRANGE long@ 100000 x", "DEL long@",
		"XADD jobs MAXLEN 1 1700@000000 f v", "XIDMPRECORD jobs producer@ m 1700@000000",
		"XGROUP CREATE jobs g@ 0", "XCLAIM jobs g@ c@ 0 1700@000000 TIME 1700000000000 FORCE JUSTID", "XGROUP DESTROY jobs g@",
	}
	round := 100
	size := func(rounds int) (n int) {
		for end := round + rounds; round < end; round++ {
			for _, line := range lines {
				if err := s.Replay(0, bytes.Fields([]byte(strings.ReplaceAll(line, "@", fmt.Sprint(round))))); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := errors.Join(s.EndReplay(), s.flush()); err != nil {
			t.Fatal(err)
		}
		for _, area := range record.Areas {
			if area == record.Deletion { // it has a fixed number of places
				continue
			}
			lower, upper := record.Range(area, 0, 0, slot.Count-1)
			if err := s.store.Scan(lower, upper, func(k, v []byte) bool { n += len(k) + len(v); return true }); err != nil {
				t.Fatal(err)
			}
		}
		return n
	}
	if young, old := size(10), size(100); young == 0 || old > young+young/10 {
		t.Errorf("the store has %d bytes after 10 rounds, and %d after 110", young, old)
	}
}
