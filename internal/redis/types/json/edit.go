package json

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/resp"
)

// edit is a write that changes each match of some kind, and has a result for each.
type edit struct {
	event string
	// fits reports whether the command applies to a value. noFit is the error for a legacy path without such a match.
	fits  func(v jsondoc.Value) bool
	noFit refusal
	// apply returns the changed value and appends its result to c.out. It appends nothing if it has changed nothing.
	apply func(p place, v jsondoc.Value) (jsondoc.Value, error)
}

// results applies an edit, and returns the result for each match; it is empty where nothing has changed. last is that of the last
// match that fits.
func (c *call) results(p jsonpath.Path, e edit) (results [][]byte, last []byte, err error) {
	places, all, err := c.places(p, e.fits)
	switch {
	case err != nil:
		return nil, nil, err
	case len(places) == 0 && p.Legacy:
		return nil, nil, e.noFit
	case len(places) == 0:
		return make([][]byte, all), nil, nil
	}
	lastIndex, bounds := places[len(places)-1].index, make([][2]int, all)
	err = c.update(backwards(places), func(p place, v jsondoc.Value) (jsondoc.Value, error) {
		start := len(c.out) - c.start
		v, err := e.apply(p, v)
		bounds[p.index] = [2]int{start, len(c.out) - c.start}
		return v, err
	})
	unordered := slices.Clone(c.out[c.start:])
	c.out, results = c.out[:c.start], make([][]byte, all)
	for i, b := range bounds {
		results[i] = unordered[b[0]:b[1]]
	}
	return results, results[lastIndex], err
}

// edit applies an edit to the open document, answers with the results and saves it.
func (c *call) edit(p jsonpath.Path, e edit) error {
	results, last, err := c.results(p, e)
	if err != nil {
		return err
	}
	if p.Legacy {
		c.replyResult(last)
	} else {
		c.out = resp.AppendArray(c.out, len(results))
		for _, r := range results {
			c.replyResult(r)
		}
	}
	return c.saveIfChanged(e.event, results)
}

func (c *call) replyResult(result []byte) {
	if c.out = append(c.out, result...); len(result) == 0 {
		c.out = resp.AppendNull(c.out)
	}
}

func (c *call) saveIfChanged(event string, results [][]byte) error {
	if !slices.ContainsFunc(results, func(r []byte) bool { return len(r) > 0 }) {
		return nil
	}
	return c.save(event)
}

// toggle implements JSON.TOGGLE.
func toggle(c *call, args [][]byte) error {
	path, err := c.openExisting(args[1], args[2])
	if err != nil {
		return err
	}
	return c.edit(path, edit{"json.toggle", is(jsontext.Boolean), errNoPath + " or not a bool", func(_ place, v jsondoc.Value) (jsondoc.Value, error) {
		text, bit := "true", 1
		if v[0] == 't' {
			text, bit = "false", 0
		}
		if path.Legacy {
			c.out = resp.AppendBulk(c.out, text)
			return jsondoc.Value(text), nil
		}
		return jsondoc.Value(text), c.replyInt(bit)
	}})
}

// strAppend implements JSON.STRAPPEND.
func strAppend(c *call, args [][]byte) error {
	last := min(len(args)-1, 3)
	path, err := c.openExisting(args[1], pathAt(args[:last], 2))
	if err != nil {
		return err
	}
	text, err := c.parse(args[last])
	switch {
	case err != nil:
		return err
	case jsontext.KindOf(text) != jsontext.String:
		return errExpected + "string"
	}
	return c.edit(path, edit{"json.strappend", is(jsontext.String), errNoPath + " or not a string", func(_ place, v jsondoc.Value) (jsondoc.Value, error) {
		v = c.doc.Concat(v, text)
		return v, length(c, v)
	}})
}
