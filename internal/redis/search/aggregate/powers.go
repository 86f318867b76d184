package aggregate

import (
	"cmp"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
)

// Powers has the functions whose last bit depends on the processor, if they come from package math.
type Powers struct {
	Exp, Log, Log2 func(x float64) float64
	Pow            func(x, y float64) float64
}

// portable has the same results on all processors, so that all replicas index the same documents. A call takes about a microsecond.
var portable = Powers{Exp: elementary.Exp, Log: elementary.Log, Log2: elementary.Log2, Pow: elementary.Pow}

func (b *budget) powers() *Powers { return cmp.Or(b.fast, &portable) }

// ofPowers is like numeric for one of the Powers.
func ofPowers(name string, f func(p *Powers, x float64) float64) *function {
	return &function{name: name, least: 1, most: 1, call: func(b *budget, args arguments) Value {
		return Number(f(b.powers(), numberOrNaN(b, args[0])))
	}}
}
