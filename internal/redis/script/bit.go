package script

import (
	"math"
	"math/bits"

	"github.com/quorddb/quord/internal/redis/lua"
)

// bitLibrary returns the table bit: operations on signed integers with 32 bits.
func bitLibrary() *lua.Table {
	fold := func(f func(a, b uint32) uint32) lua.Native {
		return func(c lua.Call) int {
			v := bitArg(c, 1)
			for i := c.Len(); i > 1; i-- {
				v = f(v, bitArg(c, i))
			}
			return returnBits(c, v)
		}
	}
	shift := func(f func(v uint32, n int) uint32) lua.Native {
		return func(c lua.Call) int { return returnBits(c, f(bitArg(c, 1), int(bitArg(c, 2)&31))) }
	}
	return lua.Library("bit", map[string]lua.Native{
		"tobit":   func(c lua.Call) int { return returnBits(c, bitArg(c, 1)) },
		"bnot":    func(c lua.Call) int { return returnBits(c, ^bitArg(c, 1)) },
		"bswap":   func(c lua.Call) int { return returnBits(c, bits.ReverseBytes32(bitArg(c, 1))) },
		"tohex":   bitToHex,
		"band":    fold(func(a, b uint32) uint32 { return a & b }),
		"bor":     fold(func(a, b uint32) uint32 { return a | b }),
		"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
		"lshift":  shift(func(v uint32, n int) uint32 { return v << n }),
		"rshift":  shift(func(v uint32, n int) uint32 { return v >> n }),
		"arshift": shift(func(v uint32, n int) uint32 { return uint32(int32(v) >> n) }),
		"rol":     shift(func(v uint32, n int) uint32 { return bits.RotateLeft32(v, n) }),
		"ror":     shift(func(v uint32, n int) uint32 { return bits.RotateLeft32(v, -n) }),
	})
}

// bitArg returns the lower 32 bits of an argument, rounded to an integer. The sum moves them to the end of the mantissa.
func bitArg(c lua.Call, i int) uint32 {
	return uint32(math.Float64bits(c.Number(i) + (1<<52 + 1<<51)))
}

func returnBits(c lua.Call, v uint32) int { return c.Return(lua.Num(float64(int32(v)))) }

func bitToHex(c lua.Call) int {
	v, n, digits := bitArg(c, 1), int32(8), hexDigits
	if c.Len() > 1 {
		n = int32(bitArg(c, 2))
	}
	if n < 0 {
		n, digits = -n, "0123456789ABCDEF"
	}
	out := make([]byte, min(uint32(n), 8))
	for i := len(out) - 1; i >= 0; i-- {
		out[i] = digits[v&15]
		v >>= 4
	}
	return c.Return(c.State().String(string(out)))
}
