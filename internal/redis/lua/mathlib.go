package lua

import (
	"math"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
)

// mathLibrary returns the table math.
func mathLibrary() *Table {
	functions := map[string]Native{
		"fmod": mathFmod, "frexp": mathFrexp, "ldexp": mathLdexp, "max": mathMax, "min": mathMin, "mod": mathFmod,
		"modf": mathModf, "random": mathRandom, "randomseed": mathRandomSeed,
	}
	for name, f := range map[string]func(float64) float64{
		"abs": math.Abs, "ceil": math.Ceil, "floor": math.Floor, "sqrt": math.Sqrt,
		"deg": func(x float64) float64 { return x / (math.Pi / 180) },
		"rad": func(x float64) float64 { return x * (math.Pi / 180) },
	} {
		functions[name] = func(c Call) int { return c.Return(Num(f(c.Number(1)))) }
	}
	for name, f := range map[string]func(float64) float64{
		"acos": elementary.Acos, "asin": elementary.Asin, "atan": elementary.Atan, "cos": elementary.Cos,
		"cosh": elementary.Cosh, "exp": elementary.Exp, "log": elementary.Log, "log10": elementary.Log10,
		"sin": elementary.Sin, "sinh": elementary.Sinh, "tan": elementary.Tan, "tanh": elementary.Tanh,
	} {
		functions[name] = func(c Call) int {
			x := c.Number(1)
			c.th.state.Spend(functionSteps)
			if math.Abs(x) > 1<<20 { // the trigonometric functions need more precision
				c.th.state.Spend(5 * functionSteps)
			}
			return c.Return(Num(f(x)))
		}
	}
	for name, f := range map[string]func(a, b float64) float64{"atan2": elementary.Atan2, "pow": elementary.Pow} {
		functions[name] = func(c Call) int {
			c.th.state.Spend(functionSteps)
			return c.Return(Num(f(c.Number(1), c.Number(2))))
		}
	}
	t := Library("math", functions)
	t.Set("pi", Num(math.Pi))
	t.Set("huge", Num(math.Inf(1)))
	return t
}

func mathFmod(c Call) int { return c.Return(Num(math.Mod(c.Number(1), c.Number(2)))) }

func mathFrexp(c Call) int {
	m, e := math.Frexp(c.Number(1))
	return c.Return(Num(m), Num(float64(e)))
}

func mathLdexp(c Call) int { return c.Return(Num(math.Ldexp(c.Number(1), c.Int32(2)))) }

func mathModf(c Call) int {
	n := c.Number(1)
	if math.IsInf(n, 0) {
		return c.Return(Num(n), Num(math.Copysign(0, n)))
	}
	whole := math.Trunc(n)
	return c.Return(Num(whole), Num(math.Copysign(n-whole, n)))
}

func mathMax(c Call) int {
	most := c.Number(1)
	for i := 2; i <= c.n; i++ {
		if n := c.Number(i); n > most {
			most = n
		}
	}
	return c.Return(Num(most))
}

func mathMin(c Call) int {
	least := c.Number(1)
	for i := 2; i <= c.n; i++ {
		if n := c.Number(i); n < least {
			least = n
		}
	}
	return c.Return(Num(least))
}

// Seed sets the seed of math.random. The same seed gives the same numbers as in Redis.
func (s *State) Seed(seed uint32) { s.random = uint64(seed)<<16 | 0x330e }

// next31 returns a random number with 31 bits, from the generator of lrand48 in C.
func (s *State) next31() uint64 {
	s.random = (s.random*0x5deece66d + 0xb) & (1<<48 - 1)
	return s.random >> 17
}

func mathRandomSeed(c Call) int {
	c.th.state.Seed(uint32(c.Int32(1)))
	return c.Return()
}

func mathRandom(c Call) int {
	const limit = math.MaxInt32
	r := float64(c.th.state.next31()%limit) / limit
	low, high := 1, 0
	switch c.n {
	case 0:
		return c.Return(Num(r))
	case 1:
		high = c.Int32(1)
	case 2:
		low, high = c.Int32(1), c.Int32(2)
	default:
		c.Fail("wrong number of arguments")
	}
	if low > high {
		c.FailArg(c.n, "interval is empty")
	}
	return c.Return(Num(math.Floor(r*float64(int32(high-low+1))) + float64(low)))
}
