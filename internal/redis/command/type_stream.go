package command

import (
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// streamType describes streams.
var streamType = Type{
	Name: "stream", Kind: record.Stream, Payload: rdb.Stream, Part: parts.Stream,
	Sections: []Section{
		{Group: "stream", Categories: StreamCategory, Specs: streamCommands},
		{Group: "internal", Specs: waitCommands},
	},
	Encoding: func(View, []byte, *record.Record) string { return "stream" },
	Dump:     appendStreamPayload, Restore: storeStream, NextPart: buildStreamPart, AddPart: addToStream, Wakes: OnChange,
}
