package server

import (
	"crypto/sha256"
	"sync"

	"github.com/quorddb/quord/internal/redis/record"
)

// sharedStrings holds one copy of each long string, by its key and its hash.
var sharedStrings sync.Map

// Share implements command.Sharer.
func (v *lendingView) Share(key []byte, _ record.Record, read func() []byte) []byte {
	value := read()
	shared, _ := sharedStrings.LoadOrStore([2]any{string(key), sha256.Sum256(value)}, value)
	return shared.([]byte)
}
