package upgrade

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// contents returns a line for each key that matches a pattern, in all databases: its type, its expiry, its length and a
// hash of its value. The lines do not depend on how the values are stored.
func contents(t *testing.T, n *cluster.Node, pattern string) (lines []string) {
	t.Helper()
	ctx := step(t, "reading all keys through "+n.Name)
	for database := range 16 {
		c := connect(t, n, database)
		keys := c.Scan(ctx, 0, pattern, 1000).Iterator()
		for key := range keys.Vals(ctx) {
			if strings.HasPrefix(key, crowdPrefix) {
				continue
			}
			r := reader{t, ctx, c, key}
			kind := got(r, c.Type(ctx, r.key))
			parts := r.parts(kind)
			lines = append(lines, fmt.Sprintf("db %d %+q: %s, expires %d, %d parts, %.8x", database, r.key, kind,
				got(r, c.Do(ctx, "pexpiretime", r.key)), len(parts), sha256.Sum256(fmt.Appendf(nil, "%q", parts))))
		}
		must(t, keys.Err())
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// reader reads the value of one key.
type reader struct {
	t   *testing.T
	ctx context.Context
	c   *redis.Client
	key string
}

func got[T any](r reader, reply interface{ Result() (T, error) }) T {
	r.t.Helper()
	v, err := reply.Result()
	if err != nil {
		r.t.Fatalf("key %q: %v", r.key, err)
	}
	return v
}

func (r reader) parts(kind string) (parts []string) {
	ctx, c, key := r.ctx, r.c, r.key
	switch kind {
	case "string":
		if length := got(r, c.StrLen(ctx, key)); length > 32<<20 {
			return r.bits(length)
		}
		return []string{got(r, c.Get(ctx, key))}
	case "list":
		return got(r, c.LRange(ctx, key, 0, -1))
	case "set":
		return slices.Sorted(slices.Values(got(r, c.SMembers(ctx, key))))
	case "zset":
		for _, z := range got(r, c.ZRangeWithScores(ctx, key, 0, -1)) {
			parts = append(parts, fmt.Sprintf("%q %v", z.Member, z.Score))
		}
	case "hash":
		values := got(r, c.HGetAll(ctx, key))
		fields := slices.Sorted(maps.Keys(values))
		for i, at := range got(r, c.HPExpireTime(ctx, key, fields...)) {
			parts = append(parts, fmt.Sprintf("%q %q %d", fields[i], values[fields[i]], at))
		}
	case "stream":
		return r.stream()
	case "ReJSON-RL":
		return []string{fmt.Sprint(got(r, c.Do(ctx, "json.get", key)))}
	case "MBbloom--":
		return r.chunks("bf.scandump")
	case "MBbloomCF":
		return r.chunks("cf.scandump")
	case "CMSk-TYPE":
		return r.chunks("cms.scandump")
	case "TopK-TYPE":
		return r.chunks("topk.scandump")
	default:
		r.t.Fatalf("key %q has the type %s", key, kind)
	}
	return parts
}

// bits returns the length of a bitmap that is too long for a reply, and the positions of its ones.
func (r reader) bits(length int64) []string {
	parts := []string{fmt.Sprint(length)}
	for from := int64(0); from < 8*length; from++ {
		if from = got(r, r.c.BitPosSpan(r.ctx, r.key, 1, from, -1, "bit")); from < 0 {
			break
		}
		parts = append(parts, fmt.Sprint(from))
	}
	return parts
}

// chunks returns the header and the chunks of a filter or a sketch.
func (r reader) chunks(scanDump string) (parts []string) {
	for cursor := any(0); ; {
		chunk := got(r, r.c.Do(r.ctx, scanDump, r.key, cursor)).([]any)
		if cursor = chunk[0]; cursor == int64(0) {
			return parts
		}
		parts = append(parts, chunk[1].(string))
	}
}

// stream returns the entries, groups, consumers and pending entries of a stream.
func (r reader) stream() (parts []string) {
	ctx, c, key := r.ctx, r.c, r.key
	for _, entry := range got(r, c.Do(ctx, "xrange", key, "-", "+")).([]any) {
		parts = append(parts, fmt.Sprintf("%q", entry))
	}
	s := got(r, c.XInfoStream(ctx, key))
	parts = append(parts, fmt.Sprintln(s.Length, s.LastGeneratedID, s.MaxDeletedEntryID, s.EntriesAdded))
	for _, g := range got(r, c.XInfoGroups(ctx, key)) {
		parts = append(parts, fmt.Sprintln(g.Name, g.LastDeliveredID, g.EntriesRead, g.Pending))
		for _, consumer := range got(r, c.XInfoConsumers(ctx, key, g.Name)) {
			parts = append(parts, fmt.Sprintln(consumer.Name, consumer.Pending))
		}
		for _, p := range got(r, c.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: key, Group: g.Name, Start: "-", End: "+", Count: 1 << 20})) {
			parts = append(parts, fmt.Sprintln(p.ID, p.Consumer, p.RetryCount))
		}
	}
	return parts
}

// wantLines ends the test if got and want differ, and names the lines that only one of them has.
func wantLines(t *testing.T, when string, got, want []string) {
	t.Helper()
	if slices.Equal(got, want) {
		return
	}
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("missing:    %s", line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			t.Errorf("unexpected: %s", line)
		}
	}
	t.Fatalf("%s: the data differs", when)
}
