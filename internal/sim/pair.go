package sim

import (
	"fmt"
	"strings"

	"github.com/anishathalye/porcupine"
	"github.com/quorddb/quord/internal/redis/eval"
)

// A pair consists of two keys of one slot. Commands on both are atomic: no client may see half of one. A pair is named
// by its first key.

// partner returns the second key of a pair.
func partner(key string) string { return strings.TrimSuffix(key, "a") + "b" }

// transaction returns the internal command that a session sends for a transaction.
func (o *op) transaction(key string) []string {
	var t eval.Transaction
	add := func(words ...string) {
		c := eval.Command{Database: DatabaseOf(key)}
		for _, w := range words {
			c.Args = append(c.Args, []byte(w))
		}
		t.Commands = append(t.Commands, c)
	}
	switch o.verb {
	case trade:
		add("SET", key, o.arg, "GET")
		add("SET", partner(key), o.arg, "GET")
	case observe:
		add("_versions", key, partner(key))
		add("MGET", key, partner(key))
	case lists:
		add("LRANGE", key, "0", "-1")
		add("LRANGE", partner(key), "0", "-1")
	default:
		versions, _ := watched(o.seen)
		for i, k := range []string{key, partner(key)} {
			t.Watched = append(t.Watched, eval.WatchedKey{Key: []byte(k), Database: DatabaseOf(key), Version: versions[i], Mark: o.mark})
		}
		add("SET", key, o.arg)
		add("SET", partner(key), o.arg)
	}
	var args []string
	for _, a := range t.Encode(!o.verb.reads()) {
		args = append(args, string(a))
	}
	return args
}

// watched returns the versions of both keys in the reply to observe, and the reply to its MGET.
func watched(reply string) (versions [2]uint64, values string) {
	lines := strings.SplitN(reply, "\r\n", 5) // *2, *2, two versions, the rest
	if len(lines) < 5 {
		return versions, ""
	}
	for i := range versions {
		var signed int64 // RESP has no other integers
		if _, err := fmt.Sscanf(lines[2+i], ":%d", &signed); err != nil {
			return versions, ""
		}
		versions[i] = uint64(signed)
	}
	return versions, lines[4]
}

// look returns the command that reads a key, or a pair.
func (k keyKind) look() op {
	switch k {
	case paired:
		return op{verb: mget}
	case hashed:
		return op{verb: hmget}
	case members:
		return op{verb: smismember}
	case stream:
		return op{verb: xrange}
	case listed:
		return op{verb: lists}
	case sorted:
		return op{verb: zrange}
	case document:
		return op{verb: jsonGet}
	case filter:
		return op{verb: bfMExists}
	case cuckoo, countMin, topK:
		return op{verb: sketchVerbs[k][0]}
	}
	return op{verb: get}
}

// model returns the sequential model of a key, or of a pair.
func (k keyKind) model() porcupine.Model {
	switch k {
	case paired:
		return pairModel
	case hashed, members:
		return collectionModel
	case stream:
		return streamModel
	case listed:
		return listModel
	case sorted:
		return sortedSetModel
	case document, filter, guarded:
		return modelOfFormat3
	case cuckoo, countMin, topK:
		return sketchModel
	}
	return model
}

// pairState is the model's state of a pair.
type pairState [2]state

var pairModel = porcupine.Model{
	Init: func() any { return pairState{} },
	Step: func(before, input, _ any) (bool, any) { return steps(before.(pairState), input.([]*op), stepPair) },
}

func stepPair(b pairState, o *op) (bool, pairState) {
	there := 0
	for _, s := range b {
		if s.there {
			there++
		}
	}
	written := state{value: o.arg, there: true}
	switch o.verb {
	case mget:
		return o.reply == mgetReply(b), b
	case mset:
		return !o.known || o.reply == "+OK\r\n", pairState{written, written}
	case msetNX:
		if there > 0 {
			return !o.known || o.reply == ":0\r\n", b
		}
		return !o.known || o.reply == ":1\r\n", pairState{written, written}
	case mdel:
		return !o.known || o.reply == fmt.Sprintf(":%d\r\n", there), pairState{}
	case trade:
		return !o.known || o.reply == mgetReply(b), pairState{written, written}
	case observe:
		_, values := watched(o.reply)
		return values == mgetReply(b), b
	case exec:
		// Each write has a value of its own, so a key with its old value has not changed. But a key that is absent again may
		// have existed meanwhile, and a move ends a WATCH.
		_, values := watched(o.seen)
		const changed = "*-1\r\n"
		if values != mgetReply(b) || (there < 2 || o.moved) && o.reply == changed {
			return !o.known || o.reply == changed, b
		}
		return !o.known || o.reply == "*2\r\n+OK\r\n+OK\r\n", pairState{written, written}
	}
	ok, first := step(b[0], o)
	return ok, pairState{first, b[1]}
}

// mgetReply returns the reply to MGET in a given state.
func mgetReply(b pairState) string {
	reply := "*2\r\n"
	for _, s := range b {
		if s.there {
			reply += fmt.Sprintf("$%d\r\n%s\r\n", len(s.value), s.value)
		} else {
			reply += "_\r\n"
		}
	}
	return reply
}
