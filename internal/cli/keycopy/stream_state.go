package keycopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// readState reads all of a stream but its entries. The counters come last, so that they cover the pending entries.
func (s *largeStream) readState(ctx context.Context) error {
	groups, err := s.describe(ctx, "XINFO", "GROUPS", s.key.Name)
	if err != nil {
		return err
	}
	s.state = new(rdb.StreamInfo)
	released := false
	for _, fields := range groups {
		g, err := s.readGroup(ctx, fields)
		if errors.Is(err, errGone) {
			continue
		}
		if err != nil {
			return err
		}
		s.state.Groups, released = append(s.state.Groups, g), released || len(g.Released()) > 1
	}
	all, err := s.describe(ctx, "XINFO", "STREAM", s.key.Name)
	if err != nil {
		return err
	}
	info := all[0] // Redis before 7 lacks some fields
	s.state.Last, s.state.Deleted = parseID(info["last-generated-id"]), parseID(info["max-deleted-entry-id"])
	s.state.Added, s.uncounted = uint64(numberOr(info["entries-added"], 0)), info["entries-added"] == ""
	p := rdb.NewProducers()
	p.Seconds, p.Each = uint64(numberOr(info["idmp-duration"], int64(p.Seconds))), uint64(numberOr(info["idmp-maxsize"], int64(p.Each)))
	s.state.Producers = p
	if tracked := numberOr(info["iids-tracked"], 0) > 0; tracked || released { // only DUMP tells the order of the releases, too
		unread := errLongStream
		if s.bytes <= maxPayload {
			unread, err = s.readDump(ctx, "DUMP")
		}
		if tracked {
			s.key.LostMessages = unread
		}
	}
	return err
}

// numberOr parses a number, and returns another one if the server has sent none.
func numberOr(text string, otherwise int64) int64 {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	return otherwise
}

// maxIdle is about 30 years, in milliseconds. A longer time since a delivery counts from 1970.
const maxIdle = 1e12

// readGroup reads the consumers and the pending entries of a group, whose fields XINFO GROUPS has returned.
func (s *largeStream) readGroup(ctx context.Context, fields map[string]string) (rdb.Group, error) {
	name := fields["name"]
	g := rdb.Group{Name: []byte(name), Last: parseID(fields["last-delivered-id"]), Read: numberOr(fields["entries-read"], -1)}
	consumers, err := s.describe(ctx, "XINFO", "CONSUMERS", s.key.Name, name)
	if err != nil {
		return g, err
	}
	known := map[string]int{}
	indexOf := func(consumer string) int {
		if _, found := known[consumer]; !found {
			known[consumer], g.Consumers = len(g.Consumers), append(g.Consumers, rdb.Consumer{Name: []byte(consumer)})
		}
		return known[consumer]
	}
	for _, c := range consumers {
		indexOf(c["name"])
	}
	command := func(from string, count int) []any { return []any{"XPENDING", s.key.Name, name, from, "+", count} }
	err = s.pages(ctx, partElements, command, func(page [][]any) (bytes int, err error) {
		now := s.now()
		for _, entry := range page {
			consumer, idle := fmt.Sprint(entry[1]), numberOr(fmt.Sprint(entry[len(entry)-2]), 0)
			deliveries, _ := entry[len(entry)-1].(int64)
			p := rdb.Pending{ID: parseID(fmt.Sprint(entry[0])), Consumer: -1, Deliveries: uint64(deliveries)}
			never := idle < 0 || idle > maxIdle // every consumer may claim the entry at once
			if !never {
				p.Delivered = now - idle
			}
			if !never || consumer != "" {
				p.Consumer = indexOf(consumer)
			}
			g.Pending, bytes = append(g.Pending, p), bytes+len(consumer)
		}
		return bytes, nil
	})
	return g, err
}

// DumpState is the command of a private server that is like DUMP for a stream, but leaves out the entries.
const DumpState = "_dumpstate"

// readDump replaces the state by that in the reply to DUMP or DumpState, without the expired messages. unread tells why it cannot.
func (s *largeStream) readDump(ctx context.Context, command string) (unread, err error) {
	replies, err := s.ask(ctx, [][]any{{command, s.key.Name}})
	if err != nil {
		return nil, err
	}
	payload, _ := replies[0].(string)
	v, malformed := rdb.Parse([]byte(payload), len(payload)+maxPayload)
	switch refusal := problem(replies[0]); {
	case refusal != nil && !isUnavailable(refusal):
		return nil, fmt.Errorf("key %q: answer to DUMP: %w", s.key.Name, refusal)
	case refusal != nil:
		return fmt.Errorf("answer to DUMP: %w", refusal), nil
	case replies[0] == nil || malformed == nil && v.Kind != rdb.Stream:
		return nil, errGone
	case malformed != nil:
		return fmt.Errorf("the payload of DUMP: %w", malformed), nil
	}
	s.state = v.Stream()
	if p := s.state.Producers; p != nil {
		var recent []rdb.Message
		now := s.now()
		for m := range p.Messages {
			if !hasExpired(m, p, now) {
				recent = append(recent, rdb.Message{Producer: slices.Clone(m.Producer), Name: slices.Clone(m.Name), ID: m.ID})
			}
		}
		p.Messages = slices.Values(recent)
	}
	return nil, nil
}
