package statemachine

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
)

// A settled read returns the keys that have not changed since a log index, the floor (package spread). It serves many clients, so it waits for no
// key: each has a KeyState of its own. Its words are a name, the floor as a uvarint, and the keys. Its reply is an error in RESP, or:
//
//	0 (1 byte), the applied index (uvarint), then for each key its KeyState (1 byte); after KeyString the value with its length

// KeyState is the finding of a settled read about one key.
type KeyState byte

// The states of a key.
const (
	KeyAbsent  KeyState = iota
	KeyPresent          // it is no string, or the command needs no value
	KeyString
	KeyChanged     // after the floor
	KeyUnavailable // it is locked, has expired, has fields that expire, or is longer than MaxSettledValue
)

// MaxSettledValue bounds the strings that a settled read returns, in bytes.
const MaxSettledValue = 4 << 10

// SettledRead returns the settled read for the command mget, exists or touch. A repeated one counts as no access of the keys.
func SettledRead(name string, repeated bool) *eval.Spec {
	s := *command.Find([]byte(name))
	values, touches := s.Split == eval.Gather, name != "exists"
	s.First, s.Arity = 2, -3
	s.Eval = func(view eval.View, args [][]byte, out []byte) []byte {
		v, ok := view.(*readView)
		if !ok { // a rehearsal, which need not fetch any elements
			return out
		}
		v.SetTouching(touches)
		floor, _ := binary.Uvarint(args[1])
		out = binary.AppendUvarint(append(out, 0), v.Applied())
		keys := args[2:]
		for i, key := range keys {
			state, value := v.settled(key, floor, values, repeated)
			if i == 0 { // the other values probably have a similar length
				out = slices.Grow(out, len(keys)*(3+min(len(value), 256)))
			}
			if out = append(out, byte(state)); state == KeyString {
				out = codec.AppendBlob(out, value)
			}
			if !repeated && growth.Picks(v.r.Seed, 1+i) && v.r.Lookups != nil { // most keys are the whole part of a client's command
				v.r.Lookups.Meter.Sample(v.slotOf(key), true)
			}
		}
		v.expired = nil // no reply shows that they have expired, so the log need not record it first
		return out
	}
	return &s
}

// settled returns the state of a key, and the value for KeyString.
func (v *readView) settled(key []byte, floor uint64, values, repeated bool) (KeyState, []byte) {
	if v.locks.Has(v.selected, key) {
		return KeyUnavailable, nil
	}
	get := v.Get
	if repeated {
		get = v.peek
	}
	v.expiredVersion = 0
	r, found := get(key)
	version, expiring := v.versionOf(&r, found)
	wanted := found && values && r.Kind == record.String
	switch {
	case expiring, version >= eval.ExpiredVersions, wanted && (longstring.HasPieces(&r) || len(r.Value) > MaxSettledValue):
		return KeyUnavailable, nil
	case version > floor:
		return KeyChanged, nil
	case wanted:
		return KeyString, r.Value
	case found:
		return KeyPresent, nil
	}
	return KeyAbsent, nil
}
