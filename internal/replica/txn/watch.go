package txn

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/watch"
)

// KeyIn returns the Key that names a key in a given slot.
func KeyIn(l *slot.Layout, database uint8, name []byte, at uint16) Key {
	k := Key{Database: database, Name: string(name)}
	switch at {
	case l.Slot(database, name):
	case l.NewSlot(database, name):
		k.New = true
	default:
		k.Stranded = at + 1
	}
	return k
}

// WantFinding returns the Want for a query about a watched key. It leaves out values of more than one byte.
func WantFinding(k Key, q watch.Query) Want {
	return Want{Kind: Watch, Key: k, Range: Range{Lower: string(q.Append(nil))}, Bytes: 1}
}

// Query returns the query in a result of WantFinding.
func (w *Want) Query() (q watch.Query, ok bool) { return watch.DecodeQuery([]byte(w.Range.Lower)) }

// Finding returns the answer to a result of WantFinding.
func (f *Found) Finding() (finding watch.Finding, ok bool) {
	if len(f.Elements) != 1 {
		return finding, false
	}
	return watch.DecodeFinding(f.Elements[0].Value)
}
