package command_test

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// A range that ends before its start is empty, also if the difference of its ends overflows.
func TestRangesWithExtremeIndexes(t *testing.T) {
	least, most := strconv.FormatInt(math.MinInt64, 10), strconv.FormatInt(math.MaxInt64, 10)
	for _, bounds := range []string{"5 " + least, "2 " + least, most + " " + least, most + " -9", most + " " + most} {
		v := &memview.View{}
		run(v, split(t, "rpush l a b c"))
		run(v, split(t, "zadd z 1 a 2 b 3 c"))
		for _, c := range [][2]string{
			{"lrange none " + bounds, "*0"},
			{"lrange l " + bounds, "*0"},
			{"zrange z " + bounds, "*0"},
			{"zrevrange z " + bounds, "*0"},
			{"zremrangebyrank z " + bounds, ":0"},
			{"ltrim l " + bounds, "+OK"},
			{"exists l", ":0"},
		} {
			if got := run(v, split(t, c[0])); got != c[1]+"\r\n" {
				t.Errorf("%s: %q, want %s", c[0], got, c[1])
			}
		}
		if got := run(&memview.View{Rules: format.Oldest}, split(t, "lrange none "+bounds)); got != "*0\r\n" {
			t.Errorf("lrange none %s in format 1: %q", bounds, got)
		}
	}
}

// As in Redis, the key decides first: only a collection with elements can exceed the bound of a sample.
func TestASampleLooksAtItsKeyFirst(t *testing.T) {
	for name, fill := range map[string]string{"hrandfield": "hset k f v", "srandmember": "sadd k m", "zrandmember": "zadd k 1 m"} {
		v := &memview.View{}
		run(v, split(t, fill))
		run(v, split(t, "set text v"))
		for key, want := range map[string]string{"k": "-ERR at most", "text": "-WRONGTYPE", "none": "*0"} {
			if got := run(v, split(t, name+" "+key+" -14011005893143")); !strings.HasPrefix(got, want) {
				t.Errorf("%s %s: %q, want %s", name, key, got, want)
			}
		}
	}
}
