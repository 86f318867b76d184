package command_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
)

// RESTORE takes a collection above --max-value, as far as the memory of a command goes. A string stays bounded, and so does format 2.
func TestRestoreTakesWhatDumpReturns(t *testing.T) {
	source := &memview.View{}
	for i := range 100 {
		run(source, words("HSET h "+strconv.Itoa(i)+" "+strings.Repeat("v", 1000)))
	}
	run(source, words("SET s "+strings.Repeat("v", 2001)))
	const tooLong = "-" + eval.ErrTooLong
	for _, c := range []struct {
		view      *memview.View
		key, want string
	}{
		{&memview.View{Max: 2000, Limit: 200_000}, "h", "+OK"},
		{&memview.View{Max: 2000, Limit: 50_000}, "h", "-ERR the value takes more than 50000 bytes (CONFIG SET command-memory-limit)"},
		{&memview.View{Max: 2000, Limit: 200_000}, "s", tooLong},
		{&memview.View{Max: 2000, Rules: 2}, "h", tooLong},
	} {
		dumped := run(source, words("DUMP "+c.key))
		_, payload, _ := strings.Cut(dumped[:len(dumped)-2], "\r\n")
		got := run(c.view, append(words("RESTORE copy 0"), []byte(payload)))
		if !strings.HasPrefix(got, c.want) || got[0] == '+' && run(c.view, words("HLEN copy")) != ":100\r\n" {
			t.Errorf("%s with a limit of %d: %q, want %q", c.key, c.view.Limit, got, c.want)
		}
	}
}

// A program that meets the bound of BITOP or ZREMRANGE is told a setting, which moves it.
func TestBoundsGrowWithTheMemory(t *testing.T) {
	v := &memview.View{}
	hugeSet(v, []byte("z"))
	run(v, words("SET s "+strings.Repeat("x", 1<<20)))
	bitop, remove := "BITOP OR d"+strings.Repeat(" s", 257), "ZREMRANGEBYSCORE z -inf (2"
	for _, c := range []struct {
		limit         int
		command, want string
	}{
		{256 << 20, bitop, "-ERR the strings have more than 268435456 bytes together (CONFIG SET command-memory-limit); combine"},
		{257 << 20, bitop, ":1048576"},
		{256 << 20, remove, "-ERR at most 1048576 members of a larger set can be removed at once, and these are 2097152 (CONFIG SET command-memory-limit)"},
		{384 << 20, remove, "-ERR at most 1572864 members"},
	} {
		if v.Limit = c.limit; !strings.HasPrefix(run(v, words(c.command)), c.want) {
			t.Errorf("%.30s with %d MiB: %q, want %q", c.command, c.limit>>20, run(v, words(c.command)), c.want)
		}
	}
}
