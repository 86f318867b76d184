package json

import (
	"cmp"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errOutOfBounds refusal = "ERR index out of bounds"
	errLegacyForm  refusal = "Legacy paths are supported only with FORMAT STRINGS"
)

// editArrays applies an edit to the arrays at a path. change gets the length of each.
func (c *call) editArrays(event string, key, path []byte, change func(p place, array jsondoc.Value, n int) (jsondoc.Value, error)) error {
	compiled, err := c.openExisting(key, path)
	if err != nil {
		return err
	}
	return c.edit(compiled, edit{event, is(jsontext.Array), errNoArray, func(p place, v jsondoc.Value) (jsondoc.Value, error) {
		return change(p, v, c.doc.Len(v))
	}})
}

// nearest returns the index of the element of an array that is nearest to i, or 0 if it is empty. A negative i counts from the end.
func nearest(i int64, n int) int {
	if i < 0 {
		i += int64(n)
	}
	return int(max(min(i, int64(n)-1), 0))
}

// arrAppend implements JSON.ARRAPPEND.
func arrAppend(c *call, args [][]byte) error {
	if len(args) < 4 {
		return refusal(eval.WrongArity("json.arrappend"))
	}
	return c.insert("json.arrappend", args, args[3:], func(n int64) int64 { return n })
}

// arrInsert implements JSON.ARRINSERT.
func arrInsert(c *call, args [][]byte) error {
	index, err := parseInt(args[3])
	if err != nil {
		return err
	}
	return c.insert("json.arrinsert", args, args[4:], func(n int64) int64 {
		if index < 0 {
			return n + index
		}
		return index
	})
}

// insert inserts values into each array, at the index that where returns for its length.
func (c *call) insert(event string, args, values [][]byte, where func(n int64) int64) (err error) {
	texts, depth := make([][]byte, len(values)), 0
	for i, value := range values {
		if texts[i], err = c.parse(value); err != nil {
			return err
		}
		depth = max(depth, jsontext.Depth(texts[i]))
	}
	return c.editArrays(event, args[1], args[2], func(p place, array jsondoc.Value, n int) (jsondoc.Value, error) {
		index := where(int64(n))
		if index < 0 || index > int64(n) {
			return nil, errOutOfBounds
		}
		return c.doc.Splice(array, int(index), 0, texts...), cmp.Or(p.checkDepth(1+depth), c.replyInt(n+len(texts)))
	})
}

// arrPop implements JSON.ARRPOP key [FORMAT form] [path [index]]. Like Redis, it takes an index that is no number for the last one.
func arrPop(c *call, args [][]byte) (err error) {
	words, f := args[2:], asText
	if len(words) > 1 && eval.EqualFold(words[0], "format") {
		if f, err = parseForm(words[1], "STRINGS"); err != nil || !c.view.RESP3() {
			return cmp.Or[error](err, errFormInRESP2)
		}
		words = words[2:]
	}
	if p, err := jsonpath.Compile(pathAt(words, 0), &c.meter); err == nil && p.Legacy && f != asText {
		return errLegacyForm
	}
	index := int64(-1)
	if len(words) > 1 {
		if n, ok := resp.ParseInt(words[1]); ok {
			index = n
		}
	}
	return c.editArrays("json.arrpop", args[1], pathAt(words, 0), func(_ place, array jsondoc.Value, n int) (jsondoc.Value, error) {
		if n == 0 {
			return array, nil
		}
		i := nearest(index, n)
		err := c.replyValue(c.doc.Child(array, jsondoc.Step{Index: i}), f, nil)
		return c.doc.Splice(array, i, 1), err
	})
}

// arrTrim implements JSON.ARRTRIM.
func arrTrim(c *call, args [][]byte) error {
	start, startErr := parseInt(args[3])
	stop, stopErr := parseInt(args[4])
	if err := cmp.Or(startErr, stopErr); err != nil {
		return err
	}
	return c.editArrays("json.arrtrim", args[1], args[2], func(_ place, array jsondoc.Value, n int) (jsondoc.Value, error) {
		from, to := nearest(start, n), nearest(stop, n)+1
		if n == 0 || start >= int64(n) || from >= to {
			return c.doc.Replace(array, []byte("[]")), c.replyInt(0)
		}
		if to < n {
			array = c.doc.Splice(array, to, n-to)
		}
		if from > 0 {
			array = c.doc.Splice(array, 0, from)
		}
		return array, c.replyInt(to - from)
	})
}

// arrIndex implements JSON.ARRINDEX key path value [start [stop]]. The search ends before stop, and a stop of 0 means the end.
func arrIndex(c *call, args [][]byte) error {
	if len(args) > 6 {
		return refusal(eval.WrongArity("json.arrindex"))
	}
	wanted, err := c.parse(args[3])
	var bounds [2]int64
	for i := 0; i < len(args[4:]) && err == nil; i++ {
		bounds[i], err = parseInt(args[4+i])
	}
	if err != nil {
		return err
	}
	search := func(c *call, array jsondoc.Value) error {
		n, stop, found := c.doc.Len(array), bounds[1], -1
		if stop <= 0 {
			stop += int64(n)
		}
		c.doc.Each(array, nearest(bounds[0], n), func(s jsondoc.Step, element jsondoc.Value) bool {
			if int64(s.Index) < stop && c.doc.Equal(element, wanted, true) {
				found = s.Index
			}
			return int64(s.Index) < stop && found < 0 && c.meter.Err() == nil
		})
		return c.replyInt(found)
	}
	return inspection{
		kind: jsontext.Array, answer: search, noKey: errNoPath, legacyNoKey: errNoPath, noMatch: errNoPath, otherKind: errExpected + "array",
	}.run(c, args)
}
