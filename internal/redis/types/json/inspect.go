package json

import (
	"cmp"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/resp"
)

// inspection is a read that answers a question about each match. Redis's commands differ in which of their misses are errors: an
// error that is nil stands for the reply null.
type inspection struct {
	// kind is that of the values that have an answer, or 0 for all.
	kind   jsontext.Kind
	answer func(c *call, v jsondoc.Value) error
	// noKey is for a JSONPath in a key that does not exist. The others are for a legacy path.
	noKey, legacyNoKey, noMatch, otherKind error
}

var (
	strLen  = inspection{kind: jsontext.String, answer: length, noKey: errNoKey, noMatch: errNoPath, otherKind: errExpected + "string"}
	arrLen  = inspection{kind: jsontext.Array, answer: length, noKey: errNoKey, noMatch: errNoPath, otherKind: errNoArray}
	objLen  = inspection{kind: jsontext.Object, answer: length, noKey: errNoObject, otherKind: errExpected + "object"}
	objKeys = inspection{kind: jsontext.Object, answer: names, noKey: errNoKey, otherKind: errNoObject}
	asRESP  = inspection{answer: func(c *call, v jsondoc.Value) error { return c.replyValue(v, bracketed, nil) }, noMatch: errNoPath}
	sizes   = inspection{answer: func(c *call, v jsondoc.Value) error { return c.replyInt(v.Size()) }, noMatch: errNoPath}
	kinds   = inspection{answer: kindName}
)

func length(c *call, v jsondoc.Value) error { return c.replyInt(c.doc.Len(v)) }

func kindName(c *call, v jsondoc.Value) error {
	c.out = resp.AppendBulk(c.out, v.Kind().String())
	return nil
}

func names(c *call, object jsondoc.Value) error {
	c.out = resp.AppendArray(c.out, c.doc.Len(object))
	c.doc.Each(object, 0, func(s jsondoc.Step, _ jsondoc.Value) bool {
		c.out = resp.AppendBulk(c.out, jsontext.Unquote(s.Name))
		return true
	})
	return nil
}

// run is the handler of COMMAND key [path].
func (in inspection) run(c *call, args [][]byte) error {
	p, err := c.openAt(args[1], pathAt(args, 2))
	switch {
	case err != nil:
		return err
	case !c.exists() && p.Legacy:
		return c.replyNullOr(in.legacyNoKey)
	case !c.exists():
		return c.replyNullOr(in.noKey)
	}
	values, err := c.values(p, p.Legacy)
	switch {
	case err != nil:
		return err
	case !p.Legacy:
		c.out = resp.AppendArray(c.out, len(values))
	case len(values) == 0:
		return c.replyNullOr(in.noMatch)
	}
	for _, v := range values {
		switch {
		case in.kind == 0 || v.Kind() == in.kind:
			err = in.answer(c, v)
		case p.Legacy:
			err = c.replyNullOr(in.otherKind)
		default:
			c.out = resp.AppendNull(c.out)
		}
		if err = cmp.Or(err, c.check()); err != nil {
			return err
		}
	}
	return nil
}

// typeOf implements JSON.TYPE. In RESP3, its reply is within another array.
func typeOf(c *call, args [][]byte) error {
	if c.view.RESP3() {
		c.out = resp.AppendArray(c.out, 1)
	}
	return kinds.run(c, args)
}

// memory implements JSON.DEBUG MEMORY. It returns the sizes of the texts, which is about what they take on disk.
func memory(c *call, args [][]byte) error {
	p, err := c.openAt(args[2], pathAt(args, 3))
	switch {
	case err != nil:
		return err
	case c.exists():
		return sizes.run(c, args[1:])
	case p.Legacy:
		return c.replyInt(0)
	}
	c.out = resp.AppendArray(c.out, 0)
	return nil
}
