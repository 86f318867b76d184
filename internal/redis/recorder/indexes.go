package recorder

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// indexesChanged is the form of the writes that change the definitions of indexes. It records the commands that have the same effect.
var indexesChanged = form{
	withoutRecords: true,
	before:         func(c *call) { c.indexes = c.encodedIndexes() },
	after: func(c *call) {
		before, err := catalog.Decode(c.indexes)
		after, err2 := catalog.Decode(c.encodedIndexes())
		if err != nil || err2 != nil {
			c.lost = true
			return
		}
		for _, words := range before.Commands(after) {
			args := make([][]byte, len(words)-1)
			for i := range args {
				args[i] = word(words[1+i])
			}
			c.emit(0, words[0], args...)
		}
	},
}

func (c *call) encodedIndexes() (b []byte) {
	c.inspect(0, func(v eval.View) { b = bytes.Clone(command.EncodedIndexes(v)) })
	return b
}
