package memstore

import "github.com/quorddb/quord/internal/storage/kv"

// checkpointEvery is the number of Writes with derived parts after which all withheld changes enter the queue.
const checkpointEvery = 200

// forDisk returns what the disk gets for w: the withheld changes that must precede it, and w without its derived parts.
func (s *Store) forDisk(w *kv.Write) *kv.Write {
	written := w
	if len(w.Derived) > 0 {
		written = new(kv.Write)
		w.Underived(written)
	}
	needed := s.withheld.TakeNeeded(nil, written)
	for _, d := range w.Derived {
		note := s.withheld.Note(w, d)
		note.State = append(note.State, w.State[d.From:d.To]...)
		for _, op := range w.Log {
			if op.Group == d.Group && op.Truncate != nil {
				note.Log = append(note.Log, kv.LogOp{Group: op.Group, Truncate: op.Truncate})
			}
		}
	}
	needed = append(needed, written)
	if len(w.Derived) > 0 {
		if s.derived++; s.derived%checkpointEvery == 0 {
			needed = s.withheld.TakeAll(needed)
		}
	}
	return join(needed)
}

// join returns one Write with the changes of several.
func join(writes []*kv.Write) *kv.Write {
	if len(writes) == 1 {
		return writes[0]
	}
	all := new(kv.Write)
	for _, w := range writes {
		all.Log, all.State = append(all.Log, w.Log...), append(all.State, w.State...)
	}
	return all
}

// Checkpoint moves all Writes to the disk, with their derived parts.
func (s *Store) Checkpoint() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checkpoint()
}

func (s *Store) checkpoint() {
	s.sync(s.version())
	s.disk.apply(join(s.withheld.TakeAll(nil)))
}
