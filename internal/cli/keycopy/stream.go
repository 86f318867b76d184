package keycopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// A payload of DUMP has to fit into one command, so a large stream is copied as the commands that build it: first its entries, then its
// counters, its settings, the messages of its producers, its consumer groups and their pending entries. A reader takes the state
// first, because StreamBuilder needs to know the pending entries. It leaves out the entries that are added later.

// builds are the commands that build a large value of each type. filter.go adds those of sketches.
var builds = map[Type][]string{
	Bitmap: {setBit, setRange},
	Stream: {"XADD", "XSETID", "XGROUP", "XCLAIM", "XNACK", "XCFGSET", recordMessage, "XTRIM", "XDEL"},
}

// build returns a command of k.Build with the key.
func (k *Key) build(words []string) []any {
	command := make([]any, 0, len(words)+1)
	for _, w := range words {
		command = append(command, w)
	}
	if words[0] == "XGROUP" {
		return slices.Insert(command, 2, any(k.Name)) // after the subcommand
	}
	return slices.Insert(command, 1, any(k.Name))
}

// streamReader reads one large stream, or one large sketch.
type streamReader struct {
	ask   Ask
	key   Key
	yield func(*Key) error
}

// largeStream holds the state of a stream, and reads its entries.
type largeStream struct {
	streamReader
	now   func() int64
	bytes int64 // estimated
	count int   // of the entries that are read at once
	state *rdb.StreamInfo
	// uncounted is that of StreamBuilder.
	uncounted bool
}

// openStream reads the state of a stream.
func (r *Reader) openStream(ctx context.Context, f *found) (*largeStream, error) {
	s := &largeStream{streamReader: streamReader{ask: r.ask, key: f.key}, now: r.Now, bytes: f.bytes}
	if s.now == nil {
		s.now = func() int64 { return 0 } // XCLAIM takes a negative time for the present
	}
	if r.Private {
		if unread, err := s.readDump(ctx, DumpState); unread == nil {
			return s, cmp.Or(err, s.measure(ctx))
		}
	}
	return s, cmp.Or(s.readState(ctx), s.measure(ctx))
}

// measure sets the number of entries that are read at once.
func (s *largeStream) measure(ctx context.Context) error {
	reply, err := s.do(ctx, "XLEN", s.key.Name)
	length, _ := reply.(int64)
	s.count = int(min(max(batchBytes*length/max(s.bytes, 1), 1), partElements))
	return err
}

// readStream calls yield for the parts of a large stream. changed is true if the key has another type by now.
func (r *Reader) readStream(ctx context.Context, f *found, yield func(*Key) error) (changed bool, err error) {
	s, err := r.openStream(ctx, f)
	if err == nil {
		s.key.Partial, s.key.stream, s.yield = true, s, yield
		err = s.build(ctx)
	}
	if errors.Is(err, errGone) || errors.Is(err, ErrSkip) {
		return errors.Is(err, errGone), nil
	}
	return false, err
}

// build passes on all parts of the stream.
func (s *largeStream) build(ctx context.Context) error {
	var build [][]string
	bytes := 0
	b := StreamBuilder{Referenced: Referenced(s.state), uncounted: s.uncounted, Add: func(words []string) error {
		build, bytes = append(build, words), bytes+sizeOf(words)
		if len(build) < partElements && bytes < maxBytes {
			return nil
		}
		full := build
		build, bytes = nil, 0
		return s.part(ctx, full)
	}}
	for words, err := range s.entries(ctx) {
		if err == nil {
			err = b.Entry(words)
		}
		if err != nil {
			return err
		}
	}
	if err := b.End(s.state); err != nil {
		return err
	}
	return s.part(ctx, build)
}

func sizeOf(words []string) (bytes int) {
	for _, word := range words {
		bytes += len(word)
	}
	return bytes
}

// errGone is returned when the stream or the consumer group was deleted, or the key has another type.
var errGone = errors.New("the key has changed")

// do executes one command.
func (s *streamReader) do(ctx context.Context, command ...any) (any, error) {
	replies, err := s.ask(ctx, [][]any{command})
	if err != nil {
		return nil, err
	}
	err = problem(replies[0])
	if err == nil {
		return replies[0], nil
	}
	for _, gone := range []string{"no such key", "ERR not found", "NOGROUP", "WRONGTYPE"} {
		if strings.Contains(err.Error(), gone) {
			return nil, errGone
		}
	}
	return nil, fmt.Errorf("key %q: answer to %v: %w", s.key.Name, command[0], err)
}

// part passes on a part of the stream.
func (s *streamReader) part(ctx context.Context, build [][]string) error {
	if len(build) == 0 {
		return nil
	}
	if s.key.ExpiresAt > 0 { // reading a large stream takes a while
		expiry, err := s.do(ctx, "PEXPIRETIME", s.key.Name)
		if err != nil {
			return err
		}
		s.key.setExpiry(expiry)
	}
	k := s.key
	k.Build, s.key.More, s.key.LostMessages = build, true, nil
	return s.yield(&k)
}

// pages reads the elements that have an ID, at most a number at a time. command returns the command that reads up to count of them from an
// ID on. take returns their size.
func (s *streamReader) pages(
	ctx context.Context, most int, command func(from string, count int) []any, take func(page [][]any) (bytes int, err error),
) error {
	for from, count := "-", most; from != "0-0"; { // which follows the highest ID
		reply, err := s.do(ctx, command(from, count)...)
		if count > 1 && isRefusal(errors.Unwrap(err)) {
			count = tenth(count)
			continue
		}
		if err != nil {
			return err
		}
		all, err := list(reply)
		if err != nil {
			return err
		}
		page := make([][]any, len(all))
		for i := range all {
			if page[i], err = list(all[i]); err != nil || len(page[i]) < 2 {
				return orUnexpected(err)
			}
			from = after(fmt.Sprint(page[i][0]))
		}
		bytes, err := take(page)
		if err != nil || len(page) < count {
			return err
		}
		count = min(max(batchBytes*len(page)/(bytes+1), 1), 2*count, most)
	}
	return nil
}

// after returns the next ID.
func after(id string) string {
	next := parseID(id)
	if next.Number++; next.Number == 0 {
		next.Time++
	}
	return formatID(next)
}

// parseID parses an ID that a server has sent. Anything else becomes 0.
func parseID(text string) rdb.StreamID {
	id, _ := rdb.ParseStreamID(text)
	return id
}

func formatID(id rdb.StreamID) string { return fmt.Sprintf("%d-%d", id.Time, id.Number) }

// entries yields the commands that add the entries up to the last ID of the state, or an error.
func (s *largeStream) entries(ctx context.Context) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		stopped := errors.New("the caller has enough")
		command := func(from string, count int) []any {
			return []any{"XRANGE", s.key.Name, from, formatID(s.state.Last), "COUNT", count}
		}
		err := s.pages(ctx, s.count, command, func(page [][]any) (bytes int, err error) {
			for _, entry := range page {
				fields, _ := texts(entry[1])
				if bytes += sizeOf(fields); !yield(append([]string{"XADD", fmt.Sprint(entry[0])}, fields...), nil) {
					return 0, stopped
				}
			}
			return bytes, nil
		})
		if err != nil && !errors.Is(err, stopped) {
			yield(nil, err)
		}
	}
}

// describe returns the fields of the objects in a reply to XINFO, without those that are nil.
func (s *streamReader) describe(ctx context.Context, command ...any) (all []map[string]string, err error) {
	reply, err := s.do(ctx, command...)
	if err != nil {
		return nil, err
	}
	objects, err := list(reply)
	if err != nil {
		return nil, err
	}
	if command[1] == "STREAM" {
		objects = []any{reply}
	}
	for _, o := range objects {
		pairs, err := list(o)
		if err != nil {
			return nil, err
		}
		fields := map[string]string{}
		for i := 0; i+1 < len(pairs); i += 2 {
			if pairs[i+1] != nil {
				fields[fmt.Sprint(pairs[i])] = fmt.Sprint(pairs[i+1])
			}
		}
		all = append(all, fields)
	}
	return all, nil
}
