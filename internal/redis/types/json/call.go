package json

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// refusal is an error that is the whole text of its reply.
type refusal string

func (r refusal) Error() string { return string(r) }

// The errors of Redis that several commands have.
const (
	errWrongType  refusal = "Existing key has wrong Redis type"
	errNoKey      refusal = "ERR could not perform this operation on a key that doesn't exist"
	errNoPath     refusal = "ERR Path does not exist"
	errNoArray            = errNoPath + " or not an array"
	errNoObject           = errNoPath + " or not an object"
	errExpected   refusal = "WRONGTYPE wrong type of path value - expected "
	errSyntax     refusal = eval.ErrSyntax
	errNotInteger refusal = "Couldn't parse as integer"
)

// errorText returns the reply for an error. Like Redis, it gives errors of syntax no code.
func errorText(err error) string {
	var (
		whole  refusal
		ofText *jsontext.SyntaxError
		ofPath *jsonpath.SyntaxError
	)
	if errors.As(err, &whole) || errors.As(err, &ofText) || errors.As(err, &ofPath) {
		return err.Error()
	}
	return "ERR " + err.Error()
}

// call is the evaluation of one command. It has one document open at a time.
type call struct {
	view  eval.View
	meter jsontext.Meter
	// out is the output, and start is where the reply begins.
	out   []byte
	start int

	key      []byte
	record   record.Record
	doc      jsondoc.Document
	size     int  // of the document when it was opened
	held     int  // bytes of the matches in it
	replaced bool // nothing of the old document remains
}

func newCall(v eval.View, out []byte) *call {
	meter := jsontext.Meter{Left: jsontext.MaxWork, Overflows: !v.Format().Has(format.CountedRepeats), Total: v}
	return &call{view: v, meter: meter, out: out, start: len(out)}
}

// handler evaluates a command and appends its reply to c.out. An error replaces the reply.
type handler func(c *call, args [][]byte) error

func (h handler) eval(v eval.View, args [][]byte, out []byte) []byte {
	c := newCall(v, out)
	err := h(c, args)
	if incomplete := c.check(); incomplete != nil { // it may be the cause of err
		err = incomplete
	}
	if err != nil {
		return resp.AppendError(c.out[:c.start], errorText(err))
	}
	return c.out
}

// open opens the document of a key. Its root is nil if the key does not exist.
func (c *call) open(key []byte) error {
	r, found := c.view.Get(key)
	if found && r.Kind != record.JSON {
		return errWrongType
	}
	c.use(key, &r)
	return nil
}

// openAt is like open, and also compiles a path.
func (c *call) openAt(key, path []byte) (jsonpath.Path, error) {
	if err := c.open(key); err != nil {
		return jsonpath.Path{}, err
	}
	return jsonpath.Compile(path, &c.meter)
}

// openExisting is like openAt for a key that must exist.
func (c *call) openExisting(key, path []byte) (jsonpath.Path, error) {
	p, err := c.openAt(key, path)
	if err == nil && !c.exists() {
		err = errNoKey
	}
	return p, err
}

func (c *call) use(key []byte, r *record.Record) {
	var pieces jsondoc.Store
	if r.Elements.Number != 0 {
		pieces = c.view.Elements(r.Elements)
	}
	c.key, c.record, c.doc = key, *r, jsondoc.Open(r.Value, pieces, &c.meter)
	c.size, c.held, c.replaced = c.doc.Root.Size(), 0, false
}

func (c *call) exists() bool { return c.doc.Root != nil }

// check returns an error if the command has exceeded a bound, or the document is damaged.
func (c *call) check() error {
	switch size := c.doc.Root.Size(); {
	case c.doc.Meter == nil:
		return c.meter.Err()
	case c.doc.Err() != nil:
		return c.doc.Err()
	case size > jsontext.MaxSize:
		return jsontext.ErrTooLarge
	case size > c.size && size > c.view.MaxValue():
		return fmt.Errorf("a JSON document may take at most %d bytes (--max-value)", c.view.MaxValue())
	}
	return c.reserve(0)
}

// reserve returns an error unless the reply may grow by n bytes.
func (c *call) reserve(n int64) error {
	if int64(len(c.out)-c.start)+n > int64(c.view.Memory().Reply) {
		return c.replyTooLong()
	}
	return nil
}

func (c *call) replyTooLong() error {
	m := c.view.Memory()
	return errors.New(m.Named(fmt.Sprintf("the reply would take more than %d bytes", m.Reply)))
}

// save stores the changed document, or deletes a key without a root, and reports an event. The reply must be complete, or short:
// after save, the command must not fail.
func (c *call) save(event string) error {
	if err := c.check(); err != nil {
		return err
	}
	if c.exists() {
		c.put()
	} else {
		c.view.Delete(c.key)
	}
	c.view.Notify(eval.ModuleEvent, event, c.key)
	return nil
}

func (c *call) put() {
	r := &c.record
	r.Kind, r.Value = record.JSON, c.doc.Save(func() jsondoc.Store {
		r.Elements = c.view.NewElements(c.key)
		return c.view.Elements(r.Elements)
	})
	if !c.doc.HasPieces() {
		r.Elements = record.Elements{}
	}
	if !c.replaced {
		c.view.Stamp(record.KeyEdited, c.key, nil)
	}
	c.view.Put(c.key, *r)
}

// setRoot replaces the whole document.
func (c *call) setRoot(text []byte) {
	c.doc.SetRoot(text)
	c.replaced = true
}

// parse returns the canonical text of an argument.
func (c *call) parse(arg []byte) ([]byte, error) { return jsontext.Parse(arg, &c.meter) }

// pathAt returns the argument at a position, or the legacy root if there is none.
func pathAt(args [][]byte, i int) []byte {
	if i < len(args) {
		return args[i]
	}
	return legacyRoot
}

var legacyRoot = []byte(".")

func parseInt(arg []byte) (int64, error) {
	n, ok := resp.ParseInt(arg)
	if !ok {
		return 0, errNotInteger
	}
	return n, nil
}
