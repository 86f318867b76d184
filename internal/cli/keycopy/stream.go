package keycopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// A payload of DUMP has to fit into one command, so a large stream is copied as the commands that build it: first its entries, then its
// counters, its settings, the messages of its producers, its consumer groups and their pending entries.

// builds are the commands that build a large value of each type. filter.go adds those of sketches.
var builds = map[Type][]string{
	Bitmap: {setBit, setRange},
	Stream: {"XADD", "XSETID", "XGROUP", "XCLAIM", "XNACK", "XCFGSET", recordMessage},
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
	count int // of the elements that are read at once
	yield func(*Key) error
	// last is the ID of the latest entry that was read. plain leaves the messages of producers out.
	last  rdb.StreamID
	plain bool
}

// readStream calls yield for the parts of a large stream. changed is true if the key has another type by now.
func (r *Reader) readStream(ctx context.Context, f *found, yield func(*Key) error) (changed bool, err error) {
	s := streamReader{ask: r.ask, key: f.key, yield: yield, plain: f.plain}
	s.key.partial = true
	reply, err := s.do(ctx, "XLEN", f.key.Name)
	if errors.Is(err, errGone) {
		return true, nil
	}
	if err == nil {
		length, _ := reply.(int64)
		s.count = int(min(max(batchBytes*length/f.bytes, 1), partElements))
		err = s.entries(ctx)
	}
	if err == nil {
		err = s.state(ctx)
	}
	if errors.Is(err, errGone) || errors.Is(err, ErrSkip) {
		return false, nil
	}
	return false, err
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

// pages reads the elements that have an ID, some at a time. command returns the command that reads up to count of them from an ID on,
// and take the commands that build them.
func (s *streamReader) pages(
	ctx context.Context, command func(from string, count int) []any, take func(page [][]any) ([][]string, error),
) error {
	count := s.count
	for from := "-"; ; {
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
		build, err := take(page)
		if err != nil {
			return err
		}
		if err := s.part(ctx, build); err != nil || len(page) < count {
			return err
		}
		size := 1
		for _, words := range build {
			for _, word := range words {
				size += len(word)
			}
		}
		count = min(max(batchBytes*len(page)/size, 1), 2*count, s.count)
	}
}

// after returns the next ID.
func after(id string) string {
	next := parseID(id)
	if next.Number++; next.Number == 0 {
		next.Time++
	}
	return formatID(next)
}

// before returns the previous ID.
func before(id string) string {
	previous := parseID(id)
	if previous.Number == 0 {
		previous.Time--
	}
	previous.Number--
	return formatID(previous)
}

// parseID parses an ID that a server has sent. Anything else becomes 0.
func parseID(text string) rdb.StreamID {
	id, _ := rdb.ParseStreamID(text)
	return id
}

func formatID(id rdb.StreamID) string { return fmt.Sprintf("%d-%d", id.Time, id.Number) }

func (s *streamReader) entries(ctx context.Context) error {
	return s.pages(ctx, func(from string, count int) []any { return []any{"XRANGE", s.key.Name, from, "+", "COUNT", count} },
		func(page [][]any) (build [][]string, err error) {
			for _, entry := range page {
				fields, _ := texts(entry[1])
				s.last = parseID(fmt.Sprint(entry[0]))
				build = append(build, append([]string{"XADD", fmt.Sprint(entry[0])}, fields...))
			}
			return build, nil
		})
}

// state reads the rest of the stream after its entries.
func (s *streamReader) state(ctx context.Context) error {
	all, err := s.describe(ctx, "XINFO", "STREAM", s.key.Name)
	if err != nil {
		return err
	}
	var build [][]string
	if !s.key.More { // there were no entries
		build = append(build, []string{"XADD", "MAXLEN", "0", "0-1", "", ""})
	}
	set := []string{"XSETID", all[0]["last-generated-id"]}
	if added, ok := all[0]["entries-added"]; ok { // since Redis 7
		set = append(set, "ENTRIESADDED", added, "MAXDELETEDID", all[0]["max-deleted-entry-id"])
	}
	build = append(append(build, set), buildSettings(all[0]["idmp-duration"], all[0]["idmp-maxsize"])...)
	if tracked := all[0]["iids-tracked"]; tracked != "" && tracked != "0" && !s.plain {
		var messages [][]string
		if messages, s.key.LostMessages, err = s.messages(ctx); err != nil {
			return err
		}
		build = append(build, messages...)
	}
	for some := range slices.Chunk(build, partElements) {
		if err := s.part(ctx, some); err != nil {
			return err
		}
	}
	groups, err := s.describe(ctx, "XINFO", "GROUPS", s.key.Name)
	if err != nil {
		return err
	}
	for _, g := range groups {
		if err := s.group(ctx, g); err != nil && !errors.Is(err, errGone) {
			return err
		}
	}
	return nil
}

func (s *streamReader) group(ctx context.Context, g map[string]string) error {
	name := g["name"]
	create := []string{"XGROUP", "CREATE", name, g["last-delivered-id"]}
	if read, ok := g["entries-read"]; ok {
		create = append(create, "ENTRIESREAD", read)
	}
	build := [][]string{create}
	consumers, err := s.describe(ctx, "XINFO", "CONSUMERS", s.key.Name, name)
	if err != nil {
		return err
	}
	for _, c := range consumers {
		if c["name"] != "" || c["pending"] == "0" { // Writer.forOlderStreams creates the consumer without a name, by XCLAIM
			build = append(build, []string{"XGROUP", "CREATECONSUMER", name, c["name"]})
		}
	}
	if err := s.part(ctx, build); err != nil {
		return err
	}
	return s.pages(ctx, func(from string, count int) []any { return []any{"XPENDING", s.key.Name, name, from, "+", count} },
		func(page [][]any) ([][]string, error) { return s.pending(ctx, name, page) })
}

// maxIdle is about 30 years, in milliseconds. A longer time since a delivery counts from 1970.
const maxIdle = 1e12

// pending returns the commands that build pending entries. It leaves out deleted entries, because XCLAIM ignores them.
func (s *streamReader) pending(ctx context.Context, group string, page [][]any) (build [][]string, err error) {
	if len(page) == 0 {
		return nil, nil
	}
	commands := make([][]any, len(page))
	for i, entry := range page {
		commands[i] = []any{"XRANGE", s.key.Name, entry[0], entry[0]}
	}
	replies, err := s.ask(ctx, commands)
	if err != nil {
		return nil, err
	}
	for i, entry := range page {
		if err := problem(replies[i]); err != nil && !isWrongType(err) {
			return nil, fmt.Errorf("key %q: answer to XRANGE: %w", s.key.Name, err)
		}
		if found, _ := replies[i].([]any); len(found) == 0 {
			continue
		}
		id, consumer, idle, deliveries := entry[0], entry[1], entry[len(entry)-2], entry[len(entry)-1]
		option := "IDLE"
		if ms, _ := idle.(int64); ms < 0 || ms > maxIdle { // every consumer may claim the entry at once
			if consumer == "" {
				build = append(build, buildReleased(group, fmt.Sprint(id), fmt.Sprint(deliveries)))
				continue
			}
			option, idle = "TIME", 0
		}
		build = append(build, []string{
			"XCLAIM", group, fmt.Sprint(consumer), "0", fmt.Sprint(id), option, fmt.Sprint(idle),
			"RETRYCOUNT", fmt.Sprint(deliveries), "FORCE", "JUSTID",
		})
	}
	return build, nil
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
