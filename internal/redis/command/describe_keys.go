package command

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// keySpec is a key specification of COMMAND INFO: where to begin, and how to find the keys from there on.
type keySpec struct {
	flags       string
	begin, find search
}

// search is a half of a keySpec: its type, and the numbers that belong to the type. word is the word to look for, if any.
type search struct {
	kind, word string
	fields     []searchField
}

type searchField struct {
	name  string
	value int
}

func atIndex(i int) search { return search{kind: "index", fields: []searchField{{"index", i}}} }

func atWord(word string, from int) search {
	return search{kind: "keyword", word: strings.ToUpper(word), fields: []searchField{{"startfrom", from}}}
}

// keysUpTo finds the keys up to last, which counts from the first one.
func keysUpTo(last, step, limit int) search {
	return search{kind: "range", fields: []searchField{{"lastkey", last}, {"keystep", step}, {"limit", limit}}}
}

// keySpecs returns the key specifications of a command.
func keySpecs(s *eval.Spec) (specs []keySpec) {
	if t := s.Target; t != nil && t.Position > 0 {
		specs = append(specs, keySpec{s.OtherKeyFlags, atIndex(t.Position), keysUpTo(0, 1, 0)})
	}
	last := s.Last
	if last > 0 {
		last -= s.First
	}
	switch {
	case s.First == 0:
	case s.Count > 0:
		number := search{kind: "keynum", fields: []searchField{{"keynumidx", 0}, {"firstkey", s.First - s.Count}, {"keystep", s.Step}}}
		specs = append(specs, keySpec{s.KeyFlags, atIndex(s.Count), number})
	case s.Keyword != "":
		const half = 2 // the keys are the first half of the rest
		specs = append(specs, keySpec{s.KeyFlags, atWord(s.Keyword, s.First), keysUpTo(-1, s.Step, half)})
	case s.OtherKeyFlags == "" || s.Target != nil:
		specs = append(specs, keySpec{s.KeyFlags, atIndex(s.First), keysUpTo(last, s.Step, 0)})
	default:
		if s.Last > 0 {
			last -= s.Step
		}
		specs = append(specs, keySpec{s.KeyFlags, atIndex(s.First), keysUpTo(0, s.Step, 0)},
			keySpec{s.OtherKeyFlags, atIndex(s.First + s.Step), keysUpTo(last, s.Step, 0)})
	}
	switch {
	case s.Derived:
		unknown := search{kind: "unknown"}
		specs = append(specs, keySpec{s.KeyFlags, unknown, unknown})
		if s.Target != nil {
			specs = append(specs, keySpec{s.OtherKeyFlags, unknown, unknown})
		}
	case s.Target != nil:
		for _, word := range s.Target.Keywords {
			specs = append(specs, keySpec{s.OtherKeyFlags, atWord(word, s.Target.From), keysUpTo(0, 1, 0)})
		}
	}
	return specs
}

func appendKeySpecs(out []byte, s *eval.Spec) []byte {
	specs := keySpecs(s)
	out = resp.AppendSet(out, len(specs))
	for i := range specs {
		out = resp.AppendMap(out, 3)
		out = resp.AppendBulk(out, "flags")
		out = appendSimpleSet(out, strings.Fields(specs[i].flags), "")
		out = appendSearch(resp.AppendBulk(out, "begin_search"), &specs[i].begin)
		out = appendSearch(resp.AppendBulk(out, "find_keys"), &specs[i].find)
	}
	return out
}

func appendSearch(out []byte, s *search) []byte {
	out = appendField(resp.AppendMap(out, 2), "type", s.kind)
	out = resp.AppendBulk(out, "spec")
	if s.word == "" {
		out = resp.AppendMap(out, len(s.fields))
	} else {
		out = appendField(resp.AppendMap(out, 1+len(s.fields)), "keyword", s.word)
	}
	for _, f := range s.fields {
		out = eval.AppendIntField(out, f.name, f.value)
	}
	return out
}
