package keycopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// These constants bound one request of a Reader.
const (
	scanCount = 1000
	// batchBytes is the estimated size of the values in one pipeline.
	batchBytes = 4 << 20
	// partElements is the maximum number of elements of a collection that are read at once. Of a collection of more than batchBytes,
	// firstElements are read first, and then as many as fit into batchBytes if the next elements have about the same size.
	partElements  = 1000
	firstElements = 100
	// unknownBytes is the size of a value if the server has no MEMORY USAGE.
	unknownBytes = 64 << 10
)

// Reader reads all keys of one database.
type Reader struct {
	Ask      Ask
	Database int
	// Names, if not nil, calls yield for the names of the keys to read. By default, SCAN lists all keys.
	Names func(ctx context.Context, yield func(names []string) error) error
	// Now returns the Unix time in milliseconds. Servers before Redis 7 need it for expiries, and large streams for the times of their deliveries.
	Now func() int64
	// Properties, if not nil, learns of the properties that the keys lose.
	Properties *Properties
	// Target, if not nil, asks the server that gets the keys. Its bound then decides which strings are read as a Bitmap.
	Target Ask
	// NoLongGet makes each string above 32 MiB a Bitmap. The reader sets it when the server refuses the GET of such a string.
	NoLongGet bool
	// Private tells that the server is one of package scratch, and so knows DumpState.
	Private bool

	noFieldExpiry bool // the server has no HPEXPIRETIME
	noExpireTime  bool // the server has no PEXPIRETIME
}

// ErrSkip is returned by the function that takes the keys of a Reader, to leave out the other parts of a key.
var ErrSkip = errors.New("skip the other parts of this key")

// Each calls yield for each key, in no particular order. A key that exists all the time is read at least once.
func (r *Reader) Each(ctx context.Context, yield func(*Key) error) error {
	read := func(names []string) error { return r.readAll(ctx, names, yield) }
	if r.Names != nil {
		return r.Names(ctx, read)
	}
	return Scan(ctx, r.Ask, "", read)
}

// Scan calls yield for the names of the keys that match a pattern, some at a time. The pattern "" matches all keys. options are
// further ones of SCAN.
func Scan(ctx context.Context, ask Ask, match string, yield func(names []string) error, options ...any) error {
	for cursor := "0"; ; {
		scan := append([]any{"SCAN", cursor, "COUNT", scanCount}, options...)
		if match != "" {
			scan = append(scan, "MATCH", match)
		}
		replies, err := ask(ctx, [][]any{scan})
		if err != nil {
			return err
		}
		page, err := list(replies[0])
		if err != nil || len(page) != 2 {
			return fmt.Errorf("answer to SCAN: %w", orUnexpected(err))
		}
		names, err := texts(page[1])
		if err != nil {
			return fmt.Errorf("answer to SCAN: %w", err)
		}
		if err := yield(names); err != nil {
			return err
		}
		if cursor, _ = page[0].(string); cursor == "0" {
			return nil
		}
	}
}

// found is a key that is about to be read.
type found struct {
	key    Key
	bytes  int64    // of the value, estimated
	count  int      // of the elements that are read next
	cursor string   // of the next part; "0": there is none
	next   int      // index of the next element of a list
	last   []string // the latest elements of a list
}

// maxAttempts bounds how often a key is read if it is replaced meanwhile.
const maxAttempts = 10

// readAll reads the keys with these names. Keys that no longer exist are left out.
func (r *Reader) readAll(ctx context.Context, names []string, yield func(*Key) error) error {
	for attempt := 0; len(names) > 0; attempt++ {
		if attempt == maxAttempts {
			return fmt.Errorf("key %q changes its type or all its elements again and again", names[0])
		}
		all, err := r.describe(ctx, names)
		if err != nil {
			return err
		}
		names = names[:0]
		if all, err = refused(all, yield); err != nil {
			return err
		}
		if err := r.findProtections(ctx, all); err != nil {
			return err
		}
		for len(all) > 0 {
			if f := &all[0]; f.key.Type.hasBuild() && f.bytes > batchBytes {
				changed, err := r.readBuild(ctx, f, yield)
				if err != nil {
					return err
				}
				if changed {
					names = append(names, f.key.Name)
				}
				all = all[1:]
				continue
			}
			n, size := 0, int64(0)
			for n < len(all) && (n == 0 || size+all[n].bytes <= batchBytes) {
				size += all[n].bytes
				n++
			}
			changed, err := r.readBatch(ctx, all[:n], yield)
			if err != nil {
				return err
			}
			names, all = append(names, changed...), all[n:]
		}
	}
	return nil
}

// refused calls yield for the keys that cannot be copied, and returns the others.
func refused(all []found, yield func(*Key) error) (others []found, err error) {
	for i := range all {
		if all[i].key.Refused == nil {
			others = append(others, all[i])
		} else if err := yield(&all[i].key); err != nil && !errors.Is(err, ErrSkip) {
			return nil, err
		}
	}
	return others, nil
}

// longName is the maximum length of a key in a cluster. A server may refuse longer names. Its errors about others are failures, after
// which a copy must not be deleted.
const longName = 64 << 10

// describe asks for the types, the expiries and the sizes of keys.
func (r *Reader) describe(ctx context.Context, names []string) (all []found, err error) {
	var commands [][]any
	for _, name := range names {
		commands = append(commands, []any{"TYPE", name}, []any{"PEXPIRETIME", name}, []any{"MEMORY", "USAGE", name})
	}
	replies, err := r.ask(ctx, commands)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		if err := problem(replies[3*i]); err != nil && isRefusal(err) && len(name) > longName {
			all = append(all, found{key: Key{Database: r.Database, Name: name, Refused: err}})
			continue
		}
		if err := cmp.Or(problem(replies[3*i]), problem(replies[3*i+1])); err != nil {
			return nil, fmt.Errorf("key %q: answer to TYPE and PEXPIRETIME: %w", name, err)
		}
		kind, ok := replies[3*i].(string)
		expiry, ok2 := replies[3*i+1].(int64)
		if !ok || !ok2 {
			return nil, fmt.Errorf("key %q: answers to TYPE and PEXPIRETIME: %v, %v", name, replies[3*i], replies[3*i+1])
		}
		if kind == "none" || expiry == -2 {
			continue
		}
		f := found{key: Key{Database: r.Database, Name: name, Type: Type(kind)}, cursor: "0", count: partElements}
		f.key.setExpiry(expiry)
		if f.key.Type.isOfModule() {
			f.key.Refused = f.key.Type.notCopied()
		}
		if f.bytes, ok = replies[3*i+2].(int64); !ok {
			if err := problem(replies[3*i+2]); err != nil && !isUnavailable(err) {
				return nil, fmt.Errorf("key %q: answer to MEMORY USAGE: %w", name, err)
			}
			f.bytes = unknownBytes
		}
		if f.bytes > batchBytes {
			f.count = firstElements
		}
		all = append(all, f)
	}
	return all, r.measureStrings(ctx, all)
}

// readBatch reads keys and calls yield for them. It returns the names of the keys that must be read again.
func (r *Reader) readBatch(ctx context.Context, batch []found, yield func(*Key) error) (changed []string, err error) {
	commands := make([][]any, len(batch))
	for i := range batch {
		commands[i] = batch[i].read()
	}
	replies, err := r.Ask(ctx, commands)
	if err != nil {
		return nil, err
	}
	var keys []*Key
	for i, reply := range replies {
		f := &batch[i]
		if reply, err = r.askFewer(ctx, f, reply); err != nil {
			return nil, err
		}
		if problem, ok := reply.(error); ok && (isWrongType(problem) || isTooLongForGet(problem)) {
			r.NoLongGet = r.NoLongGet || isTooLongForGet(problem) && f.bytes > usualValue
			changed = append(changed, f.key.Name)
			continue
		}
		if err := f.take(reply); err != nil {
			return nil, fmt.Errorf("key %q: answer to %v: %w", f.key.Name, commands[i][0], err)
		}
		keys = append(keys, &f.key)
	}
	if err := r.readElementExpiries(ctx, keys); err != nil {
		return nil, err
	}
	for i := range batch {
		again, err := r.finish(ctx, &batch[i], yield)
		if err != nil {
			return nil, err
		}
		if again {
			changed = append(changed, batch[i].key.Name)
		}
		batch[i] = found{} // otherwise the values of 1,000 keys would stay in memory
	}
	return changed, nil
}

// finish calls yield for a key, and reads and yields its other parts. changed is true if the key gets another type meanwhile, or
// if its last elements are all gone: it may have been replaced.
func (r *Reader) finish(ctx context.Context, f *found, yield func(*Key) error) (changed bool, err error) {
	if f.key.Type.hasBuild() && f.bytes > batchBytes {
		return r.readBuild(ctx, f, yield)
	}
	for {
		f.key.Partial = f.cursor != "0"
		if len(f.key.Elements) > 0 || f.key.Refused != nil { // otherwise it was deleted, or this part is empty
			k := f.key // yield may keep it
			if err := yield(&k); errors.Is(err, ErrSkip) {
				return false, nil
			} else if err != nil {
				return false, err
			}
		}
		if f.cursor == "0" {
			return f.key.emptied, nil
		}
		f.key.More = f.key.More || len(f.key.Elements) > 0
		f.count = f.nextCount()
		replies, err := r.ask(ctx, [][]any{f.read(), {"PEXPIRETIME", f.key.Name}}) // reading a large key takes a while
		if err != nil {
			return false, err
		}
		f.key.setExpiry(replies[1])
		reply, err := r.askFewer(ctx, f, replies[0])
		if err != nil {
			return false, err
		}
		if err := problem(reply); err != nil && isWrongType(err) {
			return true, nil
		}
		if err := f.take(reply); err != nil {
			return false, fmt.Errorf("key %q: the next part: %w", f.key.Name, err)
		}
		if err := r.readElementExpiries(ctx, []*Key{&f.key}); err != nil {
			return false, err
		}
	}
}

// readBuild calls yield for the parts of a large value whose type hasBuild. changed is true if the key has another type by now.
func (r *Reader) readBuild(ctx context.Context, f *found, yield func(*Key) error) (changed bool, err error) {
	if f.key.Type == Bitmap {
		return r.readBitmap(ctx, f, yield)
	}
	if f.key.Type.family() == Filter {
		return r.readFilter(ctx, f, yield)
	}
	return r.readStream(ctx, f, yield)
}

// nextCount returns the number of elements that are read next, from the size of the last ones.
func (f *found) nextCount() int {
	size := 0
	for _, e := range f.key.Elements {
		size += len(e)
	}
	if size == 0 {
		return f.count
	}
	return min(max(batchBytes*len(f.key.Elements)/size, 1), partElements)
}

// read returns the command that reads the next part of a key.
func (f *found) read() []any {
	name, count := f.key.Name, f.count
	switch f.key.Type {
	case String:
		return []any{"GET", name}
	case List:
		return []any{"LRANGE", name, f.start(), f.next + count - 1}
	case Set:
		return []any{"SSCAN", name, f.cursor, "COUNT", count}
	case Hash:
		return []any{"HSCAN", name, f.cursor, "COUNT", count}
	case SortedSet:
		return []any{"ZSCAN", name, f.cursor, "COUNT", count}
	}
	return []any{"DUMP", name}
}

// take sets the elements from the reply to read.
func (f *found) take(reply any) error {
	f.key.Elements, f.key.FieldExpiresAt, f.cursor = nil, nil, "0"
	if f.key.Type.hasBuild() && f.tooLong(reply) {
		return nil
	}
	switch kind := f.key.Type; {
	case kind == String, kind.hasBuild(), kind.isOther():
		switch reply := reply.(type) {
		case string:
			f.key.Elements = []string{reply}
			f.key.refuseForeign()
		case nil: // deleted
		default:
			_, err := list(reply)
			return orUnexpected(err)
		}
		return nil
	case kind == List:
		elements, err := texts(reply)
		f.takeRange(elements)
		return err
	}
	page, err := list(reply)
	if err != nil || len(page) != 2 {
		return orUnexpected(err)
	}
	f.cursor, _ = page[0].(string)
	f.key.Elements, err = texts(page[1])
	return err
}

// readElementExpiries asks for the expiries of the elements that were read of some keys.
func (r *Reader) readElementExpiries(ctx context.Context, keys []*Key) error {
	of := map[Type][]*Key{}
	for _, k := range keys {
		if len(k.Elements) > 0 && (k.Type == Hash || k.Type == Set) {
			of[k.Type] = append(of[k.Type], k)
		}
	}
	if err := r.readFieldExpiries(ctx, of[Hash]); err != nil {
		return err
	}
	if err := r.findMemberExpiries(ctx, of[Set]); err != nil {
		return err
	}
	for _, k := range slices.Concat(of[Hash], of[Set]) {
		k.emptied = len(k.Elements) == 0
	}
	return nil
}

// readFieldExpiries asks for the expiries of the fields of hashes.
func (r *Reader) readFieldExpiries(ctx context.Context, hashes []*Key) error {
	if r.noFieldExpiry || len(hashes) == 0 {
		return nil
	}
	commands := make([][]any, len(hashes))
	for i, k := range hashes {
		commands[i] = []any{"HPEXPIRETIME", k.Name, "FIELDS", len(k.Elements) / 2}
		for f := 0; f < len(k.Elements); f += 2 {
			commands[i] = append(commands[i], k.Elements[f])
		}
	}
	replies, err := r.Ask(ctx, commands)
	if err != nil {
		return err
	}
	for i, reply := range replies {
		err := problem(reply)
		if isRefusal(err) { // proxies have their own words for an unknown command, so a simpler one has to tell
			again, err := r.Ask(ctx, [][]any{{"HPEXPIRETIME", hashes[i].Name, "FIELDS", 1, "f"}})
			if err != nil {
				return err
			}
			if r.noFieldExpiry = isRefusal(problem(again[0])); r.noFieldExpiry {
				return nil
			}
		}
		if err != nil && !isWrongType(err) { // the key may have another type by now
			return fmt.Errorf("key %q: answer to HPEXPIRETIME: %w", hashes[i].Name, err)
		}
		times, _ := reply.([]any)
		hashes[i].setFieldExpiries(times)
	}
	return nil
}

// setFieldExpiries sets the expiries of fields from the reply to HPEXPIRETIME. It leaves out the fields that are gone by now. They may
// have expired, and their copies would live for ever.
func (k *Key) setFieldExpiries(times []any) {
	var left []string
	for f, reply := range times[:min(len(times), len(k.Elements)/2)] {
		at, _ := reply.(int64)
		if at < noExpiry {
			continue
		}
		if left = append(left, k.element(f)...); at == noExpiry {
			continue
		}
		if k.FieldExpiresAt == nil {
			k.FieldExpiresAt = map[string]int64{}
		}
		k.FieldExpiresAt[k.Elements[2*f]] = max(at, 1)
	}
	k.Elements = left
}
