package allkeys

import (
	"fmt"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// Keys executes KEYS, and returns each key once. It fails if the keys take more than bound bytes.
func Keys(c *fanout.Client, pattern []byte, bound int) (List, error) {
	var found matches
	for cursor := uint64(0); ; {
		_, rounds := command.ResumeScan(cursor, c.Slots().Layout())
		if err := found.search(c, pattern, bound); err != nil {
			return List{}, err
		}
		if cursor = rounds.Cursor(0, c.Slots().Layout()); cursor == 0 {
			return found.List, nil
		}
		found.makeDistinct()
	}
}

// matches are the keys that KEYS has found.
type matches struct {
	List
	seen map[string]bool // nil until a move may have shown a key twice
}

// search is one round through all tablets.
func (m *matches) search(c *fanout.Client, pattern []byte, bound int) error {
	for w := fanout.NewWalk(c.Tablets(), uint64(0)); w.Left() > 0; {
		if c.Gone() {
			return fanout.ErrGone
		}
		for _, p := range step(c, &w, Width, eval.ScanOptions{Count: eval.ScanBound, Match: pattern}) {
			next, some, err := keysOf(p)
			if err != nil {
				return err
			}
			m.add(some)
			if p.Cursor = next; next == 0 {
				w.Pass(p)
			}
		}
		if len(m.Bulks) > bound {
			return fanout.Refusal(fmt.Sprintf(
				"ERR KEYS would answer more than %d bytes (CONFIG SET %s); SCAN goes through any number of keys", bound, eval.MemoryLimit))
		}
	}
	return nil
}

func (m *matches) add(keys List) {
	if m.seen == nil {
		m.List.add(keys)
		return
	}
	for range keys.N {
		var key []byte
		key, keys.Bulks, _ = resp.BulkAt(keys.Bulks) // a tablet has built it
		if !m.seen[string(key)] {
			m.seen[string(key)] = true
			m.Bulks, m.N = resp.AppendBulk(m.Bulks, key), m.N+1
		}
	}
}

// makeDistinct removes the duplicates, and makes add refuse them.
func (m *matches) makeDistinct() {
	if m.seen != nil {
		return
	}
	all := m.List
	*m = matches{seen: make(map[string]bool, all.N)}
	m.add(all)
}
