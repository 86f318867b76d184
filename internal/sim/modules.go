package sim

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// In a cluster that begins in format 3, the clients of collections also use JSON documents, Bloom filters, and numbers that they change
// under conditions. A document is an object with some members, and a filter has some items: the parts of collection.go.

// mostGuarded bounds a number, so that conditions often hold.
const mostGuarded = parts - 1

func (c *client) drawOfFormat3(kind keyKind, n, part int, value func() string) op {
	choices := map[keyKind][3]verb{document: {jsonGet, jsonMerge, jsonDel}, filter: {bfMExists, bfInsert, del}, guarded: {get, increx, setIfNE}}[kind]
	switch {
	case n < 30:
		return op{verb: choices[0]}
	case n < 75 && kind == document:
		return op{verb: jsonMerge, part: part, arg: value() + strings.Repeat("-", c.chance.IntN(2)*2500)} // two of the long ones need pieces
	case n < 75:
		return op{verb: choices[1], part: part}
	case n < 88 && kind == guarded:
		return op{verb: delexIfEQ, part: part}
	}
	return op{verb: choices[2], part: part}
}

// commandOfFormat3 returns the command of an operation on a document, a filter or a guarded number.
func (o *op) commandOfFormat3(key string) []string {
	part := strconv.Itoa(o.part)
	switch o.verb {
	case jsonGet:
		return []string{"JSON.GET", key}
	case jsonMerge:
		return []string{"JSON.MERGE", key, "$", fmt.Sprintf(`{"m%s":"%s"}`, part, o.arg)}
	case jsonDel:
		return []string{"JSON.DEL", key, "$.m" + part}
	case bfMExists:
		return allParts("BF.MEXISTS", key)
	case bfInsert: // the filter grows with nearly each item, and errs for none of these
		return []string{"BF.INSERT", key, "CAPACITY", "1", "ERROR", "1e-9", "ITEMS", part}
	case increx:
		return []string{"INCREX", key, "UBOUND", strconv.Itoa(mostGuarded)}
	case setIfNE:
		return []string{"SET", key, part, "IFNE", "0"}
	}
	return []string{"DELEX", key, "IFEQ", part}
}

var modelOfFormat3 = porcupine.Model{
	Init: func() any { return partState{} },
	Step: func(before, input, _ any) (bool, any) {
		return steps(before.(partState), input.([]*op), stepOfFormat3)
	},
}

// stepOfFormat3 keeps a guarded number in the first part.
func stepOfFormat3(s partState, o *op) (bool, partState) {
	replies := func(want string) bool { return !o.known || o.reply == want }
	count := func(yes bool) string { return map[bool]string{true: ":1\r\n", false: ":0\r\n"}[yes] }
	was, number, part := s[o.part].there, s[0], strconv.Itoa(o.part)
	switch o.verb {
	case jsonGet:
		var seen partState
		var members map[string]string
		if text, there := o.value(); there && (json.Unmarshal([]byte(text), &members) != nil || len(members) == 0) {
			return false, s
		}
		for i := range seen {
			seen[i].value, seen[i].there = members[fmt.Sprint("m", i)]
		}
		return seen == s, s
	case jsonMerge:
		s[o.part] = state{value: o.arg, there: true}
		return replies("+OK\r\n"), s
	case jsonDel:
		s[o.part] = state{}
		return replies(count(was)), s
	case bfMExists:
		return stepCollection(s, &op{verb: smismember, reply: o.reply})
	case bfInsert:
		s[o.part].there = true
		return replies("*1\r\n" + count(!was)), s
	case del:
		return replies(count(s != partState{})), partState{}
	case increx:
		n, _ := strconv.Atoi(number.value) // an absent number is 0
		by := min(1, mostGuarded-n)
		s[0] = state{value: strconv.Itoa(n + by), there: true}
		return replies(fmt.Sprintf("*2\r\n:%d\r\n:%d\r\n", n+by, by)), s
	case setIfNE:
		if number.value == "0" {
			return replies("_\r\n"), s
		}
		s[0] = state{value: part, there: true}
		return replies("+OK\r\n"), s
	case delexIfEQ:
		if number.value == part {
			s[0] = state{}
		}
		return replies(count(number.value == part)), s
	}
	v, there := o.value()
	return number == state{value: v, there: there}, s
}
