package spread

import (
	"cmp"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// commands are the names of the commands, by their numbers in a message.
var commands = [...]string{"mget", "exists", "touch"}

// specs holds the settled read of each command, for the first round and for the second.
var specs = func() (all [len(commands)][2]*eval.Spec) {
	for i, name := range commands {
		all[i] = [2]*eval.Spec{statemachine.SettledRead(name, false), statemachine.SettledRead(name, true)}
	}
	return all
}()

var settledName = []byte("_settled")

// kind is what the reads of a round have in common.
type kind struct{ command, repeated, database uint8 }

func (k kind) compare(o kind) int {
	return cmp.Or(cmp.Compare(k.command, o.command), cmp.Compare(k.repeated, o.repeated), cmp.Compare(k.database, o.database))
}

// appendRequest appends a share and the later ones of the same leader, and marks them as sent.
func (r *round) appendRequest(b []byte, layout uint64, first int) []byte {
	k := r.reads[0].kind
	b = binary.AppendUvarint(append(b, k.command, k.repeated, k.database), layout)
	for number := first; number < len(r.shares); number++ {
		sh := &r.shares[number]
		if sh.leader != r.shares[first].leader || sh.keys == 0 {
			continue
		}
		sh.sent = true
		var floor [binary.MaxVarintLen64]byte
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(number)), uint64(sh.tablet))
		b = binary.AppendUvarint(codec.AppendBlob(b, binary.AppendUvarint(floor[:0], sh.floor.index)), uint64(sh.keys))
		for n, at := 0, sh.first; n < sh.keys; n, at = n+1, r.keys[at].next {
			b = codec.AppendBlob(b, r.keys[at].text)
		}
	}
	return b
}

// decodeRequest returns the layout and the shares of a request, which they alias. It returns none if the request is damaged.
func decodeRequest(b []byte) (layout uint64, shares []askedShare) {
	r := codec.NewReader(b)
	k := kind{r.Byte(), r.Byte(), r.Byte()}
	layout = r.Uvarint()
	if int(k.command) >= len(commands) || k.repeated > 1 || k.database >= record.Databases {
		return 0, nil
	}
	shares = make([]askedShare, 0, 3) // a node leads about so many tablets until they are large
	for all := 0; !r.Done(); {
		sh := askedShare{number: r.Uvarint(), tablet: r.Uvarint32()}
		floor, keys := r.Blob(), r.Count(1)
		if all += keys; r.Failed() || keys == 0 || all > maxKeys {
			return 0, nil
		}
		args := append(make([][]byte, 0, 2+keys), settledName, floor)
		for range keys {
			args = append(args, r.Blob())
		}
		sh.commands[0] = request.Command{Spec: specs[k.command][k.repeated], Args: args, Database: k.database}
		shares = append(shares, sh)
	}
	return layout, shares
}

// findings is the reply to a settled read.
type findings struct {
	applied uint64 // 0 for a refusal or an error
	keys    codec.Reader
}

func readFindings(reply []byte) findings {
	f := findings{keys: codec.NewReader(reply)}
	if f.keys.Byte() == 0 {
		f.applied = f.keys.Uvarint()
	}
	return f
}

// next returns the state of the next key, and its value.
func (f *findings) next() (state statemachine.KeyState, value []byte) {
	if state = statemachine.KeyState(f.keys.Byte()); state == statemachine.KeyString {
		value = f.keys.Blob()
	}
	if f.applied == 0 || f.keys.Failed() || state > statemachine.KeyUnavailable {
		return statemachine.KeyUnavailable, nil
	}
	return state, value
}
