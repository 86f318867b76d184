package keycopy

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// script answers commands from a table; the last answer to a command is repeated.
type script map[string][]any

func (s script) ask(_ context.Context, commands [][]any) (replies []any, err error) {
	for _, c := range commands {
		text := strings.TrimSuffix(fmt.Sprintln(c...), "\n")
		answers := s[text]
		if len(answers) == 0 {
			replies = append(replies, ReplyError("ERR unknown command "+text))
			continue
		}
		if replies = append(replies, answers[0]); len(answers) > 1 {
			s[text] = answers[1:]
		}
	}
	return replies, nil
}

// A key that gets another type while it is read is read again, and one that is deleted meanwhile is left out. A server without
// MEMORY USAGE or HPEXPIRETIME can be read.
func TestKeysChangeWhileTheyAreRead(t *testing.T) {
	wrong := ReplyError("WRONGTYPE Operation against a key holding the wrong kind of value")
	s := script{
		"SCAN 0 COUNT 1000": {[]any{"7", []any{"a", "b", "c", "e"}}},
		"SCAN 7 COUNT 1000": {[]any{"0", []any{"d"}}},
		"TYPE a":            {"string", "hash"}, "PTTL a": {int64(-1)}, "GET a": {wrong},
		"HSCAN a 0 COUNT 1000": {[]any{"5", []any{"f", "1"}}},
		"HSCAN a 5 COUNT 1000": {[]any{"0", []any{"g", "2"}}},
		"TYPE b":               {"string"}, "PTTL b": {int64(1500)}, "GET b": {nil},
		"TYPE c": {"none"}, "PTTL c": {int64(-2)},
		"TYPE e": {"set", "string"}, "PTTL e": {int64(-1)}, "GET e": {"s"},
		"SSCAN e 0 COUNT 1000": {[]any{"5", []any{"m"}}}, "SSCAN e 5 COUNT 1000": {wrong},
		"TYPE d": {"list"}, "PTTL d": {int64(0)}, "LRANGE d 0 999": {[]any{"x", "y"}},
	}
	var got []string
	r := Reader{Ask: s.ask}
	err := r.Each(t.Context(), func(k *Key) error {
		got = append(got, fmt.Sprint(k.Name, k.Type, k.Elements, k.ExpiresAt, k.More))
		return nil
	})
	want := []string{"eset[m] 0 false", "ahash[f 1] 0 false", "ahash[g 2] 0 true", "estring[s] 0 false", "dlist[x y] 1 false"}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%q, %v, want %q", got, err, want)
	}
}

// An error that concerns the server and not the key ends a copy, which can then begin again. Otherwise a hash would lose the expiries of
// its fields, or a key would keep elements that the source has deleted.
func TestTemporaryErrorsEndACopy(t *testing.T) {
	again := ReplyError("TRYAGAIN the tablet moves")
	list := func() script {
		return script{"TYPE l": {"list"}, "PTTL l": {int64(-1)}, "LRANGE l 0 999": {[]any{"a"}}, "LLEN l": {int64(2)}}
	}
	hash := func() script {
		return script{"TYPE h": {"hash"}, "PTTL h": {int64(-1)}, "HSCAN h 0 COUNT 1000": {[]any{"0", []any{"f", "1"}}}, "HPEXPIRETIME h FIELDS 1 f": {[]any{int64(9)}}}
	}
	for failing, s := range map[string]script{
		"TYPE l": list(), "PTTL l": list(), "MEMORY USAGE l": list(), "LRANGE l 0 999": list(), "HSCAN h 0 COUNT 1000": hash(), "HPEXPIRETIME h FIELDS 1 f": hash(),
	} {
		s[failing] = []any{again}
		name := "l"
		if s["TYPE h"] != nil {
			name = "h"
		}
		err := (&Reader{Ask: s.ask}).readAll(t.Context(), []string{name}, func(*Key) error { return nil })
		if !errors.Is(err, again) {
			t.Errorf("%s fails: %v", failing, err)
		}
	}
	s := list()
	failure := ReplyError("ERR the proxy has lost its server")
	s["TYPE l"] = []any{failure}
	if err := (&Reader{Ask: s.ask}).readAll(t.Context(), []string{"l"}, func(*Key) error { return nil }); !errors.Is(err, failure) {
		t.Errorf("a proxy fails: %v", err)
	}
	s = list()
	s["LLEN l"] = []any{again}
	d := Differ{To: &Reader{Ask: s.ask}}
	if err := d.removeOthers(t.Context(), &large{key: Key{Name: "l", Type: List}, next: 1}); !errors.Is(err, again) {
		t.Errorf("LLEN fails: %v", err)
	}
}

// The memory of a copy does not grow with the number of large values.
func TestLargeValuesDoNotStayInMemory(t *testing.T) {
	const size = 1 << 20
	ask := func(_ context.Context, commands [][]any) (replies []any, err error) {
		for _, c := range commands {
			switch c[0] {
			case "SCAN":
				names := []any{}
				for i := range 60 {
					names = append(names, fmt.Sprint(i))
				}
				replies = append(replies, []any{"0", names})
			case "TYPE":
				replies = append(replies, "string")
			case "GET":
				replies = append(replies, strings.Repeat("x", size))
			case "MEMORY":
				replies = append(replies, int64(size))
			default:
				replies = append(replies, int64(-1))
			}
		}
		return replies, nil
	}
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before, most := heap(), uint64(0)
	w := Writer{Ask: func(_ context.Context, _ int, commands [][]any) ([]any, error) {
		return make([]any, len(commands)), nil
	}}
	d := Differ{From: &Reader{Ask: ask}, To: &Reader{Ask: ask}, Writer: &w, Same: func() { most = max(most, heap()) }}
	err := errors.Join(d.From.Each(t.Context(), func(k *Key) error { return d.Add(t.Context(), k) }), d.Flush(t.Context()))
	if err != nil || most > before+5*batchBytes {
		t.Errorf("%v; the copy holds %d bytes", err, most-before)
	}
}

// Only keys that differ are written again. The order of a set, the notation of a score and the time between two readings are no
// difference.
func TestOnlyDifferentKeysAreCopied(t *testing.T) {
	d := Differ{From: &Reader{noExpireTime: true}, To: &Reader{}}
	for _, c := range []struct {
		a, b Key
		same bool
	}{
		{Key{Type: String, Elements: []string{"1"}}, Key{Type: String, Elements: []string{"1"}}, true},
		{Key{Type: String, Elements: []string{"1"}}, Key{Type: String, Elements: []string{"1.0"}}, false},
		{Key{Type: String, Elements: []string{"1"}, ExpiresAt: 5000}, Key{Type: String, Elements: []string{"1"}, ExpiresAt: 4000}, true},
		{Key{Type: String, Elements: []string{"1"}, ExpiresAt: 5000}, Key{Type: String, Elements: []string{"1"}}, false},
		{Key{Type: String, Elements: []string{"1"}, ExpiresAt: 5000}, Key{Type: String, Elements: []string{"1"}, ExpiresAt: 9000}, false},
		{Key{Type: Set, Elements: []string{"1", "2"}}, Key{Type: Set, Elements: []string{"2", "1"}}, true},
		{Key{Type: List, Elements: []string{"1", "2"}}, Key{Type: List, Elements: []string{"2", "1"}}, false},
		{Key{Type: List, Elements: []string{"1", "2"}}, Key{Type: Set, Elements: []string{"1", "2"}}, false},
		{Key{Type: SortedSet, Elements: []string{"a", "1", "b", "20"}}, Key{Type: SortedSet, Elements: []string{"b", "2e1", "a", "1"}}, true},
		{Key{Type: SortedSet, Elements: []string{"a", "-0"}}, Key{Type: SortedSet, Elements: []string{"a", "0"}}, true},
		{Key{Type: SortedSet, Elements: []string{"a", "1"}}, Key{Type: SortedSet, Elements: []string{"a", "2"}}, false},
		{Key{Type: Hash, Elements: []string{"a", "1", "b", "2"}}, Key{Type: Hash, Elements: []string{"b", "2", "a", "1"}}, true},
		{Key{Type: Hash, Elements: []string{"a", "1", "b", "2"}}, Key{Type: Hash, Elements: []string{"a", "2", "b", "1"}}, false},
		{Key{Type: Hash, Elements: []string{"a", "1"}, FieldExpiresAt: map[string]int64{"a": 5000}}, Key{Type: Hash, Elements: []string{"a", "1"}}, false},
	} {
		if got := d.same(&c.a, &c.b); got != c.same {
			t.Errorf("%+v and %+v: same %t", c.a, c.b, got)
		}
	}
}

// A field that expires between two commands must not be copied without its expiry, and one error does not end the copy of expiries.
func TestNoFieldLosesItsExpiry(t *testing.T) {
	read := func(times any) (got string, err error) {
		s := script{
			"TYPE h": {"hash"}, "PEXPIRETIME h": {int64(-1)}, "HSCAN h 0 COUNT 1000": {[]any{"0", []any{"a", "1", "b", "2", "c", "3"}}},
			"HPEXPIRETIME h FIELDS 3 a b c": {times}, "HPEXPIRETIME h FIELDS 1 f": {[]any{int64(-2)}},
		}
		err = (&Reader{Ask: s.ask}).readAll(t.Context(), []string{"h"}, func(k *Key) error {
			got = fmt.Sprint(k.Elements, k.FieldExpiresAt)
			return nil
		})
		return got, err
	}
	if got, err := read([]any{int64(-1), int64(-2), int64(7)}); got != "[a 1 c 3] map[c:7]" || err != nil {
		t.Errorf("%s, %v", got, err)
	}
	if got, err := read(ReplyError("ERR the request is too large")); err == nil {
		t.Errorf("after an error, the hash is %s", got)
	}
}

// The expiry of a key is exact if the server has PEXPIRETIME. Otherwise it is the end of the TTL.
func TestExpiriesAreAbsolute(t *testing.T) {
	for want, s := range map[int64]script{
		now + 77:   {"PEXPIRETIME k": {int64(now + 77)}},
		now + 1500: {"PTTL k": {int64(1500)}},
		now + 9:    {"PEXPIRETIME k": {ReplyError("NOPERM no")}, "PTTL k": {int64(9)}},
	} {
		s["TYPE k"], s["GET k"] = []any{"string"}, []any{"v"}
		r := Reader{Ask: s.ask, Now: func() int64 { return now }}
		var got []int64
		err := r.readAll(t.Context(), []string{"k"}, func(k *Key) error { got = append(got, k.ExpiresAt); return nil })
		if err != nil || !reflect.DeepEqual(got, []int64{want}) {
			t.Errorf("expires at %d, %v, want %d", got, err, want)
		}
	}
	if d := (Differ{From: &Reader{}, To: &Reader{}}); d.sameExpiry(now, now+1) {
		t.Error("exact expiries that differ count as equal")
	}
}

// A server limits the size of a command, so large elements are stored with several ones.
func TestLargeElementsTakeSeveralCommands(t *testing.T) {
	var largest, elements int
	w := Writer{Ask: func(_ context.Context, _ int, commands [][]any) ([]any, error) {
		for _, c := range commands {
			if c[0] == "HSET" {
				largest, elements = max(largest, len(fmt.Sprint(c...))), elements+len(c)-2
			}
		}
		return make([]any, len(commands)), nil
	}}
	k := Key{Name: "k", Type: Hash}
	for i := range 20 {
		k.Elements = append(k.Elements, fmt.Sprint(i), strings.Repeat("x", 1<<20))
	}
	if err := errors.Join(w.Write(t.Context(), &k), w.Flush(t.Context())); err != nil || largest > 2*batchBytes || elements != 40 {
		t.Errorf("%v; %d words, at most %d bytes in a command", err, elements, largest)
	}
}

// A program uses a list as a queue while it is read. No element that stays there is missing or read twice.
func TestAQueueIsReadWhileItMoves(t *testing.T) {
	const length = 5000
	for _, step := range []int{0, 7, -7, 90, -90} {
		first := 1_000_000 // the list has the numbers from first on
		r := Reader{Ask: func(_ context.Context, commands [][]any) (replies []any, err error) {
			for _, c := range commands {
				switch c[0] {
				case "SCAN":
					replies = append(replies, []any{"0", []any{"queue"}})
				case "TYPE":
					replies = append(replies, "list")
				case "LRANGE":
					part := []any{}
					for i := c[2].(int); i <= min(c[3].(int), length-1); i++ {
						part = append(part, fmt.Sprint(first+i))
					}
					replies, first = append(replies, part), first+step
				default:
					replies = append(replies, int64(-1))
				}
			}
			return replies, nil
		}}
		next := first
		err := r.Each(t.Context(), func(k *Key) error {
			for _, e := range k.Elements {
				if e != fmt.Sprint(next) {
					return fmt.Errorf("read %s instead of %d", e, next)
				}
				next++
			}
			return nil
		})
		if err != nil || next < first+length-max(step, 0) {
			t.Errorf("moving by %d: %v; read up to %d, the list begins with %d", step, err, next, first)
		}
	}
}

// A key that a server refuses is deleted there, with all its parts, and the keys behind it are stored. A key of a module is refused, too.
func TestOtherKeysAreStoredAfterARefusedOne(t *testing.T) {
	from := script{
		"SCAN 0 COUNT 1000": {[]any{"0", []any{"series"}}},
		"TYPE series":       {"TSDB-TYPE"}, "PTTL series": {int64(-1)},
	}
	var sent, refused []string
	w := Writer{
		Ask: func(_ context.Context, _ int, commands [][]any) (replies []any, err error) {
			for _, c := range commands {
				text := fmt.Sprint(c...)
				sent = append(sent, strings.TrimSpace(fmt.Sprintln(c...)))
				if strings.Contains(text, "huge") {
					replies = append(replies, ReplyError("ERR an argument is over the limit"))
				} else {
					replies = append(replies, "OK")
				}
			}
			return replies, nil
		},
		Refused: func(_ context.Context, database int, name string, reason error) error {
			refused = append(refused, fmt.Sprint(database, " ", name, ": ", reason))
			return nil
		},
	}
	write := func(k *Key) error { return w.Write(t.Context(), k) }
	err := errors.Join(
		write(&Key{Name: "s", Type: Set, Elements: []string{"a"}}),
		w.Flush(t.Context()),
		write(&Key{Name: "s", Type: Set, Elements: []string{"huge"}, More: true}),
		w.Flush(t.Context()),
		write(&Key{Name: "s", Type: Set, Elements: []string{"b"}, More: true}),
		write(&Key{Name: "x", Type: String, Elements: []string{"huge"}}),
		write(&Key{Name: "y", Type: String, Elements: []string{"1"}}),
		(&Reader{Ask: from.ask}).Each(t.Context(), write),
		w.Flush(t.Context()),
	)
	wantSent := []string{
		"MULTI", "DEL s", "SADD s a", "EXEC", "MULTI", "SADD s huge", "EXEC", "DEL s",
		"SET x huge", "SET y 1", "DEL x", "DEL series",
	}
	wantRefused := []string{
		"0 s: ERR an argument is over the limit", "0 x: ERR an argument is over the limit", "0 series: the type TSDB-TYPE cannot be copied",
	}
	if err != nil || !reflect.DeepEqual(sent, wantSent) || !reflect.DeepEqual(refused, wantRefused) {
		t.Errorf("%v\nsent %q\nwant %q\nrefused %q\nwant    %q", err, sent, wantSent, refused, wantRefused)
	}
}

// A copy that was interrupted may remember a key with a name that the target refuses. When the source has deleted it, later copies
// forget it.
func TestARefusedNameIsForgotten(t *testing.T) {
	from := script{"EXISTS kept": {int64(1)}, "EXISTS old": {int64(0)}, "EXISTS expired": {int64(0)}, "EXISTS long": {int64(0)}}
	to := script{"EXISTS old": {int64(1)}, "EXISTS expired": {int64(0)}, "EXISTS long": {ReplyError("ERR a key of 4 bytes is over the limit")}}
	var sent []string
	write := func(_ context.Context, commands [][]any) ([]any, error) {
		for _, c := range commands {
			sent = append(sent, strings.TrimSpace(fmt.Sprintln(c...)))
		}
		return make([]any, len(commands)), nil
	}
	d := Differ{
		From: &Reader{Ask: from.ask}, To: &Reader{Ask: to.ask}, Copied: &Copied{Write: write, Name: "copied"},
		Writer: &Writer{Ask: func(ctx context.Context, _ int, commands [][]any) ([]any, error) { return write(ctx, commands) }},
	}
	n, err := d.RemoveGone(t.Context(), []string{"kept", "old", "expired", "long"})
	want := []string{"DEL old", "SREM copied 0:old 0:expired 0:long", "PERSIST copied"}
	if n != 1 || err != nil || !reflect.DeepEqual(sent, want) {
		t.Errorf("%d keys deleted, %v; sent %q, want %q", n, err, sent, want)
	}
}

// A value that a server refuses ends the copy with the name of the key, also if the refusal is the result of a transaction.
func TestARefusedKeyIsNamed(t *testing.T) {
	for name, s := range map[string]script{
		"queued": {"MULTI": {"OK"}, "DEL k": {"QUEUED"}, "SADD k a": {ReplyError("OOM")}, "EXEC": {ReplyError("EXECABORT")}},
		"exec":   {"MULTI": {"OK"}, "DEL k": {"QUEUED"}, "SADD k a": {"QUEUED"}, "EXEC": {[]any{int64(0), ReplyError("OOM")}}},
	} {
		w := Writer{Ask: func(ctx context.Context, _ int, commands [][]any) ([]any, error) { return s.ask(ctx, commands) }}
		err := errors.Join(w.Write(t.Context(), &Key{Name: "k", Type: Set, Elements: []string{"a"}}), w.Flush(t.Context()))
		if err == nil || err.Error() != `store key "k": OOM` {
			t.Errorf("%s: %v", name, err)
		}
	}
}
