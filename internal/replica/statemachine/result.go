package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The result of a write is stored so that a retry gets the same answer. The format is that of AppendReplies with one
// addition. Some commands, such as SET key value NX GET, reply with the value that the key holds after the entry.
// Such a reply is not stored a second time if it is long. The result contains a reference instead: a length of 0,
// which no reply has, the stored key with its length, and the version of the record (uvarint).
//
// A version identifies one value of a key, because each entry writes records with its own index as the version. If
// the key has been written since, the retry is told that its outcome is unknown. It is never applied again, and never
// answered with a later value. From format 5 on, only a command that RepliesWithValue gets a reference. The router does not merge
// it with the writes of other clients.
//
// A result of more than maxResult bytes is stored without replies, because a snapshot could not carry it. See LongResult.

const maxResult = 60 << 20

// LongResult holds the replies of a node's latest write whose result is stored without them, as long as its request may be repeated. Other
// retries of such writes are told that their outcome is unknown. Several goroutines may use it. The zero value holds none.
type LongResult struct {
	mu      sync.Mutex
	tablet  uint32
	id      RequestID // without Low
	encoded []byte
	until   time.Duration // 0 until the next Tick
}

// Keep keeps a copy of the replies of a write.
func (l *LongResult) Keep(tablet uint32, id RequestID, replies [][]byte) {
	l.keep(tablet, id, encodeReplies(replies))
}

func (l *LongResult) keep(tablet uint32, id RequestID, encoded []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	id.Low = 0
	l.tablet, l.id, l.encoded, l.until = tablet, id, encoded, 0
}

// find returns the encoded result of a write, or nil.
func (l *LongResult) find(tablet uint32, id RequestID) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id.Low = 0; l.tablet != tablet || l.id != id {
		return nil
	}
	return l.encoded
}

// Tick drops the replies when they are older than the timeout of a request.
func (l *LongResult) Tick(now, timeout time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.until == 0 {
		l.until = now + timeout
	} else if now >= l.until {
		l.encoded = nil
	}
}

// storedResult returns the bytes to store for the replies of a write that was just applied.
func (a *Applier) storedResult(e *Entry, replies [][]byte) []byte {
	encoded := a.encodeResult(e.Commands, replies)
	if len(encoded) <= maxResult || !a.state.Format().Has(format.LongReplies) {
		return encoded
	}
	if a.long != nil {
		a.long.Result.keep(a.tablet, e.ID, encoded)
	}
	return encodeReplies(nil)
}

// repeatedReplies returns the replies in the stored result of a write. The error wraps errOverwritten if they are not known any more.
func (a *Applier) repeatedReplies(id RequestID, stored []byte) ([][]byte, error) {
	replies, err := a.decodeResult(stored)
	if err != nil || len(replies) > 0 {
		return replies, err
	}
	if a.long != nil {
		if encoded := a.long.Result.find(a.tablet, id); encoded != nil {
			return a.decodeResult(encoded)
		}
	}
	return nil, errOverwritten
}

// longReply is the minimum size of a reply that may be replaced by a reference.
const longReply = 4 << 10

var errOverwritten = errors.New("the answer was the value of a key that has been written since")

// encodeResult encodes the replies of a write that was just applied.
func (a *Applier) encodeResult(commands []request.Command, replies [][]byte) []byte {
	long := false
	for _, r := range replies {
		long = long || len(r) >= longReply
	}
	if !long {
		return encodeReplies(replies)
	}
	out := binary.AppendUvarint(nil, uint64(len(replies)))
	for i, reply := range replies {
		if len(reply) >= longReply {
			if key, version, ok := a.valueReference(commands[i], reply); ok {
				out = binary.AppendUvarint(codec.AppendBlob(append(out, 0), key), version)
				continue
			}
		}
		out = codec.AppendBlob(out, reply)
	}
	return out
}

// valueReference reports whether a reply is the current value of the command's key, and returns the stored key and the
// version of the record.
func (a *Applier) valueReference(cmd request.Command, reply []byte) (key []byte, version uint64, ok bool) {
	spec := cmd.Spec
	if spec == nil || spec.Scope != eval.OneRecord || spec.First == 0 || reply[0] != '$' {
		return nil, 0, false
	}
	if a.state.Format().Has(format.KeptResults) && !cmd.RepliesWithValue() {
		return nil, 0, false
	}
	first := cmd.Args[spec.First]
	key = record.AppendKey(nil, a.context.Databases.Stored(cmd.Database), a.state.layout.Slot(cmd.Database, first), first)
	r, ok := a.stored(key)
	if !ok || len(reply) < longstring.Len(&r) || !bytes.Equal(reply, a.valueReply(key, &r)) {
		return nil, 0, false
	}
	return key, r.Version, true
}

// stored returns the record under a stored key, including the pending changes.
func (a *Applier) stored(key []byte) (record.Record, bool) {
	b := a.tx.Get(key)
	if b == nil {
		return record.Record{}, false
	}
	r, err := record.Decode(key, b)
	if err != nil {
		a.tx.fail(err)
		return record.Record{}, false
	}
	return r, true
}

// decodeResult decodes the replies of a result. The error wraps errOverwritten if the value behind a reference has
// changed.
func (a *Applier) decodeResult(b []byte) ([][]byte, error) {
	r := codec.NewReader(b)
	n := r.Count(1)
	replies := make([][]byte, 0, min(n, 1024))
	for range n {
		reply := r.Blob()
		if len(reply) == 0 && !r.Failed() {
			key, version := r.Blob(), r.Uvarint()
			if r.Failed() {
				break
			}
			if a.state.excludesStored(key) {
				return nil, errOverwritten // since a split, this replica may not have the key
			}
			rec, ok := a.stored(key)
			if a.tx.err != nil {
				return nil, a.tx.err
			}
			if !ok || rec.Version != version {
				return nil, errOverwritten
			}
			reply = a.valueReply(key, &rec)
			if a.tx.err != nil {
				return nil, a.tx.err
			}
		}
		replies = append(replies, reply)
	}
	if !r.Done() {
		return nil, kv.ErrCorrupt
	}
	return replies, nil
}
