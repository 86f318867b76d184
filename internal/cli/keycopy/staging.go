package keycopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/parts"
)

// Programs may use a key while it is copied, and a copy may fail at any time. So a Writer builds a key that takes several transactions under
// its parts.StagingName. It renames the value once the server has confirmed all of it.

// staging is such a key.
type staging struct {
	key, name string
	// lasts is set once the value has an element that outlasts the copy. Until then, expired fields may leave a hash absent between two parts.
	lasts bool
	// expires is set if the value or one of its fields may expire during the copy.
	expires bool
	// failed is set if the key has to stay as it is. vanished is set if the value has expired or was evicted before its last part.
	failed, vanished bool
}

// longestCopy allows for the rest of the copy of a key, and for a target whose clock is ahead.
const longestCopy = 10 * time.Minute

var errEvicted = errors.New("the target has evicted or deleted its first parts")

// staged returns a key or a part with the name under which it is written. several tells that k alone takes several transactions.
func (w *Writer) staged(k *Key, several bool) *Key {
	if !k.More && (several || k.Partial) && (w.InPlace == nil || !w.InPlace(k.Name)) {
		w.open = &staging{key: k.Name, name: parts.StagingName(k.Name)}
		w.written = append(w.written, w.open.name)
	}
	if w.open == nil || w.open.key != k.Name {
		return k
	}
	w.open.expires = w.open.expires || w.isSoon(k.ExpiresAt) || slices.ContainsFunc(slices.Collect(maps.Values(k.FieldExpiresAt)), w.isSoon)
	renamed := *k
	renamed.Name, renamed.staging = w.open.name, w.open
	return &renamed
}

// isSoon reports whether an expiry may pass during the copy of a key. 0 means none.
func (w *Writer) isSoon(at int64) bool {
	return at != 0 && (w.Now == nil || at < w.Now().Add(longestCopy).UnixMilli())
}

// checkStaged adds a question before a further part, within its transaction if it has one. Without it, a value that the server has evicted
// would begin again with this part.
func (w *Writer) checkStaged(k *Key) {
	s := k.staging
	if s == nil {
		return
	}
	if k.More && s.lasts {
		w.send(k, "EXISTS", k.Name)
	}
	s.lasts = s.lasts || len(k.FieldExpiresAt) == 0
	for i := 0; i < len(k.Elements) && !s.lasts; i += 2 {
		s.lasts = !w.isSoon(k.FieldExpiresAt[k.Elements[i]])
	}
}

// addFurtherEntry adds an XADD that must not begin an evicted stream again.
func (w *Writer) addFurtherEntry(k *Key, xadd []any) {
	if !w.NoPXAT {
		w.send(k, slices.Insert(xadd, 2, any("NOMKSTREAM"))...)
		return
	}
	for _, command := range [][]any{{"MULTI"}, {"EXISTS", k.Name}, xadd, {"EXEC"}} {
		w.send(k, command...)
	}
}

// noteVanished reads the answers to checkStaged.
func (w *Writer) noteVanished(replies []any) {
	var queued *staging // its question is the first command of the current transaction
	for i, reply := range replies {
		switch s := w.owners[i].staging; w.commands[i][0] {
		case "EXISTS":
			if n, answered := reply.(int64); !answered {
				queued = s
			} else if n == 0 {
				s.vanished = true
			}
		case "EXEC":
			if all, _ := reply.([]any); queued != nil && len(all) > 0 && all[0] == int64(0) {
				queued.vanished = true
			}
			queued = nil
		}
	}
}

// End tells that the latest key has got all its parts. The next Flush then replaces the key. Without End, the parts of a key whose first one
// was Partial are deleted when another key begins.
func (w *Writer) End() {
	if w.open != nil {
		w.ended = append(w.ended, w.open)
	}
	w.open, w.last, w.skip = nil, "", false
}

// Discard is like End for a key that lacks parts, and so has to stay as it is.
func (w *Writer) Discard() {
	if w.open != nil {
		w.open.failed = true
	}
	w.End()
}

// giveUp follows an error, after which any value may lack parts. The next Flush tries once to delete them.
func (w *Writer) giveUp() {
	w.ended = slices.DeleteFunc(w.ended, func(s *staging) bool { return s.failed })
	for _, s := range w.ended {
		s.failed = true
	}
	if w.open != nil {
		w.open.failed = true
	}
}

// awaits reports whether a key must wait for the next Flush, because that renames a value with one of its two names. The source may have
// a staging name among its keys.
func (w *Writer) awaits(key string) bool {
	if len(w.ended) == 0 {
		return false
	}
	names := []string{key, parts.StagingName(key)}
	return slices.ContainsFunc(w.ended, func(s *staging) bool { return slices.Contains(names, s.key) || slices.Contains(names, s.name) })
}

// replace renames the values that have ended, and deletes those that are not whole.
func (w *Writer) replace(ctx context.Context) error {
	if len(w.ended) == 0 {
		return nil
	}
	var commands [][]any
	var of, evicted []*staging
	var names []string
	for _, s := range w.ended {
		switch {
		case s.failed:
			commands = append(commands, []any{"DEL", s.name})
		case w.KeepsEarlier && !s.expires && s.vanished:
			s.failed = true
			commands, evicted = append(commands, []any{"DEL", s.name}), append(evicted, s)
		case w.KeepsEarlier && !s.expires:
			commands = append(commands, []any{"RENAME", s.name, s.key})
		case s.vanished:
			commands = append(commands, []any{"DEL", s.name}, []any{"DEL", s.key})
		default: // if the value has expired, RENAME fails, and the earlier value must not stay
			commands = append(commands, []any{"MULTI"}, []any{"DEL", s.key}, []any{"RENAME", s.name, s.key}, []any{"EXEC"})
		}
		of, names = append(of, slices.Repeat([]*staging{s}, len(commands)-len(of))...), append(names, s.name)
	}
	replies, err := w.Ask(ctx, w.database, commands)
	for i := 0; i < len(replies) && err == nil; i++ {
		switch s, refusal := of[i], problem(replies[i]); {
		case refusal == nil || s.failed:
		case isGone(refusal):
			if w.KeepsEarlier && !s.expires {
				evicted = append(evicted, s)
			}
		case isRefusal(refusal):
			s.failed = true
			if err = w.remove(ctx, s.name); err == nil {
				err = w.refuse(ctx, s.key, refusal, true)
			}
		default:
			err = fmt.Errorf("store key %q: %w", s.key, refusal)
		}
	}
	for i := 0; i < len(evicted) && err == nil; i++ {
		err = w.refuse(ctx, evicted[i].key, errEvicted, true)
	}
	if err != nil || w.Gone == nil {
		return err
	}
	return w.Gone(ctx, w.database, names)
}
