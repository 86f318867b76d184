// Package stream is the type of streams, with their consumer groups.
// Package collection stores them. The invariants of package eval hold.
package stream

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type describes streams.
var Type = eval.Type{
	Name: "stream", Kind: record.Stream, Payload: rdb.Stream, Part: parts.Stream,
	Sections: []eval.Section{
		{Group: "stream", Categories: eval.StreamCategory, Specs: streamCommands},
		{Group: "internal", Specs: waitCommands},
	},
	Encoding: func(eval.View, []byte, *record.Record) string { return "stream" },
	Dump:     appendStreamPayload, Restore: storeStream, NextPart: buildStreamPart, AddPart: addToStream, Wakes: eval.OnChange,
}
