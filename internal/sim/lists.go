package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/quorddb/quord/internal/base/format"
)

// Clients use lists in pairs: both keys are in one slot, so that elements can move between them. Each element is pushed once.
// If one is popped twice, lost, or in the wrong place, a reply contradicts the model.

const (
	// maxPushed is the number of elements that one command pushes, at most.
	maxPushed = 3
	// longElements is the share of long elements, as one in so many. A list of several long ones has its elements under keys of
	// their own (package collection).
	longElements = 4
	// movePair ends the arguments of a move that is sent as LMOVEM.
	movePair = " EXACTLY 2 OBO"
)

func (c *client) drawList(n int, value func() string) op {
	o := op{part: c.chance.IntN(2)}
	switch {
	case n < 15:
		return op{verb: lists}
	case n < 50:
		o.verb = lpush + verb(c.chance.IntN(2))
		for range 1 + c.chance.IntN(maxPushed)*c.chance.IntN(2) {
			v := value()
			if c.chance.IntN(longElements) == 0 {
				v += strings.Repeat(".", c.chance.IntN(usualValue))
			}
			o.arg = strings.TrimSpace(o.arg + " " + v)
		}
	case n < 80:
		o.verb = lpop + verb(c.chance.IntN(2))
	case n < 90:
		o.verb, o.arg = lmove, [...]string{"LEFT LEFT", "LEFT RIGHT", "RIGHT LEFT", "RIGHT RIGHT"}[c.chance.IntN(4)]
		if n >= 87 && c.l.w.settings().Has(format.Commands6) {
			o.arg += movePair
		}
	default:
		return op{verb: blpop}
	}
	return o
}

// listCommand returns the command of an operation on two lists.
func (o *op) listCommand(key string) []string {
	keys := []string{key, partner(key)}
	this, other := keys[o.part], keys[1-o.part]
	switch o.verb {
	case lpush:
		return append([]string{"LPUSH", this}, strings.Fields(o.arg)...)
	case rpush:
		return append([]string{"RPUSH", this}, strings.Fields(o.arg)...)
	case lpop:
		return []string{"LPOP", this}
	case rpop:
		return []string{"RPOP", this}
	case lmove:
		if strings.HasSuffix(o.arg, movePair) {
			return append([]string{"LMOVEM", this, other}, strings.Fields(o.arg)...)
		}
		return append([]string{"LMOVE", this, other}, strings.Fields(o.arg)...)
	case blpop:
		return []string{"BLPOP", key, partner(key), "0"}
	}
	return o.transaction(key)
}

// listState is the model's state of two lists: their elements, each with a space behind it.
type listState [2]string

var listModel = porcupine.Model{
	Init: func() any { return listState{} },
	Step: func(before, input, _ any) (bool, any) { return steps(before.(listState), input.([]*op), stepLists) },
}

func stepLists(s listState, o *op) (bool, listState) {
	this, other := &s[o.part], &s[1-o.part]
	want := ""
	switch o.verb {
	case lists:
		want = "*2\r\n"
		for _, l := range s {
			elements := strings.Fields(l)
			want += fmt.Sprintf("*%d\r\n", len(elements))
			for _, e := range elements {
				want += bulk(e)
			}
		}
	case lpush, rpush:
		for _, e := range strings.Fields(o.arg) {
			push(this, e, o.verb == lpush)
		}
		want = fmt.Sprintf(":%d\r\n", strings.Count(*this, " "))
	case lpop, rpop, lmove:
		from, to, _ := strings.Cut(o.arg, " ")
		if end, isPair := strings.CutSuffix(to, movePair); isPair {
			want = moveTwo(this, other, from == "LEFT", end == "LEFT")
			break
		}
		e := pop(this, o.verb == lpop || from == "LEFT")
		if e == "" {
			want = "_\r\n"
			break
		}
		if o.verb == lmove {
			push(other, e, to == "LEFT")
		}
		want = bulk(e)
	default:
		i := slices.IndexFunc(s[:], func(l string) bool { return l != "" })
		if i < 0 {
			want = noData
			break
		}
		e := pop(&s[i], true)
		_, rest, _ := strings.Cut(o.reply, "\r\n") // *2, $n, the key, the element
		_, rest, _ = strings.Cut(rest, "\r\n")
		key, popped, _ := strings.Cut(rest, "\r\n")
		return !o.known || strings.HasSuffix(key, "ab"[i:i+1]) && popped == bulk(e), s
	}
	return !o.known || o.reply == want, s
}

// moveTwo moves two elements one by one, or none, and returns the reply of LMOVEM.
func moveTwo(from, to *string, fromLeft, toLeft bool) (reply string) {
	if strings.Count(*from, " ") < 2 {
		return noData
	}
	first, second := pop(from, fromLeft), pop(from, fromLeft)
	push(to, first, toLeft)
	push(to, second, toLeft)
	if toLeft {
		first, second = second, first
	}
	return "*2\r\n" + bulk(first) + bulk(second)
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

func push(list *string, e string, left bool) {
	if left {
		*list = e + " " + *list
		return
	}
	*list += e + " "
}

// pop removes an element and returns it, or "" if there is none.
func pop(list *string, left bool) (e string) {
	if left {
		e, *list, _ = strings.Cut(*list, " ")
		return e
	}
	rest := strings.TrimSuffix(*list, " ")
	at := strings.LastIndexByte(rest, ' ') + 1
	*list = rest[:at]
	return rest[at:]
}

// popped returns the element that a command has taken from a list, or "".
func (o *op) popped() string {
	if !o.known || o.verb != lpop && o.verb != rpop && o.verb != blpop || o.reply == noData || o.reply == "_\r\n" {
		return ""
	}
	lines := strings.Split(o.reply, "\r\n")
	return lines[len(lines)-2]
}

// otherPop returns another command that has taken the same element from a list, or nil.
func (k *keyHistory) otherPop(o *op) *op {
	for i := range k.ops {
		if other := &k.ops[i]; other != o && o.popped() != "" && other.popped() == o.popped() {
			return other
		}
	}
	return nil
}
