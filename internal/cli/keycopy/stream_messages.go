package keycopy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// A stream remembers the messages of idempotent producers, so that it takes none of them twice. Only DUMP reads them. XIDMPRECORD stores
// one, if the stream still has its entry.

const recordMessage = "XIDMPRECORD"

// The reasons why a copy lacks messages.
var (
	errLongStream  = fmt.Errorf("only DUMP reads them, and the stream has more than %d MiB", maxPayload>>20)
	errOlderTarget = errors.New("the target has no idempotent producers")
)

func buildMessage(m rdb.Message) []string {
	return []string{recordMessage, string(m.Producer), string(m.Name), formatID(m.ID)}
}

func isMessage(words []string) bool { return words[0] == recordMessage }

// HasMessages reports whether a key, or this part of it, has messages of idempotent producers.
func (k *Key) HasMessages() bool {
	if k.Type != Stream || !k.IsPayload() {
		return slices.ContainsFunc(k.Build, isMessage)
	}
	v, err := rdb.Parse([]byte(k.Elements[0]), len(k.Elements[0])+maxPayload)
	if err != nil || v.Kind != rdb.Stream || v.Stream().Producers == nil { // the server tells of a damaged payload
		return false
	}
	for range v.Stream().Producers.Messages {
		return true
	}
	return false
}

// lose reports that a stream lacks messages.
func (w *Writer) lose(name string, reason error) {
	if w.LostMessages != nil {
		w.LostMessages(w.database, name, reason)
	}
}
