package kv

import (
	"fmt"
	"maps"
	"slices"
)

// Derived is a part of a Write that follows from committed entries of a group's log: State[From:To], and the Truncate of
// that group, if the Write has one. The store may withhold it from the disk, even across syncs, because the caller can
// apply the entries again.
//
// The last change of the part sets the group's head: the key that tells which entries the state includes. No other group changes the keys of
// the parts, until a Write has changed that head. If two of them have the same first byte and may be resident, that holds for all keys between them.
//
// A crash loses the latest derived parts of a group, each as a whole, and nothing else that was durable. Before a change
// that is not derived touches the head or removes entries of the group, the store writes all parts that it has withheld.
// So the log on disk always continues the state on disk.
type Derived struct {
	Group    uint32
	From, To int
}

// CheckDerived returns an error that wraps ErrInvalid if the derived parts do not fit the changes of w.
func (w *Write) CheckDerived() error {
	end := 0
	for _, d := range w.Derived {
		if d.From < end || d.To <= d.From || d.To > len(w.State) || w.State[d.To-1].Kind != Set {
			return fmt.Errorf("%w: the changes [%d, %d) of %d are no derived part that ends with a head", ErrInvalid, d.From, d.To, len(w.State))
		}
		end = d.To
	}
	return nil
}

// Underived sets dst to w without its derived parts. It reuses the slices of dst.
func (w *Write) Underived(dst *Write) {
	dst.Log, dst.State, dst.Derived = append(dst.Log[:0], w.Log...), dst.State[:0], nil
	for i := range dst.Log {
		if op := &dst.Log[i]; op.Truncate != nil && slices.ContainsFunc(w.Derived, func(d Derived) bool { return d.Group == op.Group }) {
			op.Truncate = nil
		}
	}
	end := 0
	for _, d := range w.Derived {
		dst.State = append(dst.State, w.State[end:d.From]...)
		end = d.To
	}
	dst.State = append(dst.State, w.State[end:]...)
}

// Withheld holds a store's note, a T, for each group with derived parts that are not on disk. The zero value is empty.
type Withheld[T any] struct {
	groups map[uint32]*withheld[T]
	heads  map[string]uint32
	// sorted holds the heads in order. It is nil until a Write deletes a range, which most Writes do not.
	sorted []string
}

type withheld[T any] struct {
	head string
	note T
}

// Empty reports whether no group has a note.
func (h *Withheld[T]) Empty() bool { return len(h.groups) == 0 }

// Note returns the note of the group of d, which is a part of w. It adds one if there is none.
func (h *Withheld[T]) Note(w *Write, d Derived) *T {
	g := h.groups[d.Group]
	if g == nil {
		if h.groups == nil {
			h.groups, h.heads = map[uint32]*withheld[T]{}, map[string]uint32{}
		}
		g = &withheld[T]{head: string(w.State[d.To-1].Key)}
		h.groups[d.Group], h.heads[g.head] = g, d.Group
		if h.sorted != nil {
			at, _ := slices.BinarySearch(h.sorted, g.head)
			h.sorted = slices.Insert(h.sorted, at, g.head)
		}
	}
	return &g.note
}

// Of returns the note of a group, or nil.
func (h *Withheld[T]) Of(group uint32) *T {
	if g := h.groups[group]; g != nil {
		return &g.note
	}
	return nil
}

// TakeNeeded removes the notes of the groups whose parts must reach the disk before w, and appends them to dst. w has no
// derived parts.
func (h *Withheld[T]) TakeNeeded(dst []*T, w *Write) []*T {
	if h.Empty() {
		return dst
	}
	for i := range w.Log {
		if op := &w.Log[i]; op.Destroy || op.Reset != nil || op.Truncate != nil {
			dst = h.take(dst, op.Group)
		}
	}
	for i := range w.State {
		op := &w.State[i]
		if op.Kind != DeleteRange {
			if group, ok := h.heads[string(op.Key)]; ok {
				dst = h.take(dst, group)
			}
			continue
		}
		for _, head := range h.headsWithin(string(op.Key), string(op.Value)) {
			dst = h.take(dst, h.heads[head])
		}
	}
	return dst
}

// headsWithin returns the heads in [lower, upper) in a new slice.
func (h *Withheld[T]) headsWithin(lower, upper string) []string {
	if h.sorted == nil {
		h.sorted = slices.Sorted(maps.Keys(h.heads))
	}
	from, _ := slices.BinarySearch(h.sorted, lower)
	n, _ := slices.BinarySearch(h.sorted[from:], upper)
	return slices.Clone(h.sorted[from : from+n])
}

// TakeAll removes all notes and appends them to dst, in no particular order.
func (h *Withheld[T]) TakeAll(dst []*T) []*T {
	h.sorted = nil
	for group := range h.groups {
		dst = h.take(dst, group)
	}
	return dst
}

func (h *Withheld[T]) take(dst []*T, group uint32) []*T {
	g := h.groups[group]
	if g == nil {
		return dst
	}
	delete(h.groups, group)
	delete(h.heads, g.head)
	if at, found := slices.BinarySearch(h.sorted, g.head); found {
		h.sorted = slices.Delete(h.sorted, at, at+1)
	}
	return append(dst, &g.note)
}
