package quota_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
)

// Of these keyspaces, "full:" and database 3 are full.
var (
	all  = []slot.Keyspace{{Prefix: "full:free:"}, {Prefix: "free:"}, {Prefix: "full:"}, {Database: 2}, {Database: 3}}
	full = quota.Mark(all, 1<<2|1<<4)
)

func parse(database uint8, line string) *request.Command {
	c := request.NewCommand(bytes.Fields([]byte(line))...)
	c.Database = database
	return &c
}

// A full keyspace refuses what adds to it. Its data can be read, deleted, and moved within it or out of it.
func TestWhatAFullKeyspaceRefuses(t *testing.T) {
	const prefix, database = `prefix "full:".`, "database 3."
	for _, c := range []struct {
		database      uint8
		line, refuser string
	}{
		{0, "SET full:a v", prefix},
		{3, "SET full:a v", prefix},
		{3, "SET a v", database},
		{0, "SET a v", ""},
		{2, "SET a v", ""},
		{3, "SET free:a v", ""},
		{0, "SET full:free:a v", ""},
		{3, "SET full:free:a v", ""},
		{0, "DEL full:a", ""},
		{0, "EXPIRE full:a 1", ""},
		{0, "LPOP full:a", ""},
		{0, "SET full:a", ""},
		{0, "BITFIELD full:a GET u8 0", ""},
		{0, "MSET a full:a b v", ""},
		{0, "MSET a v full:b v", prefix},
		{0, "SUNIONSTORE a full:a", ""},
		{0, "SUNIONSTORE full:a a", prefix},
		{0, "ZUNIONSTORE a 1 full:a", ""},
		{0, "ZUNIONSTORE full:a 1 a", prefix},
		{0, "SORT full:a STORE a", ""},
		{0, "SORT a STORE full:a", prefix},
		{0, "LMOVE full:a a LEFT LEFT", ""},
		{0, "LMOVE full:a full:b LEFT LEFT", ""},
		{0, "LMOVE a full:a LEFT LEFT", prefix},
		{0, "RENAME full:a full:b", ""},
		{0, "RENAME a full:a", prefix},
		{0, "SMOVE a full:a m", prefix},
		{3, "RENAME full:a a", database},
		{0, "MOVE a 3", database},
		{3, "MOVE a 0", ""},
		{0, "MOVE full:a 3", ""},
		{0, "COPY full:a a", ""},
		{0, "COPY full:a full:b", prefix},
		{0, "COPY a b DB 3", database},
		{3, "COPY a b DB 0", ""},
	} {
		if _, got, _ := strings.Cut(full.Refusal(parse(c.database, c.line)), "'maxmemory' of "); got != c.refuser {
			t.Errorf("%s in database %d is refused by %q, want %q", c.line, c.database, got, c.refuser)
		}
	}
}

// A script is refused before its first write, or has no effect, or runs to its end.
func TestAScriptIsNotStoppedHalfway(t *testing.T) {
	for script, want := range map[string]string{
		"GET a; SET full:a v":                       "refused",
		"SET a v; SET full:a v":                     "undone",
		"DEL full:a; SET full:a v":                  "",
		"RPOPLPUSH full:a full:b; HSET full:c f v":  "",
		"DEL full:free:a; SET a v; RENAME a full:a": "undone",
	} {
		g, got := quota.Guard{Full: full}, ""
		for line := range strings.SplitSeq(script, "; ") {
			c := parse(0, line)
			if problem, undo := g.Check(c.Spec, 0, c.Args); problem != "" {
				got = map[bool]string{false: "refused", true: "undone"}[undo]
			}
		}
		if got != want {
			t.Errorf("%s: %q, want %q", script, got, want)
		}
	}
}

// FuzzDecoders checks that what a decoder accepts is encoded in a way that it accepts again, with the same result.
func FuzzDecoders(f *testing.F) {
	order := quota.Order{Prefixes: all[:3]}
	tally := (*quota.Tally)(nil).With(&order, 7, false)
	tally.Count(1, []byte("full:free:a"), quota.Size{Keys: 1, Bytes: -9}, true)
	order.Found = tally.Census()
	for _, b := range [][]byte{full.Append(nil), tally.Append(nil), order.Append(nil)} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, recode := range []func(*codec.Reader) []byte{
			func(r *codec.Reader) []byte { return quota.DecodeMarks(r).Append(nil) },
			func(r *codec.Reader) []byte { return quota.DecodeTally(r).Append(nil) },
			func(r *codec.Reader) []byte { o := quota.DecodeOrder(r); return o.Append(nil) },
		} {
			r := codec.NewReader(b)
			once := recode(&r)
			if again := codec.NewReader(once); r.Done() && (!bytes.Equal(recode(&again), once) || !again.Done()) {
				t.Errorf("%x is encoded as %x, which changes", b, once)
			}
		}
	})
}
