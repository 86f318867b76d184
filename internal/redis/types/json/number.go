package json

import (
	"bytes"
	"math"
	"math/big"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/lua/elementary"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errOperand  refusal = "bad input number"
	errOverflow refusal = "ERR numeric overflow"
	errInfinite refusal = "ERR result is not a number"
	errNoNumber         = errNoPath + " or does not contains a number"
)

// operation is the arithmetic of a command. Two integers give an integer or an error; all else gives a float64.
type operation struct {
	event    string
	integers func(a, b int64) (_ int64, ok bool)
	wide     func(z, a, b *big.Int) *big.Int // see applyWide
	floats   func(a, b float64) float64
}

var (
	addition       = operation{"json.numincrby", eval.AddInt, (*big.Int).Add, func(a, b float64) float64 { return a + b }}
	multiplication = operation{"json.nummultby", multiply, (*big.Int).Mul, func(a, b float64) float64 { return a * b }}
	exponentiation = operation{"json.numpowby", power, widePower, elementary.Pow} // math.Pow differs between processors
)

// operationWork is the work of the slowest operation.
const operationWork = 512

func multiply(a, b int64) (_ int64, ok bool) {
	product := a * b
	return product, a == 0 || product/a == b && (a != -1 || b != math.MinInt64)
}

func power(base, exponent int64) (result int64, ok bool) {
	if exponent < 0 {
		return 0, false
	}
	result, ok = 1, true
	for range min(exponent, 64+exponent%2) { // only -1, 0 and 1 get that far
		if result, ok = multiply(result, base); !ok {
			break
		}
	}
	return result, ok
}

func (o operation) apply(a, b jsontext.Number) (jsontext.Number, error) {
	if a.IsInt && b.IsInt {
		n, ok := o.integers(a.Int, b.Int)
		if !ok {
			return a, errOverflow
		}
		return jsontext.Number{Float: float64(n), Int: n, IsInt: true}, nil
	}
	f := o.floats(a.Float, b.Float)
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return a, errInfinite
	}
	return jsontext.Number{Float: f}, nil
}

// run is the handler of COMMAND key path number. RESP3 gets an array of numbers for either kind of path, and RESP2 a JSON text.
func (o operation) run(c *call, args [][]byte) error { return o.runIn(c, args, widthOf(c.view)) }

func (o operation) runIn(c *call, args [][]byte, w *width) error {
	path, err := c.openExisting(args[1], args[2])
	if err != nil {
		return err
	}
	text, err := c.parse(args[3])
	switch {
	case err != nil:
		return err
	case !jsontext.KindOf(text).IsNumber():
		return errOperand
	}
	operand := jsontext.ReadNumber(text)
	isNumber := func(v jsondoc.Value) bool { return v.Kind().IsNumber() }
	e := edit{o.event, isNumber, errNoNumber, func(p place, v jsondoc.Value) (jsondoc.Value, error) {
		c.meter.Spend(jsontext.NumberWork(v) + operationWork)
		n, err := o.apply(jsontext.ReadNumber(v), operand)
		var exact []byte
		if (err != nil || !n.IsInt) && w.isWideAt(p) {
			exact = o.applyWide(v, text)
		}
		if v = n.Append(nil); exact != nil {
			v, n, err, w.used = exact, jsontext.ReadNumber(exact), nil, true
		}
		if c.view.RESP3() {
			c.out = c.appendNumber(c.out, n)
		} else {
			c.out = append(c.out, v...)
		}
		return v, err
	}}
	if c.view.RESP3() {
		path.Legacy = false
		return c.edit(path, e)
	}
	results, last, err := c.results(path, e)
	if err != nil {
		return err
	}
	if !path.Legacy {
		last = arrayOf(results)
	}
	c.out = resp.AppendBulk(c.out, last)
	return c.saveIfChanged(o.event, results)
}

// arrayOf returns the JSON array of some texts. An empty one stands for null.
func arrayOf(texts [][]byte) []byte {
	array := []byte("[")
	for _, text := range texts {
		if len(text) == 0 {
			text = []byte("null")
		}
		array = append(append(array, text...), ',')
	}
	return append(bytes.TrimSuffix(array, []byte(",")), ']')
}
