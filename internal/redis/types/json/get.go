package json

import (
	"cmp"
	"errors"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/resp"
)

// getOptions holds the arguments of JSON.GET after the key.
type getOptions struct {
	layout jsontext.Layout
	form   form
	paths  [][]byte
}

func parseGet(words [][]byte, resp3 bool) (o getOptions, err error) {
	for ; len(words) > 0 && err == nil; words = words[1:] {
		var value *[]byte
		var formName []byte
		switch word := words[0]; {
		case eval.EqualFold(word, "indent"):
			value = &o.layout.Indent
		case eval.EqualFold(word, "newline"):
			value = &o.layout.Newline
		case eval.EqualFold(word, "space"):
			value = &o.layout.Space
		case eval.EqualFold(word, "format") && !resp3 && len(o.paths) == 0:
			return o, errFormInRESP2
		case eval.EqualFold(word, "format"):
			value = &formName
		case eval.EqualFold(word, "noescape"): // of RedisJSON 1
			continue
		default:
			o.paths = append(o.paths, word)
			continue
		}
		if words = words[1:]; len(words) == 0 {
			return o, refusal(eval.WrongArity("json.get"))
		}
		if *value = words[0]; value == &formName {
			o.form, err = parseForm(formName, "STRING")
		}
	}
	if !resp3 {
		o.form = asText
	}
	if len(o.paths) == 0 {
		o.paths = append(o.paths, legacyRoot)
	}
	return o, err
}

// get implements JSON.GET.
func get(c *call, args [][]byte) error {
	o, err := parseGet(args[2:], c.view.RESP3())
	if err != nil {
		return err
	}
	if err := c.open(args[1]); err != nil || !c.exists() {
		c.out = resp.AppendNull(c.out)
		return err
	}
	if o.form != asText {
		return c.getExpanded(&o)
	}
	if len(o.paths) > 1 {
		return c.getSeveral(&o)
	}
	p, err := jsonpath.Compile(o.paths[0], &c.meter)
	if err != nil {
		return err
	}
	s, err := c.selection(p, p.Legacy)
	if err != nil {
		return err
	}
	return c.replyText(s.size(), &o.layout, func(dst []byte) []byte { return s.append(dst, &c.doc) })
}

// selection is the result of a path as JSON: an array of the matches, or a single one.
type selection struct {
	values []jsondoc.Value
	single bool
}

func (c *call) selection(p jsonpath.Path, single bool) (selection, error) {
	values, err := c.values(p, single)
	if err == nil && single && len(values) == 0 {
		err = errNoPath
	}
	return selection{values, single}, err
}

// size returns the length of the selection's text.
func (s selection) size() (n int64) {
	for _, v := range s.values {
		n += int64(v.Size())
	}
	if s.single {
		return n
	}
	return n + int64(len("[]")+max(len(s.values)-1, 0))
}

func (s selection) append(dst []byte, d *jsondoc.Document) []byte {
	if s.single {
		return d.AppendText(dst, s.values[0])
	}
	dst = append(dst, '[')
	for i, v := range s.values {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = d.AppendText(dst, v)
	}
	return append(dst, ']')
}

// The memory of a compiled path, and for each byte of its text. Both are part of the format.
const pathBytes, pathByteBytes = 128, 32

// getSeveral answers with an object that has a member for each path. One JSONPath makes all results arrays.
func (c *call) getSeveral(o *getOptions) error {
	var names [][]byte
	var paths []jsonpath.Path
	legacy, seen := true, map[string]bool{}
	for _, text := range o.paths {
		p, err := jsonpath.Compile(text, &c.meter)
		if err = cmp.Or(err, c.meter.Err()); err != nil {
			return err
		}
		if !seen[string(text)] {
			c.view.Hold(pathBytes + pathByteBytes*len(text))
			names, paths = append(names, jsontext.AppendQuoted(nil, text)), append(paths, p)
		}
		legacy, seen[string(text)] = legacy && p.Legacy, true
	}
	selections, size := make([]selection, len(paths)), int64(len("}"))
	for i, p := range paths {
		var err error
		if selections[i], err = c.selection(p, legacy); err != nil {
			return err
		}
		size += int64(len(",:")+len(names[i])) + selections[i].size()
	}
	return c.replyText(size, &o.layout, func(dst []byte) []byte {
		before := byte('{')
		for i, s := range selections {
			dst = append(append(append(dst, before), names[i]...), ':')
			dst, before = s.append(dst, &c.doc), ','
		}
		return append(dst, '}')
	})
}

// getExpanded answers with an array for each path, of its matches as values of RESP3.
func (c *call) getExpanded(o *getOptions) error {
	c.out = resp.AppendArray(c.out, len(o.paths))
	for _, text := range o.paths {
		p, err := jsonpath.Compile(text, &c.meter)
		if err != nil {
			return err
		}
		values, err := c.values(p, false)
		if err != nil {
			return err
		}
		c.out = resp.AppendArray(c.out, len(values))
		for _, v := range values {
			if err := c.replyValue(v, o.form, &o.layout); err != nil {
				return err
			}
		}
	}
	return nil
}

// mget implements JSON.MGET. A key of another type, and one without a match for a legacy path, give null.
func mget(c *call, args [][]byte) error {
	keys := args[1 : len(args)-1]
	p, err := jsonpath.Compile(args[len(args)-1], &c.meter)
	if err != nil {
		return err
	}
	c.out = resp.AppendArray(c.out, len(keys))
	for _, key := range keys {
		if c.open(key) != nil || !c.exists() {
			c.out = resp.AppendNull(c.out)
			continue
		}
		s, err := c.selection(p, p.Legacy)
		switch {
		case errors.Is(err, errNoPath):
			c.out, err = resp.AppendNull(c.out), nil
		case err == nil:
			err = c.replyText(s.size(), nil, func(dst []byte) []byte { return s.append(dst, &c.doc) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}
