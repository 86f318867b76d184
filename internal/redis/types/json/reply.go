package json

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/resp"
)

// form is the shape of a value in a reply.
type form uint8

const (
	// asText: a bulk string with the JSON text.
	asText form = iota
	// expandedOnce (FORMAT EXPAND1): null, truth values and numbers have their types of RESP3. All else is text.
	expandedOnce
	// expanded (FORMAT EXPAND): all values have their types of RESP3.
	expanded
	// bracketed (JSON.RESP): a container is an array that begins with its bracket, and a truth value is a simple string.
	bracketed
)

const (
	errForm        refusal = "ERR wrong reply format"
	errFormInRESP2 refusal = "ERR FORMAT argument is not supported on RESP2"
)

// parseForm parses the value of FORMAT. textName is the command's word for asText.
func parseForm(word []byte, textName string) (form, error) {
	switch string(word) {
	case textName:
		return asText, nil
	case "EXPAND1":
		return expandedOnce, nil
	case "EXPAND":
		return expanded, nil
	}
	return 0, errForm
}

// The work of a byte of a reply that is laid out, and of a value that is expanded.
const layoutWork, expandWork = 4, 32

// replyText appends a bulk string with the JSON text that appendText appends, of a known size. layout may be nil.
func (c *call) replyText(size int64, layout *jsontext.Layout, appendText func(dst []byte) []byte) error {
	if err := c.reserve(size); err != nil {
		return err
	}
	c.meter.Spend(int(size / 8))
	c.view.Memory().Need(len(c.out) + int(size))
	if layout == nil || layout.IsCompact() {
		c.out = slices.Grow(resp.AppendBulkHeader(c.out, int(size)), int(size)+len("\r\n"))
		c.out = append(appendText(c.out), "\r\n"...)
		return c.doc.Err()
	}
	c.view.Memory().Need(c.view.Memory().Reply) // the white space may take all of it
	text := appendText(make([]byte, 0, size))
	if err := c.doc.Err(); err != nil {
		return err
	}
	text, ok := layout.Apply(text, min(c.view.Memory().Reply-(len(c.out)-c.start), jsontext.MaxWork/layoutWork))
	if c.meter.Spend(layoutWork * min(len(text), jsontext.MaxWork/layoutWork)); !ok {
		return c.replyTooLong()
	}
	c.out = resp.AppendBulk(c.out, text)
	return nil
}

// replyValue appends a value in a form.
func (c *call) replyValue(v jsondoc.Value, f form, layout *jsontext.Layout) error {
	c.meter.Spend(expandWork)
	switch kind := v.Kind(); {
	case f == asText, f == expandedOnce && (kind == jsontext.String || kind.IsContainer()):
		return c.replyText(int64(v.Size()), layout, func(dst []byte) []byte { return c.doc.AppendText(dst, v) })
	case kind.IsContainer():
		return c.replyContainer(v, f)
	case kind.IsNumber():
		c.meter.Spend(jsontext.NumberWork(v))
		c.out = c.appendNumber(c.out, jsontext.ReadNumber(v))
	case kind == jsontext.String:
		c.meter.Spend(v.Size())
		c.out = resp.AppendBulk(c.out, jsontext.Unquote(c.doc.Text(v)))
	case kind == jsontext.Boolean && f == bracketed:
		c.out = resp.AppendSimple(c.out, string(v))
	case kind == jsontext.Boolean:
		c.out = resp.AppendBool(c.out, v[0] == 't')
	default:
		c.out = resp.AppendNull(c.out)
	}
	return c.check()
}

func (c *call) replyContainer(v jsondoc.Value, f form) (err error) {
	switch n, isArray := c.doc.Len(v), v.Kind() == jsontext.Array; {
	case f == bracketed && isArray:
		c.out = resp.AppendSimple(resp.AppendArray(c.out, 1+n), "[")
	case f == bracketed:
		c.out = resp.AppendSimple(resp.AppendArray(c.out, 1+2*n), "{")
	case isArray:
		c.out = resp.AppendArray(c.out, n)
	default:
		c.out = resp.AppendMap(c.out, n)
	}
	c.doc.Each(v, 0, func(s jsondoc.Step, child jsondoc.Value) bool {
		if s.Name != nil {
			c.out = resp.AppendBulk(c.out, jsontext.Unquote(s.Name))
		}
		err = c.replyValue(child, f, nil)
		return err == nil
	})
	return err
}

func (c *call) appendNumber(out []byte, n jsontext.Number) []byte {
	if n.IsInt {
		return resp.AppendInt(out, n.Int)
	}
	return eval.AppendDouble(c.view.Format(), out, n.Float)
}

func (c *call) replyInt(n int) error {
	c.out = resp.AppendInt(c.out, int64(n))
	return nil
}

// replyNullOr answers with an error, or with null if that is nil.
func (c *call) replyNullOr(err error) error {
	c.out = resp.AppendNull(c.out)
	return err
}

// replyDone appends OK if a command has changed what it was asked to, and otherwise null.
func (c *call) replyDone(done bool) {
	if done {
		c.out = resp.AppendOK(c.out)
	} else {
		c.out = resp.AppendNull(c.out)
	}
}
