package jsontext

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
)

// convertNumber is the definition of parser.number, as all formats have it. It reads byte by byte, and converts each number that counts work.
func (p *parser) convertNumber() error {
	digits := func() []byte {
		start := p.at
		for isDigit(p.next()) {
			p.at++
		}
		return p.src[start:p.at]
	}
	start := p.at
	if p.next() == '-' {
		p.at++
	}
	var fraction, exponent []byte
	whole := digits()
	valid := len(whole) == 1 || len(whole) > 1 && whole[0] != '0'
	if valid && p.next() == '.' {
		p.at++
		fraction = digits()
		valid = len(fraction) > 0
	}
	if valid && p.next()|0x20 == 'e' {
		if p.at++; p.next() == '+' || p.next() == '-' {
			p.at++
		}
		exponent = digits()
		valid = len(exponent) > 0
	}
	text := p.src[start:p.at]
	switch {
	case !valid:
		return p.fail("invalid number")
	case exponent == nil && fraction == nil && isInteger(text), exponent == nil && fraction != nil && isShortest(whole, fraction):
		return nil
	case exponent != nil && isShortestScientific(text, whole, fraction, exponent):
		return nil
	case !p.meter.Spend(2 * NumberWork(text)):
		return ErrWork
	case p.position() > MaxSize:
		return ErrTooLarge
	}
	f, err := parseFloat(text)
	if err != nil {
		return p.fail("number out of range")
	}
	p.omit(start)
	p.out = AppendFloat(p.out, f)
	return nil
}

// spending records each step of work, because a view may end a command at any of them.
type spending []int

func (s *spending) Spend(n int) int { *s = append(*s, n); return 0 }
func (s *spending) Hold(int)        {}

// compareWithConversion fails unless both ways read the number at the beginning of src alike. It reports whether the parser has converted it.
func compareWithConversion(t *testing.T, src string, work int64) (converted bool) {
	var ours, theirs spending
	got := parser{src: []byte(src), meter: &Meter{Left: work, Total: &ours}}
	want := parser{src: []byte(src), meter: &Meter{Left: work, Total: &theirs}}
	gotErr, wantErr := got.number(), want.convertNumber()
	converted = got.copied > 0
	got.flush(got.at)
	want.flush(want.at)
	if !bytes.Equal(got.out, want.out) || got.at != want.at || !slices.Equal(ours, theirs) || fmt.Sprint(gotErr) != fmt.Sprint(wantErr) {
		t.Fatalf("%q: %q up to %d, work %v, error %v; want %q up to %d, work %v, error %v",
			src, got.out, got.at, ours, gotErr, want.out, want.at, theirs, wantErr)
	}
	return converted
}

// hardFloat returns a number in or near the range without exponents. Most are of the kinds at which printers go wrong.
func hardFloat(random *rand.Rand) float64 {
	f, steps := random.NormFloat64()*math.Pow10(random.IntN(24)-6), uint64(random.IntN(7)-3)
	switch random.IntN(6) {
	case 0:
		return float64(float32(f))
	case 1: // few bits, so that it may lie halfway between two decimals
		return math.Float64frombits(math.Float64bits(f) &^ (1<<random.IntN(52) - 1))
	case 2:
		return math.Float64frombits(math.Float64bits(math.Ldexp(1, random.IntN(76)-20)) + steps)
	case 3: // next to a shorter decimal, or a power of ten
		shorter, _ := strconv.ParseFloat(strconv.FormatFloat(f, 'e', random.IntN(16), 64), 64)
		return math.Float64frombits(math.Float64bits(shorter) + steps)
	}
	return f
}

// Replicas of different versions would store different documents, or refuse different commands, if a shortcut changed a text or its work.
func TestShortcutsChangeNoNumber(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Rand.Uint64(), 0))
	for range short.Choose(40_000, 10_000) {
		f := hardFloat(random)
		fewest := strconv.FormatFloat(f, 'f', -1, 64)
		_, fraction, _ := strings.Cut(fewest, ".")
		texts := []string{fewest, strconv.FormatFloat(f, 'f', len(fraction)+1, 64), strconv.FormatFloat(f, "fe"[random.IntN(2)], random.IntN(26), 64)}
		for _, text := range texts {
			// The neighbours in the last digit often stand for the same float.
			last := text[len(text)-1] - '0'
			for _, digit := range []byte{last, (last + 1) % 10, (last + 9) % 10, byte(random.IntN(10))} {
				after := []string{"", ",0.12345678", "]", string([]byte{byte(random.IntN(256))}) + "1234567"}[random.IntN(4)]
				compareWithConversion(t, text[:len(text)-1]+string('0'+digit)+after, []int64{MaxWork, MaxWork, 230}[random.IntN(3)])
			}
		}
	}
}

// JSON.SET of an embedding takes twice as long if its numbers are converted.
func TestEmbeddingsAreNotConverted(t *testing.T) {
	const numbers = 10_000
	random, converted := rand.New(rand.NewPCG(seed.Rand.Uint64(), 0)), 0
	for range numbers {
		if compareWithConversion(t, string(AppendFloat(nil, float64(float32(random.NormFloat64()/28)))), MaxWork) {
			converted++
		}
	}
	if converted > numbers/100 {
		t.Errorf("%d of %d numbers were converted", converted, numbers)
	}
}

// FuzzNumber compares the parser with convertNumber on any text, and on a float with another last digit.
func FuzzNumber(f *testing.F) {
	f.Fuzz(func(t *testing.T, src string, bits uint64, last byte) {
		compareWithConversion(t, src, MaxWork)
		text := strconv.FormatFloat(math.Float64frombits(bits), 'f', -1, 64)
		compareWithConversion(t, text, MaxWork)
		compareWithConversion(t, text[:len(text)-1]+string('0'+last%10), MaxWork)
	})
}

// End divides a large array into its stored elements, so each of its answers is part of the format.
func TestEndOfScalars(t *testing.T) {
	const text = `[1,[-2.5e-7],{"a":true,"b":[[null]]},{"c":{"d":0.30000000000000004}},"],",false]`
	for _, scalar := range []string{"1", "-2.5e-7", "true", "null", "0.30000000000000004", "false"} {
		rest := []byte(text[strings.Index(text, scalar):])
		for n := 1; n <= len(rest); n++ {
			if got, want := End(rest[:n]), min(n, len(scalar)); got != want {
				t.Errorf("End(%s) = %d, want %d", rest[:n], got, want)
			}
		}
	}
}
