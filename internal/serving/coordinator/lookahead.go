package coordinator

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/txn"
)

// A script often walks through a list of names, from SCAN, SMEMBERS or its arguments, and reads a key for each. If it cannot go on without
// the key, as in `sum = sum + redis.call('GET', 'price:' .. id)`, each pass would fetch only one. So the coordinator looks for the name
// in the missing key, and fetches the keys of the following names too. That changes no reply.

const (
	// aheadFrom is the first pass that looks ahead. Most scripts need fewer.
	aheadFrom = 4
	// aheadShare is the part of fetched.maxBytes for the data that is fetched ahead and not used yet.
	aheadShare = 16
	// A pass looks firstAhead names ahead, and aheadFactor more for each name that the script has passed.
	firstAhead, aheadFactor = 64, 8
	// maxHeard bounds the bytes of the replies in which names are sought.
	maxHeard = 8 << 20
	// maxCandidates bounds the names that are examined for one key. For each, lookBack names before it may confirm the pattern.
	maxCandidates, lookBack = 256, 32
)

// heard holds the aggregate replies that the current script has got, oldest first.
type heard struct {
	on      bool
	replies [][]byte
	bytes   int
}

// hear is statemachine.DraftConfig.Hear.
func (h *heard) hear(reply []byte) {
	if !h.on || len(reply) == 0 || len(reply) > maxHeard || !strings.Contains("*~%", string(reply[:1])) {
		return
	}
	h.replies, h.bytes = append(h.replies, bytes.Clone(reply)), h.bytes+len(reply)
	for h.bytes > maxHeard {
		h.bytes -= len(h.replies[0])
		h.replies[0], h.replies = nil, h.replies[1:]
	}
}

// namesIn returns the strings of a reply.
func namesIn(reply []byte) (names [][]byte) {
	for len(reply) > 0 {
		t, err := resp.Next(reply)
		if err != nil {
			break
		}
		if t.Kind == '$' {
			names = append(names, t.Text)
		}
		reply = reply[t.Size:]
	}
	return names
}

// walk is the way of a script through a list of names.
type walk struct {
	database       uint8
	prefix, suffix string // of the key for a name
	names          [][]byte
	at             int // the name of the missing key
}

func (w *walk) key(i int) txn.Key {
	return txn.Key{Database: w.database, Name: w.prefix + string(w.names[i]) + w.suffix}
}

// findWalk returns the walk that has led a command to a key, or nil. It takes the longest name that fits, because "user:12" also contains
// the name "2". A name within the key may be chance, so the key of an earlier name must have been used too.
func (f *fetched) findWalk(k txn.Key, args [][]byte) (found *walk) {
	candidates, longest, key := 0, 0, []byte(k.Name)
	search := func(names [][]byte) {
		for at := 1; at < len(names) && candidates < maxCandidates; at++ {
			name := names[at]
			if len(name) <= longest || !bytes.Contains(key, name) {
				continue
			}
			candidates++
			for _, i := range [...]int{bytes.Index(key, name), bytes.LastIndex(key, name)} {
				if w := (&walk{k.Database, k.Name[:i], k.Name[i+len(name):], names, at}); f.passed(w) > 0 {
					found, longest = w, len(name)
				}
			}
		}
	}
	for _, reply := range slices.Backward(f.heard.replies) {
		search(namesIn(reply))
	}
	search(args)
	return found
}

// passed returns the length of the longest value among the used keys shortly before the missing one, plus 1. It returns 0 if there are none.
func (f *fetched) passed(w *walk) (size int) {
	for i := max(w.at-lookBack, 0); i < w.at; i++ {
		d := f.keys[w.key(i)]
		if d == nil || !d.used || bytes.Equal(w.names[i], w.names[w.at]) {
			continue
		}
		if size = max(size, 1); d.record != nil {
			size = max(size, len(d.record.Value)+1)
		}
	}
	return size
}

// lookAhead wants the data that a command will probably miss next. g is its first guess in this pass.
func (f *fetched) lookAhead(g *guess, args [][]byte) {
	missed := cmp.Or(g.key, g.owner)
	if missed == nil || !f.sparing { // the values would have no bound
		return
	}
	w := f.findWalk(missed.key, args)
	if w == nil {
		return
	}
	longest := 0 // of the values that are wanted
	if missed.short {
		longest = 2 * max(f.passed(w), shortValue)
	}
	for i := w.at + 1; i < min(w.at+firstAhead+aheadFactor*w.at, len(w.names)); i++ {
		k := w.key(i)
		if !f.wantAhead(k, longest, g.owner != nil) {
			return
		}
		if k.New = f.slots.Layout().HasTwoPlaces(k.Database, []byte(k.Name)); k.New && !f.wantAhead(k, longest, g.owner != nil) {
			return
		}
	}
}

// wantAhead wants the next part of a key: its record, then a value of up to longest bytes, or the elements of a small collection.
// It returns false if there is no room.
func (f *fetched) wantAhead(k txn.Key, longest int, elements bool) bool {
	fits := func(bytes int) bool { return f.ahead+bytes <= f.maxBytes/aheadShare }
	cost := f.keyBytes + len(k.Name) + shortValue
	if !fits(cost) {
		return false
	}
	d := f.key(k)
	switch {
	case !f.available(d):
		return true
	case !d.known && !d.used: // a command has wanted a used one
		f.want(d.part, txn.Want{Kind: txn.Record, Key: k, Bytes: shortValue})
	case d.short && d.longerThan < longest:
		if cost = longest; !fits(cost) {
			return false
		}
		d.longerThan = longest
		f.want(d.part, txn.Want{Kind: txn.Record, Key: k, Bytes: uint32(longest)})
	case elements && d.pages != nil && !d.askedWhole && collection.ElementBytes(d.record) <= smallCollection:
		if cost = 2 * int(collection.ElementBytes(d.record)); !fits(cost) {
			return false
		}
		f.wantWhole(d)
	default:
		return true
	}
	d.ahead, f.ahead = d.ahead+cost, f.ahead+cost
	return true
}
