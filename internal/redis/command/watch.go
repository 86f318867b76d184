package command

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/watch"
)

// ErrWatchUnknown is the reply to EXEC for watch.Unknown. Programs take a null for a change by another client, and may drop their work.
const ErrWatchUnknown = "TRYAGAIN cannot tell whether a watched key has existed since WATCH, because many keys were deleted or moved; " +
	"nothing was applied, begin again with WATCH"

const errNoWatches = "ERR the watched key is not stored here"

// evalWatch implements _watch key [key ...]. It returns an encoded watch.Token for each key.
func evalWatch(v eval.View, args [][]byte, out []byte) []byte {
	data, ok := v.(watch.View)
	if !ok {
		return resp.AppendError(out, errNoWatches)
	}
	start := len(out)
	out = resp.AppendArray(out, len(args)-1)
	for _, key := range args[1:] {
		t, ok := watch.NewToken(data, key)
		if !ok {
			return resp.AppendError(out[:start], errNoWatches)
		}
		out = resp.AppendBulk(out, t.Append(make([]byte, 0, 64)))
	}
	return out
}

// judgeWatched returns the verdict on all watched keys of a transaction. It changes the selected database.
func judgeWatched(v eval.View, keys []eval.WatchedKey) (verdict watch.Verdict) {
	for i := 0; i < len(keys) && verdict != watch.Changed; i++ {
		v.Select(keys[i].Database)
		verdict = max(verdict, judgeKey(v, &keys[i]))
	}
	return verdict
}

func judgeKey(v eval.View, w *eval.WatchedKey) watch.Verdict {
	if w.Token == nil { // a WATCH before format.RememberedDeletions, for which every doubt is a change
		if v.Version(w.Key) != w.Version || w.Version >= eval.Unwatchable || v.Layout().MayHaveMoved(w.Mark, w.Database, w.Key) {
			return watch.Changed
		}
		return watch.Unchanged
	}
	t, valid := watch.DecodeToken(w.Token)
	data, ok := v.(watch.View)
	if !valid || !ok {
		return watch.Unknown
	}
	return t.Judge(data, w.Key)
}

// EachWatchQuery calls fn for each query that the evaluation of a command makes to a watch.View.
func EachWatchQuery(l *slot.Layout, c *eval.Command, fn func(database uint8, key []byte, q watch.Query)) {
	switch {
	case c.Spec.Name == "_watch":
		for _, key := range c.Args[1:] {
			for _, q := range watch.FirstQueries(l, c.Database, key) {
				fn(c.Database, key, q)
			}
		}
	case c.Spec.Flags&eval.Nested != 0 && Watches(c.Args):
		t, _ := c.Transaction()
		for _, w := range t.Watched {
			if token, valid := watch.DecodeToken(w.Token); valid {
				for _, q := range token.Queries(l, w.Database, w.Key) {
					fn(w.Database, w.Key, q)
				}
			}
		}
	}
}
