package json_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// An identifier of 64 bits keeps its last digits where Redis keeps them. Format 3 goes on rounding.
func TestWideIntegers(t *testing.T) {
	const overflow = "-ERR numeric overflow"
	for _, c := range []struct{ document, operation, operand, before, want string }{
		{"[12345678901234567890]", "INCR", "1", "[1.2345678901234567e19]", "[12345678901234567891]"},
		{"[12345678901234567890]", "INCR", "-9000000000000000000", "[3.345678901234567e18]", "[3345678901234567890]"},
		{"[-1]", "INCR", "18446744073709551615", "[1.8446744073709552e19]", "[18446744073709551614]"},
		{"[9223372036854775807]", "INCR", "1", overflow, "[9223372036854775808]"},
		{"[9223372036854775807]", "MULT", "2", overflow, "[18446744073709551614]"},
		{"[3]", "POW", "40", overflow, "[12157665459056928801]"},
		{"[2]", "POW", "64", overflow, overflow},
		{"[2]", "POW", "-1", overflow, overflow},
		{"[-9223372036854775808]", "INCR", "-1", overflow, overflow},
		{"[18446744073709551615]", "INCR", "1", "[1.8446744073709552e19]", "[1.8446744073709552e19]"},
		{"[1]", "INCR", "1.0", "[2.0]", "[2.0]"},
		{`{"n":9223372036854775807}`, "INCR", "1", overflow, overflow},
	} {
		for f, result := range map[format.Number]string{format.UnsignedJSON.Since - 1: c.before, format.UnsignedJSON.Since: c.want} {
			v, stored := &memview.View{Rules: f}, result
			if result == overflow {
				stored = c.document
			}
			want(t, v, "+OK", "JSON.SET", "d", "$", c.document)
			reply := do(v, "JSON.NUM"+c.operation+"BY", "d", "$.*", c.operand)
			if got := do(v, "JSON.GET", "d"); !strings.HasSuffix(reply, result) || !strings.HasSuffix(got, stored) {
				t.Errorf("%+v in format %d answers %s, and stores %s", c, f, reply, got)
			}
		}
	}
}
