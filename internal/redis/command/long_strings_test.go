package command_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
)

// BITOP of sparse bitmaps has the result that it has in format 6, which reads all zeros.
func TestBitOpsOfSparseBitmaps(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	sparse, old := &memview.View{Max: 1 << 20}, &memview.View{Max: 1 << 20, Rules: format.SparseBitOps.Since - 1}
	key := func() string { return fmt.Sprint(" k", r.IntN(5)) }
	for range short.Choose(3000, 500) {
		at := []int{0, 1, 2, 40, 41}[r.IntN(5)]*longstring.PieceSize + []int{0, 1, 700, longstring.PieceSize - 1}[r.IntN(4)]
		line := []string{"DEL" + key(), fmt.Sprint("SETBIT", key(), " ", 8*at+r.IntN(2), " 1")}[min(r.IntN(9), 1)]
		if r.IntN(3) == 0 {
			line = "BITOP " + strings.Fields("AND OR XOR DIFF DIFF1 ANDOR ONE")[r.IntN(7)] + key() + key() + key() + strings.Repeat(key(), r.IntN(3))
		}
		for _, line := range []string{line, "MGET k0 k1 k2 k3 k4"} {
			if got, want := run(sparse, words(line)), run(old, words(line)); got != want {
				t.Fatalf("%s: %.40q, want %.40q", line, got, want)
			}
		}
	}
}

// The daily bitmaps of many users are combined, however high the numbers of the users are.
func TestBitOpCostsWhatIsStored(t *testing.T) {
	v, days := &memview.View{}, ""
	for day := range 30 {
		days += fmt.Sprint(" day", day)
		run(v, words(fmt.Sprintf("SETBIT day%d %d 1", day, 4_000_000_000+day*100_000)))
	}
	if got := run(v, words("BITOP OR month"+days)) + run(v, words("BITCOUNT month")); got != ":500362501\r\n:30\r\n" {
		t.Errorf("BITOP and BITCOUNT: %q", got)
	}
}

// longStringCommand returns a random command on strings whose lengths and offsets lie near the ends of pieces.
func longStringCommand(r *rand.Rand) string {
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	key := func() string { return pick("a", "b", "c") }
	near := func() int {
		pieces := []int{0, 1, 2, 3, 5, 31, 32, 33, 120}
		return max(1, pieces[r.IntN(len(pieces))]*longstring.PieceSize+r.IntN(19)-9)
	}
	text := func(n int) string { return strings.Repeat(pick("abcdefg", "\xff", "\x00", "0123456789x"), n)[:n] }
	index := func() int { return near() * (1 - 2*r.IntN(2)) }
	bit := func() int { return 8*near() + r.IntN(8) }
	field := func() string { return fmt.Sprint(pick("u1 ", "u8 ", "i17 ", "u63 ", "i64 "), bit()) }
	k := key()
	commands := []func() []any{
		func() []any { return []any{"SET", k, text(near()), pick("", "GET", "KEEPTTL", "NX GET", "EX 100")} },
		func() []any { return []any{pick("GETSET", "SETNX", "MSET", "APPEND", "APPEND"), k, text(near())} },
		func() []any { return []any{"APPEND", k, text(1 + r.IntN(9))} },
		func() []any { return []any{"SETRANGE", k, near(), text(near()%5000 + 1)} },
		func() []any { return []any{"SETBIT", k, bit(), r.IntN(2)} },
		func() []any { return []any{"GETBIT", k, bit()} },
		func() []any { return []any{"GETRANGE", k, index(), index()} },
		func() []any { return []any{"BITCOUNT", k, index(), index(), pick("BIT", "BYTE")} },
		func() []any { return []any{"BITPOS", k, r.IntN(2), index(), pick("", "-1", "900001 BIT")} },
		func() []any {
			return []any{"BITFIELD", k, "SET", field(), r.Int64(), "GET", field(), "OVERFLOW FAIL INCRBY", field(), r.IntN(300)}
		},
		func() []any { return []any{"BITOP", pick("AND", "OR", "XOR"), k, key(), key()} },
		func() []any { return []any{pick("RENAME", "RENAMENX", "COPY", "MGET", "LCS"), k, key()} },
		func() []any { return []any{pick("EXPIRE "+k+" 50", "PERSIST "+k, "GETEX "+k+" EX 70", "TTL "+k)} },
		func() []any {
			return []any{pick("GET", "STRLEN", "DUMP", "TYPE", "OBJECT ENCODING", "OBJECT REFCOUNT", "INCR", "PFCOUNT", "BITCOUNT"), k}
		},
		func() []any { return []any{pick("DEL", "GETDEL", "GET"), k} },
	}
	return fmt.Sprintln(commands[r.IntN(len(commands))]()...)
}

// Format 1 keeps every string in one record, so it is the model for strings in pieces.
func TestPiecesChangeNoReply(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	whole, pieces := &memview.View{Rules: format.Oldest}, &memview.View{Rules: format.Oldest}
	withPieces := 0
	commands := short.Choose(6000, 1500)
	for i := range commands {
		if i == 100 {
			pieces.Rules = format.Number(2) // with long strings of format 1
		}
		if i == commands/2 {
			pieces.Rules = format.LongBitmaps.Since // which deletes empty pieces
		}
		line := longStringCommand(r)
		want, got := run(whole, words(line)), run(pieces, words(line))
		if got != want && !(want[0] == '-' && strings.HasPrefix(got, strings.TrimSpace(want))) { // format 2 names --max-value
			t.Fatalf("command %d, %.80q: %.80q, want %.80q", i, line, got, want)
		}
		eachRecord(pieces, func(key []byte, r record.Record) bool {
			if !longstring.HasPieces(&r) {
				return true
			}
			withPieces++
			var n, size int64
			pieces.Elements(r.Elements).Scan(nil, nil, func(_, value []byte) bool {
				n, size = n+1, size+int64(len(value))+13
				return true
			})
			if collection.Len(&r) != n || collection.ElementBytes(&r) != size {
				t.Fatalf("after %.80q, %s has %d pieces with %d bytes, and its record %x", line, key, n, size, r.Value)
			}
			return true
		})
	}
	if withPieces < commands {
		t.Errorf("only %d strings had pieces", withPieces)
	}
}

func TestLongStringsAreCompared(t *testing.T) {
	v, long := &memview.View{}, strings.Repeat("x", longstring.Long)
	for _, c := range [][2]string{
		{"SET k " + long, "+OK"},
		{"SET k v IFEQ y" + long[1:], "_"},
		{"SET k y" + long + " IFEQ " + long, "+OK"},
		{"DELIFEQ k x" + long, ":0"},
		{"DELIFEQ k y" + long, ":1"},
	} {
		if got := run(v, words(c[0])); got != c[1]+"\r\n" {
			t.Errorf("%.20s: %q, want %s", c[0], got, c[1])
		}
	}
}

// The commands on a long bitmap read its stored pieces. Their model is a short string with the same end.
func TestTheEndOfALongBitmapIsLikeAShortString(t *testing.T) {
	const size = 5 * longstring.PieceSize
	const shift = 1<<29 - size
	r, v := rand.New(rand.NewPCG(3, 4)), &memview.View{}
	do := func(line string, values ...any) string { return run(v, words(fmt.Sprintf(line, values...))) }
	bit := func() int { return min(max(8*longstring.PieceSize*r.IntN(6)+r.IntN(41)-20, 0), 8*size-1) }
	do("SETBIT short %d 0", 8*size-1)
	do("SETBIT long %d 0", 8*(shift+size)-1)
	for range 1000 {
		from, to, value := bit(), bit(), r.IntN(2)
		if text := strings.Repeat("\x00\xff"[value:][:1], max(to-from, 0)/8); text != "" {
			do("SETRANGE short %d %s", from/8, text)
			do("SETRANGE long %d %s", shift+from/8, text)
		} else {
			do("SETBIT short %d %d", from, value)
			do("SETBIT long %d %d", 8*shift+from, value)
		}
		from, to, value = bit()-8*size, bit()-8*size, r.IntN(2)
		for _, read := range []string{
			"BITCOUNT %s", fmt.Sprintf("BITCOUNT %%s %d %d BIT", from, to), "BITPOS %s 1",
			fmt.Sprintf("BITPOS %%s %d %d %d BIT", value, from, to), fmt.Sprintf("BITPOS %%s %d %d", value, from>>3),
		} {
			want := number(t, []byte(strings.Trim(do(read, "short"), ":\r\n")))
			if want >= 0 && strings.HasPrefix(read, "BITPOS") {
				want += 8 * shift
			}
			if got := do(read, "long"); got != fmt.Sprintf(":%d\r\n", want) {
				t.Fatalf("%s: %q, want %d", read, got, want)
			}
		}
	}
}
