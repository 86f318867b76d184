package differential

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// drawDouble returns a finite number. Most have few digits, or lie near a bound at which the notation changes.
func drawDouble(r *rand.Rand) (f float64) {
	switch r.IntN(4) {
	case 0:
		f = math.Float64frombits(r.Uint64N(math.Float64bits(math.MaxFloat64)))
	case 1:
		f = math.Ldexp(1, r.IntN(70)) + float64(r.IntN(3)-1)*math.Ldexp(1, r.IntN(12))
	default:
		digits := r.Int64N(int64(math.Pow10(1 + r.IntN(17))))
		f, _ = strconv.ParseFloat(strconv.FormatInt(digits, 10)+"e"+strconv.Itoa(r.IntN(40)-24), 64)
	}
	return math.Copysign(f, r.Float64()-0.5)
}

// hasOtherDigits reports whether two texts give one value, although Redis has missed its fewest or its nearest digits. Its algorithm,
// Grisu2, does that for a few numbers in a thousand.
func hasOtherDigits(ofRedis, ofQuord string) bool {
	digits := func(text string) string {
		mantissa, _, _ := strings.Cut(text, "e")
		return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
	}
	theirs, _ := strconv.ParseFloat(ofRedis, 64)
	ours, _ := strconv.ParseFloat(ofQuord, 64)
	isInteger := ours == math.Trunc(ours) && math.Abs(ours) <= 1<<62
	return theirs == ours && !isInteger && digits(ofRedis) != digits(ofQuord) && len(digits(ofRedis)) >= len(digits(ofQuord))
}

// Programs compare the texts of numbers, and pass them to commands for integers.
func TestNumbersArePrintedAsByRedis8(t *testing.T) {
	w := twins{t, newTestRedis8(t), &memview.View{Max: maxValue}}
	for _, number := range []string{"0.1", "12345678901234567890", "-0", "1/0", "-1/0"} { // Redis 7.0 passes the first three in other ways
		w.same("eval redis.call('set','k',%s)return(redis.call('get','k')) 0", number)
	}
	r, others := rand.New(rand.NewPCG(*seed, 0)), 0
	const doubles = 2000
	for range doubles {
		text := strconv.FormatFloat(drawDouble(r), 'g', -1, 64)
		w.both("del", "z", "k", "h")
		w.same("incrbyfloat k %s", text)
		w.same("hincrbyfloat h f %s", text)
		w.same("eval return(function(n)return{tostring(n),n..'',cjson.encode(n),('%%g,%%.17g,%%.3f'):format(n,n,n)}end)(tonumber(ARGV[1])) 0 %s", text)
		differs := false
		for _, words := range [][]string{
			{"zincrby", "z", text, "m"},
			{"eval", "return {double = tonumber(ARGV[1])}", "0", text},
			{"eval", "redis.call('set', KEYS[1], tonumber(ARGV[1])) return redis.call('get', KEYS[1])", "1", "k", text},
		} {
			ofRedis, ofQuord := w.both(words...)
			want, got := string(ofRedis.Text), string(ofQuord.Text)
			if differs = differs || got != want; got != want && !hasOtherDigits(want, got) {
				t.Fatalf("%q\nredis: %s\nquord: %s", words, want, got)
			}
		}
		if differs {
			others++
		}
	}
	t.Logf("Redis has other digits for %d of %d numbers", others, doubles)
	if others > doubles/50 {
		t.Error("that is too many for the misses of Grisu2")
	}
}
