package redisfile

import (
	"errors"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// arrivingSlots has the name of the move for each slot that was on its way to the node of Valkey. That node hides their keys, which may be
// old or half copied, and another node still serves them.
type arrivingSlots [slot.Count]string

var errArriving = errors.New("its slot was still moving to this node: import the file of the other node, or save again after the move")

func (a *arrivingSlots) begin(move *rdb.SlotImport) {
	for _, r := range move.Ranges {
		for s := r[0]; s <= r[1]; s++ {
			a[s] = move.Name
		}
	}
}

// follow applies a command of an append-only file. After a failed move, the file also has the deletions of its keys.
//
//	CLUSTER SYNCSLOTS ESTABLISH SOURCE node NAME name SLOTSRANGE first last ...
//	CLUSTER SYNCSLOTS FINISH STATE state NAME name ...
func (a *arrivingSlots) follow(args [][]byte) error {
	after := func(option string) [][]byte {
		if i := slices.IndexFunc(args, func(arg []byte) bool { return is(arg, option) }); i >= 0 {
			return args[i+1:]
		}
		return nil
	}
	name := after("name")
	if len(name) == 0 || !is(args[1], "syncslots") || !is(args[2], "establish") && !is(args[2], "finish") {
		return errors.New("want the beginning or the end of a move of slots")
	}
	move := rdb.SlotImport{Name: string(name[0])}
	if is(args[2], "finish") {
		for s := range a {
			if a[s] == move.Name {
				a[s] = ""
			}
		}
		return nil
	}
	for pair := range slices.Chunk(after("slotsrange"), 2) {
		first, err1 := strconv.ParseUint(string(pair[0]), 10, 64)
		last, err2 := strconv.ParseUint(string(pair[len(pair)-1]), 10, 64)
		added := move.Add(first, last)
		if err1 != nil || err2 != nil || !added {
			return errors.New("want ranges of slots")
		}
	}
	a.begin(&move)
	return nil
}

// refuse returns a visitor that passes the keys of these slots to v as refused ones.
func (a *arrivingSlots) refuse(v Visitor) Visitor {
	return Visitor{Library: v.Library, Dropped: v.Dropped, Key: func(k *keycopy.Key) error {
		switch {
		case a[slot.Of([]byte(k.Name))] == "":
			return v.Key(k)
		case k.More:
			return nil
		}
		return v.Key(&keycopy.Key{Database: k.Database, Name: k.Name, ExpiresAt: k.ExpiresAt, Refused: errArriving})
	}}
}
