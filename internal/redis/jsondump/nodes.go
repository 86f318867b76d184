package jsondump

import (
	"strconv"

	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// In version 0, each node is one of these numbers, followed by the items of its content.
const (
	nullNode    = 1 << iota
	stringNode  // a text
	floatNode   // a double
	integerNode // a signed number
	booleanNode // the text "1" or "0"
	objectNode  // a count, and so many members
	arrayNode   // a count, and so many nodes
	memberNode  // a text and a node
)

func (w *writer) node(items *rdb.ModuleReader, depth int) {
	if !w.begin(depth) {
		return
	}
	switch items.Unsigned() {
	case nullNode:
		w.text = append(w.text, "null"...)
	case stringNode:
		w.string(items.Text())
	case floatNode:
		w.float(items.Double(), jsontext.Float64)
	case integerNode:
		w.text = strconv.AppendInt(w.text, int64(items.Unsigned()), 10)
	case booleanNode:
		w.text = strconv.AppendBool(w.text, string(items.Text()) == "1")
	case arrayNode:
		w.container("[]", items.Unsigned(), func() { w.node(items, depth+1) })
	case objectNode:
		w.container("{}", items.Unsigned(), func() {
			if items.Unsigned() != memberNode {
				w.fail(ErrMalformed)
			}
			w.string(items.Text())
			w.text = append(w.text, ':')
			w.node(items, depth+1)
		})
	default:
		w.fail(ErrMalformed)
	}
}
