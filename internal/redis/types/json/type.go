// Package json is the type of JSON documents, with the commands and replies of the module of Redis 8.8.
//
// Package jsontext parses and prints, jsondoc stores, jsonpath finds values, and jsondump reads payloads. This package joins them, in
// a call for each command (call.go). The invariants of package eval hold.
//
// A command answers a JSONPath with one result for each match, and null for a match of the wrong kind. It answers a legacy path with
// a single result or an error.
//
// Departs from Redis: a command that fails changes nothing, also at the matches before the failing one. The removal of a member keeps
// the order of the others. The triples of JSON.MSET see the effects of the earlier ones.
package json

import (
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type describes JSON documents.
var Type = eval.Type{
	Name: rdb.JSONType, Kind: record.JSON, Payload: rdb.JSON, Part: parts.JSON,
	Sections: []eval.Section{{Group: "json", Categories: eval.JSONCategory, Specs: commands}},
	Module:   &eval.Module{Name: "ReJSON", Version: 80800, Rule: format.JSON, Load: load},
	Encoding: func(eval.View, []byte, *record.Record) string { return "raw" },
	Dump:     dump, Copy: copyPieces, NextPart: nextPart, AddPart: addPart,
}

// newCopy returns a call that copies a whole document within a bound on work. The bound must suffice for every document that commands can build.
func newCopy(v eval.View, work int64) *call {
	c := newCall(v, nil)
	c.meter.Left = work
	return c
}

// textOf returns the text of a document. No copy may lack a part: if a piece is missing, a jsondoc.Replica discards the result, and with
// another store textOf panics.
func textOf(v eval.View, key []byte, r *record.Record) []byte {
	c := newCopy(v, math.MaxInt64)
	c.use(key, r)
	text := c.doc.Text(c.doc.Root)
	if err := c.doc.Err(); err != nil {
		if _, reported := v.Elements(r.Elements).(jsondoc.Replica); !reported {
			panic(err)
		}
	}
	return text
}

func dump(v eval.View, key []byte, r *record.Record, out []byte) []byte {
	return jsondump.Append(out, textOf(v, key, r))
}

// copyPieces is like textOf for the stored pieces of a document.
func copyPieces(r *record.Record, from, to collection.Elements) {
	err := jsondoc.Copy(r.Value, from, to)
	if _, reported := from.(jsondoc.Replica); err != nil && !reported {
		panic(err)
	}
}

// nextPart adds the whole document: jsontext.MaxSize keeps it within a request.
func nextPart(v eval.View, key []byte, r *record.Record, b *parts.Builder, _ *[4]uint64) (last bool) {
	b.Text(textOf(v, key, r))
	return true
}

const (
	// loadWork bounds the work of RESTORE. It suffices for the largest document, whatever its numbers are.
	loadWork = 8 * jsontext.MaxWork
	// partWork bounds that of restoring a backup. It also suffices if names with equal hashes make the parser read each level again.
	partWork = 3 * loadWork
)

func load(v eval.View, key []byte, items *rdb.ModuleReader) (problem string) {
	c := newCopy(v, loadWork)
	text, err := jsondump.Read(items, &c.meter, jsondump.Packed(v.Format().Has(format.ExactPackedJSON)))
	if err != nil {
		return eval.ErrPayload + ": " + err.Error()
	}
	return c.create(key, text)
}

// onlyWork counts no memory, because every document of a backup must be restored. The size of a request bounds it.
type onlyWork struct{ eval.View }

func (onlyWork) Hold(int) {}

func addPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	if p.Number > 0 || !p.Last || len(p.Texts) != 1 {
		return "ERR a JSON document has one part with one text"
	}
	c := newCopy(v, partWork)
	c.meter.Total = onlyWork{v}
	text, err := jsontext.Parse(p.Texts[0], &c.meter)
	if err != nil {
		return "ERR the JSON document is damaged: " + err.Error()
	}
	return c.create(key, text)
}

// create stores a document under a key that does not exist. View.MaxValue does not apply: the document may have been built under a
// higher limit.
func (c *call) create(key, text []byte) (problem string) {
	c.use(key, &record.Record{})
	c.setRoot(text)
	if err := c.doc.Err(); err != nil {
		return errorText(err)
	}
	c.put()
	return ""
}
