package redisfile

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// stream puts a large stream together from the commands that a keycopy.Reader returns for it.
type stream struct {
	key     rdb.Record
	entries []rdb.StreamEntry
	info    rdb.StreamInfo
}

// add applies a command. now is the Unix time in milliseconds.
func (s *stream) add(words []string, now int64) (err error) {
	streamID := func(text string) rdb.StreamID {
		id, ok := rdb.ParseStreamID(text)
		if !ok {
			err = fmt.Errorf("key %q: %q is no ID of a stream entry", s.key.Key, text)
		}
		return id
	}
	number := func(option string, otherwise int64) int64 {
		// The options follow the names, which may look like them.
		for i := len(words) - 2; i >= 2; i-- {
			if n, err := strconv.ParseInt(words[i+1], 10, 64); words[i] == option && err == nil {
				return n
			}
		}
		return otherwise
	}
	switch {
	case words[0] == "XADD" && words[1] == "MAXLEN": // creates an empty stream
	case words[0] == "XADD":
		e := rdb.StreamEntry{ID: streamID(words[1])}
		for _, field := range words[2:] {
			e.Fields = append(e.Fields, []byte(field))
		}
		s.entries = append(s.entries, e)
	case words[0] == "XSETID":
		if s.info.Last = streamID(words[1]); len(words) > 2 {
			s.info.Added, s.info.Deleted = uint64(number("ENTRIESADDED", 0)), streamID(words[len(words)-1])
		}
	case words[0] == "XTRIM" && words[1] == "MAXLEN": // of placeholders, as are the next two
		s.entries = nil
	case words[0] == "XTRIM":
		s.entries = s.entries[s.find(streamID(words[2])):]
	case words[0] == "XDEL":
		for _, id := range words[1:] {
			if i := s.find(streamID(id)); i < len(s.entries) {
				s.entries[i].Fields = nil
			}
		}
	case words[0] == "XGROUP" && words[1] == "CREATE":
		s.info.Groups = append(s.info.Groups, rdb.Group{Name: []byte(words[2]), Last: streamID(words[3]), Read: number("ENTRIESREAD", -1)})
	case words[0] == "XGROUP":
		g := &s.info.Groups[len(s.info.Groups)-1]
		g.Consumers = append(g.Consumers, rdb.Consumer{Name: []byte(words[3]), Seen: now})
	case words[0] == "XCLAIM":
		g := &s.info.Groups[len(s.info.Groups)-1]
		if words[2] == "" { // XCLAIM creates this one
			*g = g.WithNameless()
		}
		g.Pending = append(g.Pending, rdb.Pending{
			ID:        streamID(words[4]),
			Consumer:  slices.IndexFunc(g.Consumers, func(c rdb.Consumer) bool { return string(c.Name) == words[2] }),
			Delivered: number("TIME", now-number("IDLE", 0)), Deliveries: uint64(number("RETRYCOUNT", 1)),
		})
	case words[0] == "XNACK":
		g := &s.info.Groups[len(s.info.Groups)-1]
		g.Pending = append(g.Pending, rdb.Pending{ID: streamID(words[5]), Consumer: -1, Deliveries: uint64(number("RETRYCOUNT", 0))})
	case words[0] == "XCFGSET", words[0] == "XIDMPRECORD": // the versions of the file have no idempotent producers
	default:
		return fmt.Errorf("key %q: unexpected command %s", s.key.Key, words[0])
	}
	return err
}

// find returns the index of the first entry from an ID on.
func (s *stream) find(id rdb.StreamID) int {
	i, _ := slices.BinarySearchFunc(s.entries, id, func(e rdb.StreamEntry, id rdb.StreamID) int { return e.ID.Compare(id) })
	return i
}

func (s *stream) writeTo(f *rdb.FileWriter) {
	s.entries = slices.DeleteFunc(s.entries, func(e rdb.StreamEntry) bool { return e.Fields == nil })
	for _, g := range s.info.Groups { // the released entries have come last
		slices.SortFunc(g.Pending, func(a, b rdb.Pending) int { return a.ID.Compare(b.ID) })
	}
	f.Payload(s.key, rdb.AppendStream(nil, s.info.Plain(), slices.Values(s.entries)))
}

// streamCommand returns an XADD or an XTRIM of a file as the scratch server needs it. An automatic ID gets the time now. Redis writes an
// approximate trim as an exact one with a LIMIT, which it ignores in a file and refuses from a client.
func streamCommand(args [][]byte, now int64) [][]byte {
	limit, exact := 0, false
	for at := 2; at+1 < len(args); at++ {
		arg, next := args[at], args[at+1]
		if is(arg, "*") {
			args[at] = fmt.Appendf(nil, "%d-*", now)
		}
		if len(arg) == 0 || arg[0] <= '9' { // the ID ends the options
			break
		}
		switch trims := is(arg, "maxlen") || is(arg, "minid"); {
		case trims && (is(next, "=") || is(next, "~")):
			exact, at = is(next, "="), at+2
		case trims:
			at++
		case is(arg, "limit"):
			limit, at = at, at+1
		}
	}
	if exact && limit > 0 {
		return slices.Concat(args[:limit], args[limit+2:])
	}
	return args
}

// boundEntriesRead lowers the ENTRIESREAD of an XGROUP to the number of entries that the stream has ever had. Redis 8 does that, but writes
// the command as it was given. Valkey, Redis 7 and Quord keep the number.
func (r *replay) boundEntriesRead(ctx context.Context, database int, args [][]byte) error {
	const firstOption = 5 // after XGROUP CREATE key group id
	for i := firstOption + 1; i < len(args) && r.origin == redis8; i++ {
		read, ok := resp.ParseInt(args[i])
		if !ok || !is(args[i-1], "entriesread") {
			continue
		}
		reply, _, err := r.do(ctx, database, "XINFO", "STREAM", args[2])
		if err != nil {
			return err
		}
		added := int64(0) // before MKSTREAM
		fields, _ := reply.([]any)
		if at := slices.Index(fields, any("entries-added")); at >= 0 {
			added, _ = fields[at+1].(int64)
		}
		args[i] = strconv.AppendInt(nil, min(read, added), 10)
	}
	return nil
}
