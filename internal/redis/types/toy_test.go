package types_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A new type needs nothing but its eval.Type. If other code knew how a type stores its values, it would damage those of the toy.
func TestAToyType(t *testing.T) {
	t.Cleanup(command.Substitute(&phrase))
	checkTypes(t, map[*eval.Type]sample{&phrase: {"PHRASE.ADD $key $element", "PHRASE.GET $key"}})
}

// phrase is a type of words, which the record holds with a space after each. It borrows its three numbers from other types, because
// the decoders refuse numbers that no format has.
var phrase = eval.Type{
	Name: "phrase", Kind: record.List, Payload: rdb.List, Part: parts.TopK,
	Sections: []eval.Section{{Group: "module", Specs: []eval.Spec{
		{Name: "phrase.add", Arity: 3, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, Scope: eval.OneRecord, Eval: evalPhraseAdd},
		{Name: "phrase.get", Arity: 2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, Scope: eval.OneRecord, Eval: evalPhraseGet},
	}}},
	Encoding: func(eval.View, []byte, *record.Record) string { return "spaced" },
	Dump: func(_ eval.View, _ []byte, r *record.Record, out []byte) []byte {
		return rdb.AppendList(out, bytes.FieldsSeq(r.Value))
	},
	Restore: func(v eval.View, key []byte, value *rdb.Value) { addWords(v, key, eval.CopiesOf(value)) },
	NextPart: func(_ eval.View, _ []byte, r *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
		for word := range bytes.FieldsSeq(r.Value[at[0]:]) {
			if !b.Fits(len(word)) {
				return false
			}
			b.Text(word)
			at[0] += uint64(len(word)) + 1
		}
		return true
	},
	AddPart: func(v eval.View, key []byte, p *parts.Part) (problem string) { return addWords(v, key, p.Texts) },
}

func addWords(v eval.View, key []byte, words [][]byte) (problem string) {
	r, found := v.Get(key)
	if found && r.Kind != record.List {
		return eval.ErrWrongType
	}
	r.Kind, r.Value = record.List, slices.Concat(r.Value, bytes.Join(words, []byte(" ")), []byte(" "))
	v.Put(key, r)
	return ""
}

func evalPhraseAdd(v eval.View, args [][]byte, out []byte) []byte {
	if problem := addWords(v, args[1], args[2:]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendOK(out)
}

func evalPhraseGet(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	if found && r.Kind != record.List {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	return resp.AppendBulk(out, r.Value)
}
