package recorder

import "github.com/quorddb/quord/internal/redis/types/json"

// calculate evaluates arithmetic on a JSON document.
func (c *call) calculate(out []byte) []byte {
	out, c.wide = json.Calculate(c.view, c.spec, c.args, out)
	return out
}

// calculated records the new document if servers and formats differ in the result, and otherwise the write itself.
func (c *call) calculated() {
	if c.wide {
		c.newValues()
	} else {
		c.asSent()
	}
}
