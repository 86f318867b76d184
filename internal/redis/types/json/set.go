package json

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/record"
)

const (
	errNotAtRoot   refusal = "ERR new objects must be created at the root"
	errStaticPath  refusal = "Err wrong static path"
	errNoElement   refusal = "ERR array index out of range"
	errPrecision   refusal = "ERR invalid FPHA type"
	errInputFormat refusal = "ERR wrong format"
	errBSON        refusal = "ERR FORMAT BSON is not supported: send the value as JSON"
)

// condition tells which values a command may store.
type condition uint8

const (
	always condition = iota
	ifAbsent
	ifPresent
)

// setOptions holds the options of JSON.SET and JSON.MERGE.
type setOptions struct {
	condition condition
	precision *jsontext.Precision
}

var precisions = map[string]*jsontext.Precision{
	"BF16": jsontext.BFloat16, "FP16": jsontext.Float16, "FP32": jsontext.Float32, "FP64": jsontext.Float64,
}

func parseSet(words [][]byte) (o setOptions, err error) {
	for ; len(words) > 0; words = words[1:] {
		switch word := words[0]; {
		case eval.EqualFold(word, "nx") && o.condition == always:
			o.condition = ifAbsent
		case eval.EqualFold(word, "xx") && o.condition == always:
			o.condition = ifPresent
		case eval.EqualFold(word, "fpha") && len(words) > 1:
			words = words[1:]
			if o.precision = precisions[string(eval.AppendUpper(nil, string(words[0])))]; o.precision == nil {
				return o, errPrecision
			}
		case eval.EqualFold(word, "format") && len(words) > 1:
			if words = words[1:]; string(words[0]) == "BSON" {
				return o, errBSON
			}
			if string(words[0]) != "JSON" && string(words[0]) != "STRING" {
				return o, errInputFormat
			}
		default:
			return o, errSyntax
		}
	}
	return o, nil
}

// set implements JSON.SET.
func set(c *call, args [][]byte) error {
	o, err := parseSet(args[4:])
	if err != nil {
		return err
	}
	p, text, err := c.openTriple(args[1:])
	if err == nil && o.precision != nil {
		text, err = o.precision.Round(text, &c.meter)
	}
	if err != nil {
		return err
	}
	stored, err := c.set(p, text, o.condition)
	if c.replyDone(stored); err != nil || !stored {
		return err
	}
	return c.save("json.set")
}

// openTriple opens the key of the arguments key, path and value, and returns the other two.
func (c *call) openTriple(triple [][]byte) (p jsonpath.Path, text []byte, err error) {
	if p, err = c.openAt(triple[0], triple[1]); err != nil {
		return p, nil, err
	}
	text, err = c.parse(triple[2])
	return p, text, err
}

// set replaces the matches of a path. Without a match, it adds a member.
func (c *call) set(p jsonpath.Path, text []byte, when condition) (stored bool, err error) {
	switch {
	case when == ifPresent && !c.exists(), when == ifAbsent && c.exists() && p.IsRoot():
		return false, nil
	case p.IsRoot():
		c.setRoot(text)
		return true, nil
	case !c.exists():
		return false, errNotAtRoot
	}
	places, _, err := c.places(p, anyValue)
	switch {
	case err != nil, when == ifAbsent && len(places) > 0, when == ifPresent && len(places) == 0:
		return false, err
	case len(places) == 0:
		return c.addMember(p, text)
	}
	depth := jsontext.Depth(text)
	return true, c.update(outermost(places), func(p place, v jsondoc.Value) (jsondoc.Value, error) {
		return c.doc.Replace(v, text), p.checkDepth(depth)
	})
}

// addMember adds the member that a path without matches names, if its parent is an object.
func (c *call) addMember(p jsonpath.Path, text []byte) (added bool, err error) {
	parent, name, ok := p.Parent()
	switch {
	case !ok:
		return false, errStaticPath
	case name == nil:
		return false, errNoElement
	}
	places, _, err := c.places(parent, is(jsontext.Object))
	if err != nil {
		return false, err
	}
	return len(places) > 0, c.update(places, func(p place, object jsondoc.Value) (jsondoc.Value, error) {
		object = c.doc.Change(object, jsondoc.Step{Name: name}, func(jsondoc.Value) jsondoc.Value { return c.doc.New(text) })
		return object, p.checkDepth(1 + jsontext.Depth(text))
	})
}

// mset implements JSON.MSET. It answers null if a path had no place for its value, and stores the others, as Redis does.
func mset(c *call, args [][]byte) error {
	if len(args)%3 != 1 {
		return refusal(eval.WrongArity("json.mset"))
	}
	for triple := range slices.Chunk(args[1:], 3) {
		if r, found := eval.Peek(c.view, triple[0]); found && r.Kind != record.JSON {
			return errWrongType
		}
	}
	undo, all := c.view.Savepoint(), true
	for triple := range slices.Chunk(args[1:], 3) {
		stored, err := c.setTriple(triple)
		if all = all && stored; err != nil {
			undo()
			return err
		}
	}
	c.replyDone(all)
	return nil
}

func (c *call) setTriple(triple [][]byte) (stored bool, err error) {
	p, text, err := c.openTriple(triple)
	if err != nil {
		return false, err
	}
	if stored, err = c.set(p, text, always); err != nil || !stored {
		return false, cmp.Or(err, c.check())
	}
	return true, c.save("json.mset")
}

// merge implements JSON.MERGE. A new document or member is the patch itself, with its nulls, as in Redis.
func merge(c *call, args [][]byte) error {
	if o, err := parseSet(args[4:]); err != nil || o != (setOptions{}) {
		return cmp.Or[error](err, errSyntax)
	}
	p, patch, err := c.openTriple(args[1:])
	if err != nil {
		return err
	}
	var places []place
	if c.exists() {
		if places, _, err = c.places(p, anyValue); err != nil {
			return err
		}
	}
	stored, depth := true, jsontext.Depth(patch)
	if len(places) == 0 {
		stored, err = c.set(p, patch, always)
	} else {
		err = c.update(places, func(p place, v jsondoc.Value) (jsondoc.Value, error) { return c.patched(v, patch), p.checkDepth(depth) })
	}
	if c.replyDone(stored); err != nil || !stored {
		return err
	}
	return c.save("json.merge")
}

// patched returns a value, which may be nil, after a merge patch (RFC 7396).
func (c *call) patched(v jsondoc.Value, patch []byte) jsondoc.Value {
	if jsontext.KindOf(patch) != jsontext.Object {
		return c.doc.Replace(v, patch)
	}
	if v.Kind() != jsontext.Object {
		v = c.doc.Replace(v, []byte("{}"))
	}
	for m := jsontext.Children(patch); m.Next() && c.meter.Spend(len(m.Value)); {
		v = c.doc.Change(v, jsondoc.Step{Name: m.Name}, func(old jsondoc.Value) jsondoc.Value {
			if jsontext.KindOf(m.Value) == jsontext.Null {
				return c.doc.Replace(old, nil)
			}
			return c.patched(old, m.Value)
		})
	}
	return v
}
