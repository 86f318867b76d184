package command

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// RandomSpread is the number of keys from which RANDOMKEY selects one. Keys behind a large gap in the keyspace would
// otherwise be selected much more often than others.
const RandomSpread = 64

// RandomKey returns the internal command that requests a key of a tablet: the one that follows the first live key from
// the cursor on by skip places. After the last key of the tablet comes the first one.
func RandomKey(cursor uint64, skip int) [][]byte {
	return [][]byte{[]byte("_random"), strconv.AppendUint(nil, cursor, 10), strconv.AppendInt(nil, int64(skip), 10)}
}

// evalRandom returns null if the tablet has no live key. Without format.WholeResults it also does if there is none among the ScanBound
// next keys.
func evalRandom(v eval.View, args [][]byte, out []byte) []byte {
	cursor, ok := eval.ParseUint(args[1])
	skip, ok2 := eval.ParseUint(args[2])
	if !ok || !ok2 || skip >= RandomSpread {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	key, found := randomKey(v, cursor, int(skip))
	if !found {
		return resp.AppendNull(out)
	}
	return resp.AppendBulk(out, key)
}

// randomKey returns the key for RandomKey. It reads no long record of the keys that it skips, so these may have expired.
func randomKey(v eval.View, cursor uint64, skip int) (key []byte, found bool) {
	var keys [][]byte
	var names eval.Copies
	seen, work, now := 0, 0, v.Now()
	persists, allLive := v.Format().Has(format.WholeResults), true
	look := func(from, to uint64) {
		slot, hash := ParseCursor(from)
		eachKey(v, &eval.ScanOptions{}, slot, hash, func(s uint16, h uint64, key []byte, r *eval.LazyRecord) bool {
			enough := seen >= eval.ScanBound || work >= eval.ScanWork
			if Cursor(s, h) >= to && to != 0 || enough && (len(keys) > 0 || !persists) {
				return false
			}
			if enough {
				v.Spend(0) // a read goes on in a slower class
			}
			unread := r.Record == nil && len(keys) < skip
			if unread || !r.Get().Expired(now) {
				keys, allLive = append(keys, names.Add(key)), allLive && !unread
			}
			seen++
			work += r.Bytes / 4
			return len(keys) <= skip
		})
	}
	look(cursor, 0)
	if len(keys) <= skip && cursor > 0 {
		look(0, cursor)
	}
	switch {
	case len(keys) == 0:
		return nil, false
	case len(keys) <= skip && !allLive: // each repetition skips less than half as many keys
		return randomKey(v, cursor, skip%len(keys))
	}
	return keys[skip%len(keys)], true
}
