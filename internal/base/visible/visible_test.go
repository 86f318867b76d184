package visible

import (
	"strconv"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// People read their own language, their emoji and their JSON.
func TestTextStaysText(t *testing.T) {
	for _, s := range []string{
		"plain", "a b", "grüße", `App\Jobs\Mail`, `a\x00b`, `{"a":"\"b\""}`, `"a" b`, "\ufffd",
		"می\u200cخواهم", "山田\u3000太郎", "葛\U000e0100城", "क्\u200dष", "അവന്\u200d", "ශ්\u200dරී",
		"👨\u200d👩\u200d👧", "👩🏽\u200d💻", "❤\ufe0f\u200d🔥", "1\ufe0f\u20e3", "‼\ufe0f", "🇩🇪", flags[1],
	} {
		if got := Text(s); got != s {
			t.Errorf("%+q is shown as %s", s, got)
		}
	}
}

// A key must neither look like another one, nor change the text around it.
func TestHiddenCharactersAreShown(t *testing.T) {
	for s, want := range map[string]string{
		"": `""`, `""`: `"\"\""`, "a\x00b": `"a\x00b"`, `"a\x00b"`: `"\"a\\x00b\""`, "\\\n": `"\\\n"`, "\xff": `"\xff"`, "\x1b[2J\x7f\u009b": `"\x1b[2J\x7f\u009b"`,
		" a": `" a"`, "a\u3000": "\"a\u3000\"", "a\u00a0b": `"a\u00a0b"`, "a\u200bb": `"a\u200bb"`, "\ufeffa": `"\ufeffa"`, "a\u3164": `"a\u3164"`,
		"a\u202eb": `"a\u202eb"`, "ی\u200fخ": `"ی\u200fخ"`, "a\u2028b": `"a\u2028b"`, "🏴\U000e0061": `"🏴\U000e0061"`,
		"a\u200cb": `"a\u200cb"`, "a\u200db": `"a\u200db"`, "ی\u200c": `"ی\u200c"`, "ی\u200c\u200cخ": `"ی\u200c\u200cخ"`, "👨\u200d": `"👨\u200d"`,
		"a\ufe0f": `"a\ufe0f"`, "❤\ufe0f\ufe0f": "\"❤\ufe0f" + `\ufe0f"`, "می\u200cخواهم\n": "\"می\u200cخواهم" + `\n"`,
	} {
		if got := Text(s); got != want {
			t.Errorf("%+q is shown as %s, want %s", s, got, want)
		}
	}
}

// A reader can tell the bytes from what is shown, and nothing that is shown controls a terminal.
func FuzzText(f *testing.F) {
	f.Fuzz(func(t *testing.T, s string) {
		shown := Text(s)
		read := shown
		if strings.HasPrefix(shown, `"`) && strings.HasSuffix(shown, `"`) {
			read, _ = strconv.Unquote(shown) // "" after an error
		}
		controls := func(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }
		if both := shown + Escaped(s); read != s || !utf8.ValidString(both) || strings.ContainsFunc(both, controls) {
			t.Errorf("%+q is shown as %+q, and escaped as %+q", s, shown, Escaped(s))
		}
	})
}
