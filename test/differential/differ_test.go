package differential

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/resp"
)

// SCAN may return a key twice. The second comparison must see the entries that the first one has written.
func TestAnImportReadsAStreamTwice(t *testing.T) {
	from, to := newTestRedis(t), newTestRedis(t)
	const add = "for i = 1, 6000 do redis.call('XADD', 'k', i .. '-1', 'f', string.rep('x', 1000)) end"
	do(t, from, "EVAL", add, "0")
	do(t, to, "EVAL", add, "0")
	do(t, from, "XADD", "k", "6001-1", "f", "v")
	copyKeys(t, to.ask, func(ctx context.Context, commands [][]any) ([]any, error) {
		replies, err := from.ask(ctx, commands)
		if err == nil && commands[0][0] == "SCAN" {
			page := replies[0].([]any)
			page[1] = append(page[1].([]any), page[1].([]any)...)
		}
		return replies, err
	})
	if want, got := do(t, from, "XRANGE", "k", "5999", "+"), do(t, to, "XRANGE", "k", "5999", "+"); !bytes.Equal(want, got) {
		t.Errorf("the stream ends with %q, want %q", shorten(got), shorten(want))
	}
}

// A program adds an element to a list after its first part was read, and the end of the list differs. No other element is lost.
func TestAnImportReadsAListThatChanges(t *testing.T) {
	from, to := newTestRedis(t), newTestRedis(t)
	const add = "for i = 1, ARGV[1] do redis.call('RPUSH', 'k', i .. string.rep('x', 2000)) end"
	do(t, from, "EVAL", add, "0", "2500")
	do(t, to, "EVAL", add, "0", "1200") // the last 1000 elements of both have nothing in common
	want := do(t, from, "LRANGE", "k", "0", "-1")
	changed := false
	copyKeys(t, to.ask, func(ctx context.Context, commands [][]any) ([]any, error) {
		replies, err := from.ask(ctx, commands)
		if !changed && commands[0][0] == "LRANGE" {
			changed = true
			do(t, from, "LPUSH", "k", "new")
		}
		return replies, err
	})
	if string(do(t, to, "LINDEX", "k", "0")) == "$3\r\nnew\r\n" {
		do(t, to, "LPOP", "k")
	}
	if got := do(t, to, "LRANGE", "k", "0", "-1"); !bytes.Equal(want, got) {
		t.Errorf("the list differs; LLEN answers %q", do(t, to, "LLEN", "k"))
	}
}

// Quord refuses long replies, also those for few elements. Keys with large elements are copied nevertheless, and equal ones are not
// written again.
func TestAnImportReadsLargeElements(t *testing.T) {
	from, to := newTestRedis(t), newTestRedis(t)
	do(t, from, "EVAL", `for i = 1, 100 do
		local value = i .. string.rep('x', 100000)
		redis.call('RPUSH', 'list', value)
		redis.call('SADD', 'set', value)
		redis.call('HSET', 'hash', i, value)
	end
	for i = 1, 2000 do redis.call('XADD', 'stream', i .. '-1', 'f', string.rep('x', i > 1900 and 100000 or 10)) end`, "0")
	limited := func(r *Redis) keycopy.Ask {
		return func(ctx context.Context, commands [][]any) ([]any, error) {
			replies, err := r.ask(ctx, commands)
			for i := range replies {
				if len(fmt.Sprint(replies[i])) > 8<<20 {
					replies[i] = keycopy.ReplyError("ERR the reply would take more than 8 MiB")
				}
			}
			return replies, err
		}
	}
	keys := len(strings.Fields(string(do(t, from, "KEYS", "*")))) / 2
	copyKeys(t, limited(to), limited(from))
	for _, question := range []string{"LRANGE list 0 -1", "SCARD set", "HGET hash 100", "HLEN hash", "XRANGE stream - +"} {
		if words := strings.Fields(question); !bytes.Equal(do(t, from, words...), do(t, to, words...)) {
			t.Errorf("after the import, the servers answer %s differently", question)
		}
	}
	before := writes(t, to)
	if equal := copyKeys(t, limited(to), from.ask); equal != keys || writes(t, to) != before {
		t.Errorf("the second import finds %d of %d keys equal, and writes %d times", equal, keys, writes(t, to)-before)
	}
}

// A stream gets the latest entries although later IDs than that of its last entry were deleted. Redis 7.2 refuses XSETID with an ID before
// those.
func TestAnImportAddsToAStreamWithDeletedEntries(t *testing.T) {
	from, to := newTestRedis(t), newTestRedis(t)
	const add = "for i = 1, 6001 do redis.call('XADD', 'k', i .. '-1', 'f', string.rep('x', 1000)) end"
	do(t, from, "EVAL", add, "0")
	do(t, from, "XADD", "k", "6002-1", "f", "v")
	do(t, from, "XDEL", "k", "6002-1")
	strict := func(ctx context.Context, commands [][]any) ([]any, error) {
		for _, c := range commands {
			if c[0] != "XSETID" || len(c) > 3 {
				continue
			}
			var ms, deleted int
			_, after, _ := strings.Cut(string(do(t, to, "XINFO", "STREAM", "k")), "max-deleted-entry-id\r\n")
			_, err1 := fmt.Sscanf(after, "$%d\r\n%d-", new(int), &deleted)
			_, err2 := fmt.Sscanf(fmt.Sprint(c[2]), "%d-", &ms)
			if err := errors.Join(err1, err2); err != nil || ms < deleted {
				t.Errorf("%v; the import sends %q, but %d-1 was deleted", err, c, deleted)
			}
		}
		return to.ask(ctx, commands)
	}
	copyKeys(t, strict, from.ask)
	for _, id := range []string{"6003-1", "6004-1"} {
		do(t, from, "XADD", "k", id, "f", "v")
		if id == "6004-1" { // the target has seen a later entry
			do(t, to, "XADD", "k", "6005-1", "f", "v")
			do(t, to, "XDEL", "k", "6005-1")
		}
		copyKeys(t, strict, from.ask)
		if want, got := do(t, from, "XRANGE", "k", "6000", "+"), do(t, to, "XRANGE", "k", "6000", "+"); !bytes.Equal(want, got) {
			t.Errorf("the stream ends with %q, want %q", shorten(got), shorten(want))
		}
	}
}

// copyKeys makes the keys of a server equal to those of another one. It returns the number of keys that were equal already.
func copyKeys(t *testing.T, to, from keycopy.Ask) (equal int) {
	t.Helper()
	d := keycopy.Differ{
		From:   &keycopy.Reader{Ask: from},
		To:     &keycopy.Reader{Ask: to},
		Writer: &keycopy.Writer{Ask: func(ctx context.Context, _ int, commands [][]any) ([]any, error) { return to(ctx, commands) }},
		Same:   func() { equal++ },
	}
	err := d.From.Each(t.Context(), func(k *keycopy.Key) error { return d.Add(t.Context(), k) })
	if err := errors.Join(err, d.Flush(t.Context())); err != nil {
		t.Fatal(err)
	}
	return equal
}

// ask is a keycopy.Ask.
func (r *Redis) ask(_ context.Context, commands [][]any) ([]any, error) {
	replies := make([]any, len(commands))
	for i, command := range commands {
		args := make([][]byte, len(command))
		for j, word := range command {
			args[j] = fmt.Append(nil, word)
		}
		reply, err := r.Do(args)
		if err != nil {
			return nil, err
		}
		v, err := resp.NewReplyReader(bytes.NewReader(reply), len(reply)+1).Read()
		if err != nil {
			return nil, err
		}
		replies[i] = plain(v)
	}
	return replies, nil
}

// plain returns a reply as in RESP2.
func plain(v resp.Value) any {
	switch v.Kind {
	case '_':
		return nil
	case '-':
		return keycopy.ReplyError(string(v.Text))
	case ':':
		n, _ := v.Int()
		return n
	case '*', '%':
		all := make([]any, len(v.Elems))
		for i := range all {
			all[i] = plain(v.Elems[i])
		}
		return all
	}
	return string(v.Text)
}

// A repeated import makes a large list equal, however its pieces were moved or removed since the first one.
func TestAnImportCorrectsAnyList(t *testing.T) {
	t.Parallel()
	from, to, random := newTestRedis(t), newTestRedis(t), rand.New(rand.NewPCG(1, 0))
	for range 150 {
		source, target, different := []string{}, []string{}, []int{2, 30, 1 << 30}[random.IntN(3)]
		for range 1001 + random.IntN(100) {
			source = append(source, fmt.Sprint(random.IntN(different)))
		}
		for range 1 + random.IntN(3) {
			at := (len(source) - 100 + random.IntN(200)) % len(source) // near an end
			target = append(target, source[at:min(at+[]int{10, 50, 1000}[random.IntN(3)], len(source))]...)
		}
		for r, elements := range map[*Redis][]string{from: source, to: target} {
			must(t, r, "DEL list")
			do(t, r, append([]string{"RPUSH", "list"}, elements...)...)
			must(t, r, "PEXPIREAT list 4000000000000")
		}
		copyKeys(t, to.ask, from.ask)
		for _, command := range []string{"LRANGE list 0 -1", "PEXPIRETIME list"} {
			if got, want := must(t, to, "%s", command), must(t, from, "%s", command); got != want {
				t.Fatalf("%s is %.100q, want %.100q; the target had %.200s", command, got, want, fmt.Sprint(target))
			}
		}
	}
}
