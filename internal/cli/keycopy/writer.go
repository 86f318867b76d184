package keycopy

import (
	"context"
	"fmt"
	"iter"
	"strings"
)

// Writer stores keys on a server. It collects commands and sends many of them in one pipeline.
type Writer struct {
	// Ask sends commands to a database.
	Ask func(ctx context.Context, database int, commands [][]any) ([]any, error)
	// Before, if not nil, is called with the names of the next keys before they are stored.
	Before func(ctx context.Context, database int, names []string) error
	// Refused, if not nil, is called for each key that cannot be stored. The server then does not have the key: neither an earlier
	// value nor a part of the new one. If Refused is nil, such a key is an error.
	Refused func(ctx context.Context, database int, name string, reason error) error
	// LostMessages, if not nil, is called for a stream that is stored without some messages of its idempotent producers, maybe several times.
	LostMessages func(database int, name string, reason error)
	// NoPXAT is for servers before Redis 6.2, whose SET lacks that option.
	NoPXAT bool

	written  []string // names of the keys that Before does not know yet
	last     string   // the latest of them; the other parts of a large key follow
	skip     bool     // the last key was refused, so its other parts are not sent
	hasXNack *bool    // nil until a stream needs the answer
	database int
	commands [][]any
	names    []string // of each command's key
	bytes    int
}

// A Writer sends its commands when it has collected this many commands or bytes.
const (
	maxCommands = 1000
	maxBytes    = 1 << 20
	// wordBytes is added to the length of each word, because small elements cost the server more than their bytes. Otherwise a
	// pipeline could hold 100,000 elements, which a busy server does not store before its timeout.
	wordBytes = 64
)

// Write stores a key, in place of its earlier value. After an error it is unknown which keys since the last Flush are stored.
func (w *Writer) Write(ctx context.Context, k *Key) error {
	if err := w.choose(ctx, k.Database); err != nil {
		return err
	}
	if k.Refused != nil {
		if err := w.Flush(ctx); err != nil {
			return err
		}
		return w.refuse(ctx, k.Name, k.Refused)
	}
	if k.Name != w.last || !k.More {
		w.written, w.last, w.skip = append(w.written, k.Name), k.Name, false
	}
	if w.skip {
		return nil
	}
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
		w.add(k)
		return w.flushFull(ctx)
	}
	piece, together := *k, 1
	if k.Type == Hash || k.Type == SortedSet {
		together = 2
	}
	for piece.Elements = range pieces(k.Elements, together) {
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
	err := w.Flush(ctx)
	w.database = database
	w.end()
	return err
}

// end ends the last key: no other parts follow.
func (w *Writer) end() { w.last, w.skip = "", false }

func (w *Writer) flushFull(ctx context.Context) error {
	if len(w.commands) >= maxCommands || w.bytes >= maxBytes {
		return w.Flush(ctx)
	}
	return nil
}

// Pending reports whether keys are collected that are not sent yet.
func (w *Writer) Pending() bool { return len(w.commands) > 0 }

// Flush stores all collected keys. After an error, it does not store them again.
func (w *Writer) Flush(ctx context.Context) error {
	if len(w.commands) == 0 {
		return nil
	}
	defer func() {
		clear(w.commands) // which may hold large values
		w.commands, w.names, w.written, w.bytes = w.commands[:0], w.names[:0], w.written[:0], 0
	}()
	if w.Before != nil {
		if err := w.Before(ctx, w.database, w.written); err != nil {
			return err
		}
	}
	replies, err := w.Ask(ctx, w.database, w.commands)
	if err != nil {
		return err
	}
	for i := 0; i < len(replies); i++ {
		err := problem(replies[i])
		if err == nil {
			continue
		}
		name := w.names[i]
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
		if err := w.refuse(ctx, name, explainBitmap(err)); err != nil {
			return err
		}
		w.skip = w.skip || name == w.last
		for i+1 < len(replies) && w.names[i+1] == name {
			i++ // the other commands for this key
		}
	}
	return nil
}

// refuse deletes a key that cannot be stored, and reports it.
func (w *Writer) refuse(ctx context.Context, name string, reason error) error {
	if w.Refused == nil {
		return fmt.Errorf("store key %q: %w", name, reason)
	}
	replies, err := w.Ask(ctx, w.database, [][]any{{"DEL", name}})
	if err == nil && len(replies) > 0 {
		err = problem(replies[0])
	}
	if err != nil && !isRefusal(err) {
		return fmt.Errorf("delete key %q, which cannot be stored: %w", name, err)
	}
	return w.Refused(ctx, w.database, name, reason)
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
	w.commands, w.names = append(w.commands, command), append(w.names, k.Name)
}

// add adds the commands that store a key. Clients see either the earlier value or the new one, if it has a single part.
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
		if !k.More {
			w.send(k, "DEL", k.Name)
		}
		for _, words := range k.Build {
			w.send(k, k.build(words)...)
		}
		if k.ExpiresAt > 0 {
			w.send(k, "PEXPIREAT", k.Name, k.ExpiresAt)
		}
		return
	}
	w.send(k, "MULTI")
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
