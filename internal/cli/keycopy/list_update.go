package keycopy

import (
	"context"
	"fmt"
	"slices"
)

// Programs use large lists as queues: elements are added and removed at the ends while the list is copied. So a Reader notices if the
// elements have moved between two parts, and a Differ updates the ends.

const (
	// overlap is the number of consecutive elements by which a place in a list is found again.
	overlap = 8
	// maxEnd bounds the bytes of an end of a list that are searched.
	maxEnd = 4 * batchBytes
)

// align finds the first elements that two lists have in common: a from i on, and b from j on.
func align(a, b []string) (i, j int, ok bool) {
	numbers := map[string]int{} // of the different elements
	places := map[[overlap]int]int{}
	var run [overlap]int
	slide := func(element string) {
		if numbers[element] == 0 {
			numbers[element] = len(numbers) + 1
		}
		copy(run[:], run[1:])
		run[overlap-1] = numbers[element]
	}
	for at, element := range a {
		slide(element)
		if _, known := places[run]; at >= overlap-1 && !known {
			places[run] = at - overlap + 1
		}
	}
	run = [overlap]int{}
	for at, element := range b {
		slide(element)
		if i, ok := places[run]; at >= overlap-1 && ok {
			return i, at - overlap + 1, true
		}
	}
	return 0, 0, false
}

// updateList updates both ends of a large list of To. It returns false if an end has nothing in common with that of From.
func (d *Differ) updateList(ctx context.Context, k *Key) (bool, error) {
	ok, err := d.updateEnd(ctx, k, true)
	if err == nil {
		err = d.Writer.Flush(ctx) // the ends of a short list overlap
	}
	if ok && err == nil {
		ok, err = d.updateEnd(ctx, k, false)
	}
	if err != nil {
		return false, err
	}
	return ok, d.Writer.Flush(ctx) // one end may be updated if the other one is not
}

func (d *Differ) updateEnd(ctx context.Context, k *Key, head bool) (bool, error) {
	for n := firstElements; ; n *= 10 {
		from, err := d.From.readEnd(ctx, k.Name, n, head)
		if err != nil {
			return false, err
		}
		to, err := d.To.readEnd(ctx, k.Name, n, head)
		if err != nil {
			return false, err
		}
		if added, removed, ok := align(from, to); ok {
			return true, d.replaceEnd(ctx, k, head, from[:added], removed)
		}
		size := 0
		for _, e := range from {
			size += len(e)
		}
		if min(len(from), len(to)) < n || 10*size > maxEnd {
			return false, nil
		}
	}
}

// readEnd returns up to n elements, beginning with the first or the last one.
func (r *Reader) readEnd(ctx context.Context, name string, n int, head bool) ([]string, error) {
	if head {
		return r.readRange(ctx, name, 0, n)
	}
	elements, err := r.readRange(ctx, name, -1, n)
	slices.Reverse(elements)
	return elements, err
}

// readRange returns up to n elements of a list: those from an index on or, if it is negative, those up to it. It returns fewer if the
// server refuses to send so many at once, and none if the key has another type by now.
func (r *Reader) readRange(ctx context.Context, name string, index, n int) ([]string, error) {
	first, last := index, index+n-1
	if index < 0 {
		first, last = index-n+1, index
	}
	replies, err := r.Ask(ctx, [][]any{{"LRANGE", name, first, last}})
	if err != nil {
		return nil, err
	}
	if err := problem(replies[0]); err != nil {
		if isRefusal(err) && n > 1 {
			return r.readRange(ctx, name, index, tenth(n))
		}
		if isRefusal(err) || isWrongType(err) {
			return nil, nil
		}
		return nil, fmt.Errorf("key %q: answer to LRANGE: %w", name, err)
	}
	return texts(replies[0])
}

// replaceEnd removes elements at an end of a list, and adds others, of which the outermost is the first.
func (d *Differ) replaceEnd(ctx context.Context, k *Key, head bool, added []string, removed int) error {
	trim, push := []any{"LTRIM", k.Name, removed, -1}, "LPUSH"
	if !head {
		trim, push = []any{"LTRIM", k.Name, 0, -1 - removed}, "RPUSH"
	}
	if removed > 0 {
		d.large.changed = true
		if err := d.Writer.do(ctx, k, trim...); err != nil {
			return err
		}
	}
	slices.Reverse(added)
	for some := range pieces(added, 1) {
		d.large.changed = true
		command := []any{push, k.Name}
		for _, e := range some {
			command = append(command, e)
		}
		if err := d.Writer.do(ctx, k, command...); err != nil {
			return err
		}
	}
	return nil
}

// firstRange compares the first part of a large list. It returns the elements that differ, or nil.
func (d *Differ) firstRange(ctx context.Context, k *Key) (*Key, error) {
	ok, err := d.updateList(ctx, k)
	if err != nil {
		return nil, err
	}
	if ok && d.quick {
		return nil, ErrSkip
	}
	if ok { // the list may have moved since k was read
		to, err := d.To.readEnd(ctx, k.Name, len(k.Elements), true)
		if err != nil {
			return nil, err
		}
		if i, j, ok := align(k.Elements, to); ok {
			rest := *k
			rest.Elements, rest.More = k.Elements[i:], j > 0
			k, d.large.next = &rest, j
		}
	}
	return d.differentRange(ctx, k)
}

// start returns the index from which the next part of a list is read. It includes some earlier elements, which may have moved.
func (f *found) start() int { return max(f.next-len(f.last)-f.count/10, 0) }

// takeRange sets the next elements of a list.
func (f *found) takeRange(elements []string) {
	start := f.start()
	f.cursor = "0"
	if len(elements) >= f.next+f.count-start { // there may be more
		f.cursor = "more"
	}
	next := min(f.next-start, len(elements)) // unless the elements have moved
	if n := len(f.last); n > 0 {
		best := -1
		for end := n; end <= len(elements); end++ {
			if (best < 0 || max(end-next, next-end) < max(best-next, next-best)) && slices.Equal(elements[end-n:end], f.last) {
				best = end
			}
		}
		if best >= 0 {
			next = best
		}
	}
	f.next = start + len(elements)
	f.last = slices.Clone(elements[max(len(elements)-overlap, 0):])
	f.key.Elements = elements[next:]
}
