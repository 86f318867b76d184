package keycopy

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"
)

// Writer stores keys on a server. It collects commands and sends many of them in one pipeline.
type Writer struct {
	// Ask sends commands to a database.
	Ask func(ctx context.Context, database int, commands [][]any) ([]any, error)
	// Before, if not nil, is called with the names of the next keys before they are stored. Some are staging names, and Gone is called for those
	// when the server no longer has them.
	Before, Gone func(ctx context.Context, database int, names []string) error
	// Refused, if not nil, is called for each key that cannot be stored. The server then does not have the key: neither an earlier
	// value nor a part of the new one. If Refused is nil, such a key is an error.
	Refused func(ctx context.Context, database int, name string, reason error) error
	// KeepsEarlier leaves the earlier value of a refused key as it is.
	KeepsEarlier bool
	// Now lets the Writer tell an eviction from an expiry. If it is nil, every expiry may have passed.
	Now func() time.Time
	// InPlace, if not nil, reports whether a key is built under its own name. Such a key needs no End, and clients see its parts.
	InPlace func(name string) bool
	// LostMessages, if not nil, is called for a stream that is stored without some messages of its idempotent producers, maybe several times.
	LostMessages func(database int, name string, reason error)
	// NoPXAT is for servers before Redis 6.2, whose SET lacks that option. Their XADD also lacks NOMKSTREAM.
	NoPXAT bool

	written  []string // names of the keys that Before does not know yet
	last     string   // the latest of them; the other parts of a large key follow
	skip     bool     // the last key was refused, so its other parts are not sent
	hasXNack *bool    // nil until a stream needs the answer
	database int
	commands [][]any
	owners   []owner // of each command
	bytes    int

	open  *staging   // the last key, if it has a staging name
	ended []*staging // the earlier ones that Flush has not renamed yet
}

// owner is the key that a command belongs to.
type owner struct {
	name    string
	staging *staging // or nil
}

// A Writer sends its commands when it has collected this many commands or bytes.
const (
	maxCommands = 1000
	maxBytes    = 1 << 20
	// wordBytes is added to the length of each word, because small elements cost the server more than their bytes. Otherwise a
	// pipeline could hold 100,000 elements, which a busy server does not store before its timeout.
	wordBytes = 64
)

// Write stores a key, in place of its earlier value. Clients see either that one or the whole new one. The caller calls End after the last
// part of a key whose first one is Partial. After an error it is unknown which keys since the last Flush are stored.
func (w *Writer) Write(ctx context.Context, k *Key) error {
	if err := w.choose(ctx, k.Database); err != nil {
		return err
	}
	begins := k.Name != w.last || !k.More || k.Refused != nil
	if begins {
		w.Discard()
	}
	if k.Refused != nil || begins && w.awaits(k.Name) {
		if err := w.Flush(ctx); err != nil {
			return err
		}
	}
	if k.Refused != nil {
		return w.refuse(ctx, k.Name, k.Refused, true)
	}
	if begins {
		w.written, w.last = append(w.written, k.Name), k.Name
	}
	if w.skip {
		return nil
	}
	err := w.write(ctx, k)
	if err == nil && !k.More && !k.Partial && w.open != nil {
		w.End()
	}
	return err
}

// write adds the commands for a key or a part, and sends them if they are many.
func (w *Writer) write(ctx context.Context, k *Key) error {
	if k.LostMessages != nil {
		w.lose(k.Name, k.LostMessages)
	}
	if written, err := w.writeBitmap(ctx, k); written {
		return err
	}
	if k.Type == Stream {
		var err error
		if k, err = w.forOlderStreams(ctx, k); err != nil {
			return err
		}
	}
	if written, err := w.writeInChunks(ctx, k); written {
		return err
	}
	if k.Type == String || k.Type.hasBuild() || k.IsPayload() {
		w.add(w.staged(k, k.Build != nil))
		return w.flushFull(ctx)
	}
	together := 1
	if k.Type == Hash || k.Type == SortedSet {
		together = 2
	}
	all := slices.Collect(pieces(k.Elements, together))
	piece := *w.staged(k, len(all) > 1)
	for _, piece.Elements = range all {
		w.add(&piece)
		if err := w.flushFull(ctx); err != nil || w.skip {
			return err
		}
		piece.More = true
	}
	return nil
}

// do executes a command for a key, now or in a later call.
func (w *Writer) do(ctx context.Context, k *Key, command ...any) error {
	if w.skip && k.Name == w.last {
		return nil
	}
	if err := w.choose(ctx, k.Database); err != nil {
		return err
	}
	for _, word := range command {
		if text, ok := word.(string); ok {
			w.bytes += len(text) + wordBytes
		}
	}
	w.send(k, command...)
	return w.flushFull(ctx)
}

// choose chooses the database of the next commands.
func (w *Writer) choose(ctx context.Context, database int) error {
	if database == w.database {
		return nil
	}
	w.Discard()
	err := w.Flush(ctx)
	w.database = database
	return err
}

func (w *Writer) flushFull(ctx context.Context) error {
	if len(w.commands) >= maxCommands || w.bytes >= maxBytes {
		return w.Flush(ctx)
	}
	return nil
}

// Pending reports whether keys are collected that are not sent yet.
func (w *Writer) Pending() bool { return len(w.commands)+len(w.ended) > 0 }

// Flush stores all collected keys. After an error, it does not store them again.
func (w *Writer) Flush(ctx context.Context) error {
	err := w.sendCommands(ctx)
	if err == nil {
		err = w.replace(ctx)
	}
	if err != nil {
		w.giveUp()
	} else {
		w.ended = nil
	}
	clear(w.commands) // which may hold large values
	w.commands, w.owners, w.written, w.bytes = w.commands[:0], w.owners[:0], w.written[:0], 0
	return err
}

// sendCommands sends the collected commands, and reports the keys that the server refuses.
func (w *Writer) sendCommands(ctx context.Context) error {
	if len(w.commands) == 0 {
		return nil
	}
	if w.Before != nil {
		if err := w.Before(ctx, w.database, w.written); err != nil {
			return err
		}
	}
	replies, err := w.Ask(ctx, w.database, w.commands)
	if err != nil {
		return err
	}
	w.noteVanished(replies)
	for i := 0; i < len(replies); i++ {
		name, staged := w.owners[i].name, w.owners[i].staging
		err := problem(replies[i])
		if err == nil || staged != nil && staged.vanished && isRefusal(err) {
			continue
		}
		if w.commands[i][0] == recordMessage && isRefusal(err) {
			w.lose(name, fmt.Errorf("the target refuses an ID whose entry is deleted or trimmed: %w", err))
			continue
		}
		if !isRefusal(err) {
			return fmt.Errorf("store key %q: %w", name, err)
		}
		if strings.Contains(err.Error(), "Bad data format") {
			err = fmt.Errorf("%w: the target may lack the type of the value", err)
		}
		_, ofTransaction := replies[i].([]any) // which has executed its other commands
		if staged != nil {
			staged.failed = true
		}
		if err := w.refuse(ctx, name, explainBitmap(err), staged != nil || !ofTransaction); err != nil {
			return err
		}
		w.skip = w.skip || name == w.last
		for i+1 < len(replies) && w.owners[i+1].name == name {
			i++ // the other commands for this key
		}
	}
	return nil
}

// refuse deletes a key that cannot be stored, and reports it. untouched tells that the key still has its earlier value.
func (w *Writer) refuse(ctx context.Context, name string, reason error, untouched bool) error {
	if w.Refused == nil {
		return fmt.Errorf("store key %q: %w", name, reason)
	}
	if !untouched || !w.KeepsEarlier {
		if err := w.remove(ctx, name); err != nil {
			return err
		}
	}
	return w.Refused(ctx, w.database, name, reason)
}

// remove deletes a key that cannot be stored.
func (w *Writer) remove(ctx context.Context, name string) error {
	replies, err := w.Ask(ctx, w.database, [][]any{{"DEL", name}})
	if err == nil && len(replies) > 0 {
		err = problem(replies[0])
	}
	if err != nil && !isRefusal(err) {
		return fmt.Errorf("delete key %q, which cannot be stored: %w", name, err)
	}
	return nil
}

// isRefusal reports whether a server refuses a command because of its arguments, such as a value that is too large. Other codes, such
// as OOM and TRYAGAIN, tell of the server's state, so that other keys may fail, too.
func isRefusal(err error) bool { return codeOf(err) == "ERR" }

// problem returns the error in a reply, or in a reply to EXEC.
func problem(reply any) error {
	if err, ok := reply.(error); ok {
		return err
	}
	if all, ok := reply.([]any); ok {
		for _, r := range all {
			if err, ok := r.(error); ok {
				return err
			}
		}
	}
	return nil
}

func (w *Writer) send(k *Key, command ...any) {
	o := owner{k.Name, k.staging}
	if k.staging != nil {
		o.name = k.staging.key
	}
	w.commands, w.owners = append(w.commands, command), append(w.owners, o)
}

// add adds the commands that store a key or a part.
func (w *Writer) add(k *Key) {
	w.bytes += len(k.Name)
	for _, e := range k.Elements {
		w.bytes += len(e) + wordBytes
	}
	for _, words := range k.Build {
		for _, word := range words {
			w.bytes += len(word) + wordBytes
		}
	}
	if k.IsPayload() {
		w.send(k, "RESTORE", k.Name, k.ExpiresAt, k.payload(), "REPLACE", "ABSTTL")
		return
	}
	switch k.Type.family() {
	case String:
		set := []any{"SET", k.Name, k.Elements[0]}
		switch {
		case k.ExpiresAt == 0:
			w.send(k, set...)
		case w.NoPXAT:
			w.send(k, "MULTI")
			w.send(k, set...)
			w.send(k, "PEXPIREAT", k.Name, k.ExpiresAt)
			w.send(k, "EXEC")
		default:
			w.send(k, append(set, "PXAT", k.ExpiresAt)...)
		}
		return
	case Stream, Filter:
		w.checkStaged(k)
		if !k.More {
			w.send(k, "DEL", k.Name)
		}
		for i, words := range k.Build {
			if k.staging != nil && words[0] == "XADD" && (k.More || i > 0) {
				w.addFurtherEntry(k, k.build(words))
			} else {
				w.send(k, k.build(words)...)
			}
		}
		if k.ExpiresAt > 0 {
			w.send(k, "PEXPIREAT", k.Name, k.ExpiresAt)
		}
		return
	}
	w.send(k, "MULTI")
	w.checkStaged(k)
	if !k.More {
		w.send(k, "DEL", k.Name)
	}
	w.send(k, k.store()...)
	if k.ExpiresAt > 0 {
		w.send(k, "PEXPIREAT", k.Name, k.ExpiresAt)
	}
	fields := map[int64][]any{}
	for field, at := range k.FieldExpiresAt {
		fields[at] = append(fields[at], field)
	}
	for at, names := range fields {
		w.send(k, append([]any{"HPEXPIREAT", k.Name, at, "FIELDS", len(names)}, names...)...)
	}
	w.send(k, "EXEC")
}

// pieces divides elements, so that a server accepts a command with each piece. n elements belong together.
func pieces(elements []string, n int) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		begin, size := 0, 0
		for i, e := range elements {
			if i%n == 0 && i > begin && (size >= batchBytes || i-begin >= 2*partElements) {
				if !yield(elements[begin:i]) {
					return
				}
				begin, size = i, 0
			}
			size += len(e)
		}
		if begin < len(elements) {
			yield(elements[begin:])
		}
	}
}

// store returns the command that adds the elements of a collection.
func (k *Key) store() []any {
	command := make([]any, 0, 2+len(k.Elements))
	command = append(command, map[Type]string{List: "RPUSH", Set: "SADD", Hash: "HSET", SortedSet: "ZADD"}[k.Type], k.Name)
	if k.Type == SortedSet {
		for i := 0; i+1 < len(k.Elements); i += 2 {
			command = append(command, k.Elements[i+1], k.Elements[i])
		}
		return command
	}
	for _, e := range k.Elements {
		command = append(command, e)
	}
	return command
}
