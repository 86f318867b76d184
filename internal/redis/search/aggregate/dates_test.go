package aggregate

import (
	"math"
	"strings"
	"testing"
)

// Reports would group rows by the wrong day, or show wrong texts and distances. T is Thursday, 29 February 2024, 13:05:09.
func TestDatesPlacesAndFormats(t *testing.T) {
	for _, c := range []struct{ source, want string }{
		{"format('%s %s %s %s', minute(T), hour(T), day(T), month(T))", "1709211900 1709211600 1709164800 1706745600"},
		{"format('%s %s %s %s %s', year(T), monthofyear(T), dayofmonth(T), dayofweek(T), dayofyear(T))", "2024 1 29 4 59"},
		{"format('%s%s%s%s', day(-1), day(@s), day(inf), day(0/0))", "(null)(null)(null)(null)"},
		{"year(@digits)", "1970"},
		{"timefmt(T)", "2024-02-29T13:05:09Z"},
		{"timefmt(-1)", "1969-12-31T23:59:59Z"},
		{"timefmt(T, '%c|%x|%r|%A %B')", "Thu Feb 29 13:05:09 2024|02/29/24|01:05:09 PM|Thursday February"},
		{"timefmt(T, '%C %j %l %-m %_m %s %u %w %U %W %G-%V %z %Z %% %Q %')", "20 060  1 2  2 1709211909 4 4 08 09 2024-09 +0000 GMT % %Q %"},
		{"timefmt(T, '" + strings.Repeat("%Y", 256) + "')", "nil"},
		{"timefmt(@s)", "nil"},
		{"timefmt(1, 2)", "Invalid type for argument 1 in function 'timefmt': expected a string"},
		{"parsetime('2024-02-29T13:05:09Z', '%FT%TZ')", "1709211909"},
		{"parsetime('thu,29  FEBRUARY 24 2:35:09 pm +01:30 and more', '%a, %d %b %y %r %z')", "1709211909"},
		{"parsetime('2024-02', '%Y-%m')", "1706745600"},
		{"parsetime('2024-13', '%Y-%m')", "nil"},
		{"parsetime('2024', '%Y-%m')", "nil"},
		{"parsetime('2024 09', '%Y %W')", "nil"},
		{"format('%s, %s%%!', @s, @n / 4, 1)", "Hello, 1.5%!"},
		{"format('%s')", "Not enough arguments for format"},
		{"format('%d', 1)", "Unknown format specifier passed: use %s or %%"},
		{"format('%')", "Bad format string! It ends with %"},
		{"format(1)", "Invalid type for argument 0 in function 'format': expected a string"},
		{"geodistance('10,50', '10, 51')", "111226.3"},
		{"geodistance('10 50', 10, '51')", "111226.3"},
		{"geodistance(10, 0, '11,0')", "111226.3"},
		{"geodistance(0, 0, 90, 0)", "10010367"},
		{"geodistance(0, 91, 0, 0)", "nan"},
		{"geodistance('1,2', 3)", "nan"},
		{"geodistance('1,2', '3,4', 5)", "nan"},
	} {
		v, err := evaluate(strings.ReplaceAll(c.source, "(T", "(1709211909"))
		got := showValue(v)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%.100s: got %s, want %s", c.source, got, c.want)
		}
	}
}

// A format would end the node, or a date would come back as another one.
func FuzzTimeFormat(f *testing.F) {
	f.Fuzz(func(t *testing.T, seconds uint32, format, date string) {
		b, at := &budget{room: plenty, work: math.MaxInt}, Number(float64(seconds))
		shown := formatTime(b, arguments{at, Text(format)})
		for _, s := range []string{shown.text, date} {
			if v := parseTime(b, arguments{Text(s), Text(format)}); v.kind() == missing || len(shown.text) > maxTimeText {
				t.Fatalf("%q gives %s", s, showValue(v))
			}
		}
		for _, whole := range []string{"%c", "%s", "%Y%j %r %Z", "%A %-d %B %Y %k.%M%S%z"} {
			if back := parseTime(b, arguments{formatTime(b, arguments{at, Text(whole)}), Text(whole)}); back != at {
				t.Fatalf("%s: %d comes back as %s", whole, seconds, showValue(back))
			}
		}
	})
}
