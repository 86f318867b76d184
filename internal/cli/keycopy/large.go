package keycopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// large is the state of the comparison of a key that has several parts.
type large struct {
	key Key // without elements
	// there is true while To has the key, and everything before this part is equal there or has been written.
	there   bool
	found   bool // To had the key at first
	existed bool // the same, perhaps with another type
	changed bool
	next    int // the index of the next element of a list
	// fieldsExpire is true if fields of a hash have an expiry. Its length may then include expired ones.
	fieldsExpire bool
}

// part compares the next part of a key and writes what differs.
func (d *Differ) part(ctx context.Context, k *Key) (err error) {
	if !k.More {
		if err := d.begin(ctx, k); err != nil {
			return err
		}
	}
	l := d.large
	if l.there {
		switch k.Type.family() {
		case String, Bitmap:
			if l.there, err = d.mergeBitmap(ctx, k); l.there && err == nil {
				return ErrSkip
			}
		case Stream:
			if l.there, err = d.mergeStream(ctx, k); l.there && err == nil {
				return ErrSkip
			}
		case Filter:
			if l.there, err = d.mergeFilter(ctx, k); l.there && err == nil {
				return ErrSkip
			}
		case List:
			if k.More {
				k, err = d.differentRange(ctx, k)
			} else {
				k, err = d.firstRange(ctx, k)
			}
		default:
			if !k.More {
				if equal, err := d.mergeElements(ctx, k); equal || err != nil {
					return cmp.Or(err, ErrSkip)
				}
			}
			k, err = d.differentElements(ctx, k)
		}
		if err != nil || k == nil {
			return err
		}
	}
	l.changed = true
	return d.Writer.Write(ctx, k)
}

// begin asks To for the type and the expiry of a key. It corrects the expiry at once, so that To keeps the equal elements.
func (d *Differ) begin(ctx context.Context, k *Key) error {
	d.Writer.Discard()                          // a comparison that has failed may have left parts
	if err := d.Writer.Flush(ctx); err != nil { // the earlier commands may be for the same key
		return err
	}
	d.large = &large{key: *k}
	d.large.key.Elements, d.large.key.Build, d.large.key.FieldExpiresAt = nil, nil, nil
	replies, err := d.To.ask(ctx, [][]any{{"TYPE", k.Name}, {"PEXPIRETIME", k.Name}})
	if err != nil {
		return err
	}
	if err := cmp.Or(problem(replies[0]), problem(replies[1])); err != nil && !isRefusal(err) {
		return fmt.Errorf("key %q: answer to TYPE and PEXPIRETIME: %w", k.Name, err)
	}
	expiry, ok := replies[1].(int64)
	d.large.existed = ok && replies[0] != "none"
	d.large.found = ok && replies[0] == string(k.Type.onServer())
	if d.large.there = d.large.found; !d.large.there || d.sameExpiry(max(expiry, 0), k.ExpiresAt) {
		return nil
	}
	d.large.changed = true
	expire := []any{"PERSIST", k.Name}
	if k.ExpiresAt > 0 {
		expire = []any{"PEXPIREAT", k.Name, k.ExpiresAt}
	}
	if err := d.Writer.do(ctx, k, expire...); err != nil {
		return err
	}
	return d.Writer.Flush(ctx)
}

// finish removes the elements that only To has, after the last part of a large key.
func (d *Differ) finish(ctx context.Context) error {
	l := d.large
	if d.large = nil; l == nil {
		return nil
	}
	defer d.Writer.End()
	if l.there && !l.key.Type.hasBuild() && l.key.Type != String {
		if err := d.Writer.Flush(ctx); err != nil {
			return err
		}
		if err := d.removeOthers(ctx, l); err != nil {
			return err
		}
	}
	if !l.changed {
		d.Same()
	} else {
		d.noteDifferent(l.key.Name, l.existed)
	}
	if !l.found {
		return nil // the Writer has told Copied
	}
	if l.changed && d.merged != nil {
		d.merged(&l.key)
	}
	return d.Copied.Adopt(ctx, l.key.Database, []string{l.key.Name})
}

// removeOthers removes the elements that only To has. To has all others, so there are none if both keys have the same length.
func (d *Differ) removeOthers(ctx context.Context, l *large) error {
	k := &l.key
	to, err := d.To.length(ctx, k)
	if err != nil {
		return err
	}
	if k.Type == List {
		if to > int64(l.next) {
			l.changed = true
			return d.Writer.do(ctx, k, "LTRIM", k.Name, 0, l.next-1)
		}
		return nil
	}
	from, err := d.From.length(ctx, k)
	if err != nil || from == to && !l.fieldsExpire {
		return err
	}
	return d.To.readAll(ctx, []string{k.Name}, func(part *Key) error {
		if part.Type != k.Type {
			return nil
		}
		removed, err := d.removeAbsent(ctx, part)
		l.changed = l.changed || removed > 0
		return err
	})
}

// removeAbsent removes those elements of a part of To that From lacks, and returns their number.
func (d *Differ) removeAbsent(ctx context.Context, part *Key) (int, error) {
	values, err := d.From.lookUp(ctx, part)
	if err != nil {
		return 0, err
	}
	var absent []string
	for i, v := range values {
		if v == nil {
			absent = append(absent, part.element(i)[0])
		}
	}
	return len(absent), d.removeElements(ctx, part, absent)
}

// removeElements removes elements of a set, hash or sorted set by their names.
func (d *Differ) removeElements(ctx context.Context, k *Key, names []string) error {
	for some := range pieces(names, 1) {
		remove := []any{map[Type]string{Set: "SREM", Hash: "HDEL", SortedSet: "ZREM"}[k.Type], k.Name}
		for _, name := range some {
			remove = append(remove, name)
		}
		if err := d.Writer.do(ctx, k, remove...); err != nil {
			return err
		}
	}
	return nil
}

// length returns the number of elements of a collection. It is 0 if the key has another type by now.
func (r *Reader) length(ctx context.Context, k *Key) (int64, error) {
	command := map[Type]string{List: "LLEN", Set: "SCARD", Hash: "HLEN", SortedSet: "ZCARD"}[k.Type]
	replies, err := r.Ask(ctx, [][]any{{command, k.Name}})
	if err != nil {
		return 0, err
	}
	if err := problem(replies[0]); err != nil && !isWrongType(err) {
		return 0, fmt.Errorf("key %q: answer to %s: %w", k.Name, command, err)
	}
	n, _ := replies[0].(int64)
	return n, nil
}

// differentRange returns nil if To has the same elements at this place of a list, and the rest of k if the list of To ends there. If an
// element differs, it replaces the list, and returns ErrSkip.
func (d *Differ) differentRange(ctx context.Context, k *Key) (*Key, error) {
	l, rest := d.large, *k
	for len(rest.Elements) > 0 {
		elements, err := d.To.readRange(ctx, k.Name, l.next, len(rest.Elements))
		if err != nil {
			return nil, err
		}
		n := len(elements)
		if n == 0 || n > len(rest.Elements) || !slices.Equal(elements, rest.Elements[:n]) {
			l.there = false
			if l.next == 0 {
				return k, nil // the first part replaces the key
			}
			if length, err := d.To.length(ctx, k); err != nil || length == int64(l.next) {
				return &rest, err
			}
			return nil, cmp.Or(d.rewrite(ctx, k.Name), ErrSkip)
		}
		l.next += n
		rest.Elements, rest.More = rest.Elements[n:], true
	}
	return nil, nil
}

// rewrite reads a key from its beginning again, and writes it as a whole.
func (d *Differ) rewrite(ctx context.Context, name string) error {
	d.large.changed = true
	return d.From.readAll(ctx, []string{name}, func(k *Key) error { return d.Writer.Write(ctx, k) })
}

// differentElements returns the elements that To lacks, or has with another value or expiry. It returns nil if there are none.
func (d *Differ) differentElements(ctx context.Context, k *Key) (*Key, error) {
	values, err := d.To.lookUp(ctx, k)
	if err != nil {
		return nil, err
	}
	other := &Key{Name: k.Name, Elements: k.Elements}
	if k.Type == Hash {
		if err := d.To.readFieldExpiries(ctx, []*Key{other}); err != nil {
			return nil, err
		}
		d.large.fieldsExpire = d.large.fieldsExpire || len(k.FieldExpiresAt) > 0
	}
	out := *k
	out.Elements, out.FieldExpiresAt, out.More = nil, map[string]int64{}, true
	for i, v := range values {
		e := k.element(i)
		expiry := k.FieldExpiresAt[e[0]]
		if k.sameValue(e, v) && expiry == other.FieldExpiresAt[e[0]] || d.isDue != nil && d.isDue(expiry) {
			continue
		}
		if out.Elements = append(out.Elements, e...); expiry > 0 {
			out.FieldExpiresAt[e[0]] = expiry
		}
	}
	if len(out.Elements) == 0 {
		return nil, nil
	}
	return &out, nil
}

// element returns a member of a set, or a field or member with its value or score.
func (k *Key) element(i int) []string {
	if k.Type == Set {
		return k.Elements[i : i+1]
	}
	return k.Elements[2*i : 2*i+2]
}

// sameValue reports whether a value that lookUp has returned is that of an element.
func (k *Key) sameValue(element []string, value any) bool {
	text, ok := value.(string)
	switch k.Type {
	case Hash:
		return ok && text == element[1]
	case SortedSet:
		return ok && number(text) == number(element[1])
	}
	return value != nil
}

// lookUp returns the value of each element of a set, hash or sorted set on this server. It is nil if the server lacks the element.
func (r *Reader) lookUp(ctx context.Context, k *Key) ([]any, error) {
	if k.Type == Hash {
		return r.lookUpFields(ctx, k.Name, k.Elements)
	}
	n, command := len(k.Elements), "SISMEMBER" // Redis before 6.2 has no command for several members
	if k.Type == SortedSet {
		n, command = n/2, "ZSCORE"
	}
	commands := make([][]any, n)
	for i := range commands {
		commands[i] = []any{command, k.Name, k.element(i)[0]}
	}
	replies, err := r.Ask(ctx, commands)
	if err == nil && k.Type == Set && isReadOnly(problem(replies)) { // a standby or a promoted node of 0.7.0 refuses that for a set of copied keys
		command = "SMISMEMBER"
		for i := range commands {
			commands[i][0] = command
		}
		replies, err = r.Ask(ctx, commands)
	}
	if err != nil {
		return nil, err
	}
	values := make([]any, n)
	for i, reply := range replies {
		if err, ok := reply.(error); ok {
			if isWrongType(err) { // by now
				continue
			}
			return nil, fmt.Errorf("key %q: answer to %s: %w", k.Name, command, err)
		}
		if list, ok := reply.([]any); ok && len(list) == 1 {
			reply = list[0]
		}
		if reply != int64(0) {
			values[i] = reply
		}
	}
	return values, nil
}

func isReadOnly(err error) bool { return codeOf(err) == "READONLY" }

// lookUpFields returns the values of the fields of a hash. pairs has the fields, each with the value that it is expected to have.
func (r *Reader) lookUpFields(ctx context.Context, name string, pairs []string) (values []any, err error) {
	for piece := range pieces(pairs, 2) {
		n := len(piece) / 2
		command := []any{"HMGET", name}
		for i := range n {
			command = append(command, piece[2*i])
		}
		replies, err := r.Ask(ctx, [][]any{command})
		if err != nil {
			return nil, err
		}
		some, _ := replies[0].([]any)
		switch err := problem(replies[0]); {
		case err == nil:
		case isWrongType(err): // by now
			some = make([]any, n)
		case isRefusal(err) && n > 1: // the values are larger than expected
			for fewer := range slices.Chunk(piece, 2*tenth(n)) {
				found, err := r.lookUpFields(ctx, name, fewer)
				if err != nil {
					return nil, err
				}
				some = append(some, found...)
			}
		default:
			return nil, fmt.Errorf("key %q: answer to HMGET: %w", name, err)
		}
		values = append(values, some...)
	}
	return values, nil
}

func isWrongType(err error) bool { return codeOf(err) == "WRONGTYPE" }
