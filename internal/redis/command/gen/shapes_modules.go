package gen

import (
	"fmt"
	"strconv"
	"strings"
)

var filterShapes = []shape{
	{"bf.reserve", 4, []part{key, rate, few, maybe(after("expansion", few)), words(2, "nonscaling")}},
	{"bf.add", 4, []part{key, value}},
	{"bf.madd", 4, []part{key, elements}},
	{"bf.insert", 4, []part{key, maybe(after("capacity", few)), maybe(after("error", rate)), words(2, "nocreate", "nonscaling"), after("items", elements)}},
	{"bf.exists", 2, []part{key, element}},
	{"bf.mexists", 2, []part{key, elements}},
	{"bf.card", 1, []part{key}},
	{"bf.info", 1, []part{key, words(3, "capacity", "size", "filters", "items", "expansion")}},
	{"bf.debug", 1, []part{key}},
	{"bf.scandump", 1, []part{key, few}},
	{"bf.loadchunk", 1, []part{key, few, likely}},
}

var documentShapes = []shape{
	{"json.set", 6, []part{key, oneOf("$", "."), one((*Sequence).document)}},
	{"json.set", 10, []part{key, path, jsonValue, words(1, "nx", "xx")}},
	{"json.mset", 3, []part{key, path, jsonValue, key, path, jsonValue}},
	{"json.merge", 5, []part{key, path, jsonValue}},
	{"json.get", 8, []part{key, maybe(maybe(after("indent", oneOf("\t")))), maybe(path), maybe(path)}},
	{"json.mget", 2, []part{keys, path}},
	{"json.del", 4, []part{key, path}},
	{"json.forget", 1, []part{key, maybe(path)}},
	{"json.clear", 2, []part{key, path}},
	{"json.type", 1, []part{key, maybe(path)}},
	{"json.resp", 1, []part{key, maybe(path)}},
	{"json.debug", 1, []part{oneWord("memory"), key, maybe(path)}},
	{"json.toggle", 2, []part{key, path}},
	{"json.numincrby", 3, []part{key, path, jsonNumber}},
	{"json.nummultby", 1, []part{key, path, jsonNumber}},
	{"json.numpowby", 1, []part{key, path, jsonNumber}},
	{"json.strappend", 4, []part{key, path, one((*Sequence).jsonString)}},
	{"json.strlen", 1, []part{key, maybe(path)}},
	{"json.objkeys", 1, []part{key, maybe(path)}},
	{"json.objlen", 1, []part{key, maybe(path)}},
	{"json.arrappend", 5, []part{key, path, jsonValue, maybe(jsonValue)}},
	{"json.arrinsert", 4, []part{key, path, arrayIndex, jsonValue}},
	{"json.arrindex", 2, []part{key, path, jsonNumber, maybe(arrayIndex)}},
	{"json.arrlen", 1, []part{key, maybe(path)}},
	{"json.arrpop", 4, []part{key, path, maybe(arrayIndex)}},
	{"json.arrpop", 2, []part{key, after("format", oneOf("STRINGS", "EXPAND1", "EXPAND")), path, maybe(arrayIndex)}},
	{"json.arrtrim", 2, []part{key, path, arrayIndex, arrayIndex}},
}

var (
	// path mostly has a match in a document. The last ones are invalid.
	path = oneOf("$", ".", "$.a", ".a", "$.a", "a", "$.o", ".o", "$.s", "s", "$.n", ".n", "$.t", "$.*", "$..a", "$..e1", "$..*", "$.a[0]", ".a[-1]", "$.a[*]",
		"$.a[1:40:3]", "$.a[0,2]", "$.o.e1", "$.o.e77", "$['o','a']", "$.o.*", "$.a[?(@>1)]", "$.o[?(@.n==1 || @=~'x')]", "$.new", "$.no.such", "$[", "$.a[?(", "")
	jsonNumber = oneOf("0", "1", "2", "-3", "0.5", "1e308", "9223372036854775807", "-0.0", "x")
	jsonValue  = one(func(s *Sequence) []byte { return s.jsonValue(2) })
	arrayIndex = oneOf("0", "1", "2", "-1", "-2", "100", "149", "-9223372036854775808", "x")
)

// jsonString returns a string that is sometimes longer than a piece of a large document.
func (s *Sequence) jsonString() []byte {
	return fmt.Appendf(nil, `"%s"`, strings.Repeat(choose(s, []string{"x", "é", `\n`}), choose(s, []int{0, 1, 1, 2, 5, 5, 40, 1200})))
}

// jsonValue returns a value with at most so many levels. It is rarely invalid.
func (s *Sequence) jsonValue(depth int) []byte {
	var children []string
	switch kind := s.rand.IntN(3 + 2*min(depth, 1)); {
	case s.oneIn(100):
		return s.value()
	case kind == 0:
		return []byte(choose(s, []string{"null", "true", "false"}))
	case kind == 1:
		return strconv.AppendFloat(nil, float64(s.rand.IntN(12)-2)/2, 'f', -1, 64)
	case kind == 2:
		return s.jsonString()
	case kind == 3:
		for range s.rand.IntN(4) {
			children = append(children, string(s.jsonValue(depth-1)))
		}
		return fmt.Appendf(nil, "[%s]", strings.Join(children, ","))
	}
	for range s.rand.IntN(4) {
		children = append(children, fmt.Sprintf("%q:%s", choose(s, []string{"a", "o", "n", "e1", "e2"}), s.jsonValue(depth-1)))
	}
	return fmt.Appendf(nil, "{%s}", strings.Join(children, ","))
}

// document returns a document with a member of each type.
func (s *Sequence) document() []byte { return s.documentOf(s.rand.IntN(4)) }

// documentOf is like document, with n children in its array and in its object.
func (s *Sequence) documentOf(n int) []byte {
	var elements, members []string
	for i := range n {
		child := choose(s, []string{strconv.Itoa(i), fmt.Sprintf(`"%060d"`, i), fmt.Sprintf(`{"n":%d,"a":[1,2]}`, i%3)})
		elements, members = append(elements, child), append(members, fmt.Sprintf(`"e%d":%s`, i, child))
	}
	return fmt.Appendf(nil, `{"a":[%s],"o":{%s},"s":%s,"n":1,"t":true}`, strings.Join(elements, ","), strings.Join(members, ","), s.jsonString())
}
