package json

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// del implements JSON.DEL and JSON.FORGET. As in Redis, the key goes with the last child of its root.
func del(c *call, args [][]byte) error {
	p, err := c.openAt(args[1], pathAt(args, 2))
	switch {
	case err != nil:
		return err
	case !c.exists():
		return c.replyInt(0)
	case p.IsRoot():
		c.doc.Root = nil
		return c.saveCount("json.del", 1)
	}
	places, _, err := c.places(p, anyValue)
	if err != nil {
		return err
	}
	places = outermost(places)
	err = c.update(places, func(_ place, v jsondoc.Value) (jsondoc.Value, error) { return c.doc.Replace(v, nil), nil })
	if err != nil {
		return err
	}
	if len(places) > 0 && cleared(c.doc.Root) == nil {
		c.doc.Root = nil
	}
	return c.saveCount("json.del", len(places))
}

// clearValues implements JSON.CLEAR.
func clearValues(c *call, args [][]byte) error {
	if len(args) > 3 {
		return refusal(eval.WrongArity("json.clear"))
	}
	p, err := c.openExisting(args[1], pathAt(args, 2))
	if err != nil {
		return err
	}
	places, _, err := c.places(p, func(v jsondoc.Value) bool { return cleared(v) != nil })
	if err != nil {
		return err
	}
	places = outermost(places)
	err = c.update(places, func(_ place, v jsondoc.Value) (jsondoc.Value, error) { return c.doc.Replace(v, cleared(v)), nil })
	if err != nil {
		return err
	}
	return c.saveCount("json.clear", len(places))
}

// cleared returns the text of an emptied container or of zero, or nil if JSON.CLEAR leaves the value as it is.
func cleared(v jsondoc.Value) []byte {
	switch kind := v.Kind(); {
	case kind == jsontext.Array && v.Size() > len("[]"):
		return []byte("[]")
	case kind == jsontext.Object && v.Size() > len("{}"):
		return []byte("{}")
	case kind.IsNumber() && string(v) != "0" && string(v) != "0.0" && string(v) != "-0.0":
		return []byte("0")
	}
	return nil
}

// saveCount answers with the number of changed values, and saves the document if there are any.
func (c *call) saveCount(event string, n int) error {
	if err := c.replyInt(n); n == 0 {
		return err
	}
	return c.save(event)
}
