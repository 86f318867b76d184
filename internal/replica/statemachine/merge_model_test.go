package statemachine

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/hint"
	"pgregory.net/rapid"
)

// modelKey is a key in a model of the rules for merging. A string is its field "". changed and replaced hold the times of the fields, and
// that of the whole key under "".
type modelKey struct {
	fields            map[string]int
	expiry            int64
	changed, replaced map[string]int64
	ttl               int64
}

// modelWrite is a write to a key with one type: c0 is a counter, c1 a hash, and c2 a set.
type modelWrite struct {
	op, key, field string
	n              int
	at             int64
}

func drawModelWrite(t *rapid.T, at int64) modelWrite {
	ops := [][]string{{"set", "incrby"}, {"hset", "hincrby", "hdel"}, {"sadd", "srem"}}
	k := rapid.IntRange(0, 2).Draw(t, "key")
	w := modelWrite{key: fmt.Sprint("c", k), n: rapid.IntRange(1, 9).Draw(t, "n"), at: at}
	w.op = rapid.SampledFrom(slices.Concat(ops[k], ops[k], []string{"del", "pexpire"})).Draw(t, "op")
	if k > 0 && w.op != "del" && w.op != "pexpire" {
		w.field = rapid.SampledFrom([]string{"f", "g"}).Draw(t, "field")
	}
	return w
}

// modelTTL is so long that no key expires.
const modelTTL = 1_000_000

func (w *modelWrite) String() string {
	last := map[string]int{"set": w.n, "incrby": w.n, "hset": w.n, "hincrby": w.n, "pexpire": modelTTL}[w.op]
	return strings.TrimSuffix(fmt.Sprint(w.op, " ", w.key, " ", w.field, " ", last), " 0")
}

func (k *modelKey) apply(w modelWrite) {
	if k.replaced[""] > w.at {
		return
	}
	switch w.op {
	case "pexpire":
		if k.ttl <= w.at && len(k.fields) > 0 {
			k.expiry, k.ttl = w.at+modelTTL, w.at
		}
		return
	case "incrby", "hincrby":
		if k.replaced[w.field] > w.at {
			return
		}
		k.fields[w.field] += w.n
	default:
		if k.changed[w.field] > w.at {
			return
		}
		k.replaced[w.field] = w.at
		switch w.op {
		case "del":
			clear(k.fields)
		case "hdel", "srem":
			delete(k.fields, w.field)
		default:
			k.fields[w.field] = w.n
		}
	}
	if len(k.fields) == 0 || w.op == "set" && k.ttl <= w.at {
		k.expiry = 0
	}
	k.changed[""], k.changed[w.field] = max(k.changed[""], w.at), max(k.changed[w.field], w.at)
}

// show is like carts.show.
func (k *modelKey) show(key string) string {
	var list []string
	for _, f := range slices.Sorted(maps.Keys(k.fields)) {
		value := strconv.Itoa(k.fields[f])
		list = append(list, map[string]string{"c0": value, "c1": f + "=" + value, "c2": f}[key])
	}
	if len(list) == 0 {
		return "none"
	}
	if k.expiry != 0 {
		list = append(list, fmt.Sprint("until ", k.expiry))
	}
	return strings.Join(list, " ")
}

// The leader and three streams write the same keys. Any part of a stream may be sent at any time, also again.
func mergesFollowTheModel(t *rapid.T) {
	c, model := newCarts(t), map[string]*modelKey{}
	for _, key := range []string{"c0", "c1", "c2"} {
		model[key] = &modelKey{fields: map[string]int{}, changed: map[string]int64{}, replaced: map[string]int64{}}
	}
	var taken [3][]modelWrite
	var merged [3]int
	now := int64(1)
	for range rapid.IntRange(1, 60).Draw(t, "steps") {
		now += rapid.Int64Range(0, 2).Draw(t, "pause")
		s := rapid.IntRange(0, 2).Draw(t, "stream")
		switch rapid.SampledFrom([]string{"lead", "hint", "hint", "merge", "flush"}).Draw(t, "step") {
		case "lead":
			w := drawModelWrite(t, now)
			c.lead(now, w.String())
			model[w.key].apply(w)
		case "hint":
			taken[s] = append(taken[s], drawModelWrite(t, now))
		case "merge":
			from := rapid.IntRange(0, merged[s]).Draw(t, "from")
			to := rapid.IntRange(from, len(taken[s])).Draw(t, "to")
			var hints []hint.Hint
			for i := from; i < to; i++ {
				hints = append(hints, hint.Hint{Number: uint64(2*i + 1), Command: line(taken[s][i].String()), Time: someTime + taken[s][i].at})
			}
			c.merge(now, stream(uint64(s)), hints)
			for ; merged[s] < to; merged[s]++ {
				model[taken[s][merged[s]].key].apply(taken[s][merged[s]])
			}
		case "flush":
			if s == 0 && now%4 == 0 {
				c.lead(now, "_clearall")
				for _, k := range model {
					k.apply(modelWrite{op: "del", at: now})
				}
			}
		}
		for key, k := range model {
			c.want(key, k.show(key))
		}
	}
	if list := c.rejections(); len(list) > 0 {
		t.Errorf("rejected: %v", list)
	}
}

func TestMergesFollowTheModel(t *testing.T) { rapid.Check(t, mergesFollowTheModel) }
