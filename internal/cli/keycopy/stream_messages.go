package keycopy

import (
	"context"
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

// messages returns the commands that build the messages of the stream, or why they cannot be read. It leaves out those whose entries were
// added after the others were read.
func (s *streamReader) messages(ctx context.Context) (build [][]string, lost, err error) {
	replies, err := s.ask(ctx, [][]any{{"MEMORY", "USAGE", s.key.Name}})
	if err != nil {
		return nil, nil, err
	}
	if size, _ := replies[0].(int64); size > maxPayload {
		return nil, errLongStream, nil
	}
	if replies, err = s.ask(ctx, [][]any{{"DUMP", s.key.Name}}); err != nil {
		return nil, nil, err
	}
	if replies[0] == nil {
		return nil, nil, errGone
	}
	payload, _ := replies[0].(string)
	v, unread := rdb.Parse([]byte(payload), len(payload)+maxPayload)
	switch refusal := problem(replies[0]); {
	case refusal != nil:
		return nil, fmt.Errorf("answer to DUMP: %w", refusal), nil
	case unread != nil:
		return nil, fmt.Errorf("the payload of DUMP: %w", unread), nil
	case v.Kind != rdb.Stream:
		return nil, nil, errGone
	case v.Stream().Producers == nil:
		return nil, nil, nil
	}
	later := map[rdb.StreamID]bool{}
	for e := range v.Entries() {
		if e.ID.Compare(s.last) > 0 {
			later[e.ID] = true
		}
	}
	for m := range v.Stream().Producers.Messages {
		if !later[m.ID] {
			build = append(build, buildMessage(m))
		}
	}
	return build, nil, nil
}

// lose reports that a stream lacks messages.
func (w *Writer) lose(name string, reason error) {
	if w.LostMessages != nil {
		w.LostMessages(w.database, name, reason)
	}
}
