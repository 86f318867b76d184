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
	"github.com/quorddb/quord/internal/redis/eval"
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
	Dump:     dump, NextPart: nextPart, AddPart: addPart,
}

// newCopy returns a call that copies a whole document. Its work has no bound: whatever commands have built must be copied.
func newCopy(v eval.View) *call {
	c := newCall(v, nil)
	c.meter.Left = math.MaxInt64
	return c
}

// textOf returns the text of a document. It panics if a piece is missing, so that no copy lacks a part.
func textOf(v eval.View, key []byte, r *record.Record) []byte {
	c := newCopy(v)
	c.use(key, r)
	text := c.doc.Text(c.doc.Root)
	if err := c.doc.Err(); err != nil {
		panic(err)
	}
	return text
}

func dump(v eval.View, key []byte, r *record.Record, out []byte) []byte {
	return jsondump.Append(out, textOf(v, key, r))
}

// nextPart adds the whole document: jsontext.MaxSize keeps it within a request.
func nextPart(v eval.View, key []byte, r *record.Record, b *parts.Builder, _ *[4]uint64) (last bool) {
	b.Text(textOf(v, key, r))
	return true
}

// loadWork bounds the work of RESTORE. It suffices for the largest document, unless that is full of numbers with extreme exponents.
const loadWork = 8 * jsontext.MaxWork

func load(v eval.View, key []byte, items *rdb.ModuleReader) (problem string) {
	c := newCopy(v)
	c.meter.Left = loadWork
	text, err := jsondump.Read(items, &c.meter)
	if err != nil {
		return eval.ErrPayload + ": " + err.Error()
	}
	return c.create(key, text)
}

func addPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	if p.Number > 0 || !p.Last || len(p.Texts) != 1 {
		return "ERR a JSON document has one part with one text"
	}
	c := newCopy(v)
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
