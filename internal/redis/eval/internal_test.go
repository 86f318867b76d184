package eval

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
	"pgregory.net/rapid"
)

// A misread number would give a wrong count.
func TestParseIntReadsWhatIsPrinted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64().Draw(t, "n")
		if got, ok := resp.ParseInt(strconv.AppendInt(nil, n, 10)); !ok || got != n {
			t.Fatalf("%d becomes %d, %v", n, got, ok)
		}
		s := rapid.StringMatching(`[-+ ]?0?[0-9]{0,20}`).Draw(t, "s")
		want, err := strconv.ParseInt(s, 10, 64)
		canonical := err == nil && strconv.FormatInt(want, 10) == s
		if got, ok := resp.ParseInt([]byte(s)); ok != canonical || ok && got != want {
			t.Fatalf("%q becomes %d, %v", s, got, ok)
		}
		u := rapid.Uint64().Draw(t, "u")
		if got, ok := ParseUint(strconv.AppendUint(nil, u, 10)); !ok || got != u {
			t.Fatalf("%d becomes %d, %v", u, got, ok)
		}
	})
	for _, s := range []string{"", "18446744073709551616", "99999999999999999999", "-1", "1x", "000000000000000000001"} {
		if n, ok := ParseUint([]byte(s)); ok {
			t.Errorf("%q is read as %d", s, n)
		}
	}
}

// INCRBYFLOAT can parse its own output, and adding zero does not change a value.
func TestLongDoubleReadsWhatItPrints(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := []byte(rapid.StringMatching(`-?[0-9]{1,19}(\.[0-9]{1,17})?(e-?[0-9]{1,2})?`).Draw(t, "number"))
		f, ok := ParseLongDouble(text)
		if !ok {
			t.Fatalf("%s is not a number", text)
		}
		if want, err := strconv.ParseFloat(string(text), 64); err != nil || !near(want, f.Text('g', 20)) {
			t.Fatalf("%s becomes %s", text, f.Text('g', 20))
		}
		printed := AppendLongDouble(nil, f)
		again, ok := ParseLongDouble(printed)
		if !ok {
			t.Fatalf("%s is printed as %s, which is not a number", text, printed)
		}
		sum, ok := AddLongDouble(again, ZeroLongDouble)
		if twice := AppendLongDouble(nil, sum); !ok || string(twice) != string(printed) {
			t.Fatalf("%s is printed as %s and then as %s", text, printed, twice)
		}
	})
}

func near(want float64, text string) bool {
	got, err := strconv.ParseFloat(text, 64)
	return err == nil && math.Abs(got-want) <= 1e-15*math.Abs(want)
}

// reference is a simple recursive matcher that serves as the specification.
func reference(p, s []byte) bool {
	if len(p) == 0 {
		return len(s) == 0
	}
	if p[0] == '*' {
		return reference(p[1:], s) || len(s) > 0 && reference(p, s[1:])
	}
	if len(s) == 0 {
		return false
	}
	next, ok := matchOne(p, 0, s[0], false)
	return ok && reference(p[next:], s[1:])
}

// A pattern that matches too much could delete wrong keys; a slow match would block a tablet.
func FuzzMatch(f *testing.F) {
	for _, seed := range [][2]string{
		{"*", ""},
		{"**", ""},
		{"a*b*c", "aXbXc"},
		{"[a-c]?\\*", "bx*"},
		{"[^a", "b"},
		{"[", "["},
		{"\\", "\\"},
		{"[]a]", "a"},
		{"[\\]]*", "]]"},
		{"[z-a]", "m"},
		{"*a*a*a*b", "aaaaaaaaaaaaaaaaaaaa"},
	} {
		f.Add([]byte(seed[0]), []byte(seed[1]))
	}
	f.Fuzz(func(t *testing.T, pattern, s []byte) {
		got := Match(pattern, s)
		MatchFold(pattern, s)
		if len(pattern) > 12 || len(s) > 12 || len(s) == 0 {
			return // the reference takes exponential time and does not cover the special case of the empty string
		}
		if got != reference(pattern, s) {
			t.Errorf("Match(%q, %q) = %v", pattern, s, got)
		}
	})
}

// The work of a match counts in log entries, so it must never change. A byte that matches itself counts as much as a question mark.
func TestMatchCountsLiteralsLikeQuestionMarks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[aAb*?[\]\\]{0,5}`)
		prefix, fold := rapid.StringMatching(`[ab]{1,4}`).Draw(t, "prefix"), rapid.Bool().Draw(t, "fold")
		rest := text.Draw(t, "rest")
		key := []byte(prefix + rest[:rapid.IntRange(0, len(rest)).Draw(t, "shared")] + text.Draw(t, "end"))
		got, work := MatchWithWork([]byte(prefix+rest), key, fold)
		want, wantWork := MatchWithWork([]byte("?"+prefix[1:]+rest), key, fold)
		if got != want || work != wantWork {
			t.Fatalf("%q and %q: got %v with the work %d, want %v with %d", prefix+rest, key, got, work, want, wantWork)
		}
	})
}

// Patterns that take a naive matcher exponential time cost at most the product of the lengths here.
func TestMatchIsBounded(t *testing.T) {
	for _, pattern := range []string{
		strings.Repeat("a*", 500) + "b", "*" + strings.Repeat("a", 500) + "b", "a*a*a*a*b", "*" + strings.Repeat("?", 1000) + "b",
		"*[" + strings.Repeat("a", 900) + "]b", strings.Repeat("*", 1000) + "b",
	} {
		s := strings.Repeat("a", 10_000)
		matches, work := MatchWithWork([]byte(pattern), []byte(s), false)
		if matches || work > len(pattern)*len(s) {
			t.Errorf("%.20q...: matches %t, %d bytes compared", pattern, matches, work)
		}
	}
}

func FuzzLongDouble(f *testing.F) {
	for _, seed := range []string{
		"0", "-1.5e300", "0x1p-16445", "1e-4951", "inf", "nan", ".", "0x", "1e99999999999999999999", "0e9999999999", "1.189e4932",
	} {
		f.Add([]byte(seed), []byte("1"))
	}
	f.Fuzz(func(t *testing.T, a, b []byte) {
		x, ok := ParseLongDouble(a)
		y, ok2 := ParseLongDouble(b)
		if !ok || !ok2 {
			return
		}
		sum, ok := AddLongDouble(x, y)
		if !ok {
			return
		}
		text := AppendLongDouble(nil, sum)
		again, ok := ParseLongDouble(text)
		if !ok || again.IsInf() {
			t.Errorf("%q + %q = %q, which is not a number", a, b, text)
		}
	})
}

func FuzzParseScan(f *testing.F) {
	f.Add([]byte("0"), []byte("match"), []byte("*"), []byte("count"), []byte("5"))
	f.Add([]byte("18446744073709551615"), []byte("TYPE"), []byte("string"), []byte("count"), []byte("-1"))
	f.Fuzz(func(t *testing.T, cursor, w1, v1, w2, v2 []byte) {
		o, problem := ParseScan([][]byte{[]byte("scan"), cursor, w1, v1, w2, v2})
		if problem != "" {
			return
		}
		if o.Count < 1 {
			t.Errorf("COUNT %d is accepted", o.Count)
		}
		again, problem := ParseScan(o.Command())
		if problem != "" || again.Cursor != o.Cursor || again.Count != o.Count ||
			string(again.Match) != string(o.Match) || string(again.Type) != string(o.Type) {
			t.Errorf("%+v is sent to a tablet as %+v: %s", o, again, problem)
		}
	})
}

// Somebody who fills a set with members of equal hashes must not be able to occupy a node: SRANDMEMBER hardly ever draws most of them.
func TestRareElementsCompleteTheSample(t *testing.T) {
	all := make([][]byte, 100)
	for i := range all {
		all[i] = fmt.Append(nil, i)
	}
	from := Population{Length: len(all), Random: func() (element, _ []byte) { return all[7], nil }, Each: func(fn func(element, _ []byte) bool) {
		for _, e := range all {
			if !fn(e, nil) {
				return
			}
		}
	}}
	var got []string
	c := Sample{counted: true, Count: 4}
	c.Distinct(unboundedView{}, from, func(element, _ []byte) bool { got = append(got, string(element)); return true })
	if want := []string{"7", "0", "1", "2"}; !slices.Equal(got, want) {
		t.Errorf("the sample is %q, want %q", got, want)
	}
}

// unboundedView is a View that only grants memory.
type unboundedView struct{ View }

func (unboundedView) Hold(int) {}
