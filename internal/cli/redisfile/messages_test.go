package redisfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// server is a scratch server in a test.
type server struct {
	*replay
	t *testing.T
}

func newServer(t *testing.T) server {
	r, err := newReplay()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.server.Close() })
	return server{r, t}
}

func (s server) must(words ...any) any {
	s.t.Helper()
	reply, refusal, err := s.do(s.t.Context(), 0, words...)
	if err := errors.Join(refusal, err); err != nil {
		s.t.Fatalf("%.60v: %v", words, err)
	}
	return reply
}

func (s server) produce(name, value string) any {
	return s.must("XADD", "s", "IDMP", "producer", name, "*", "f", value)
}

// largeStream returns a server with a stream that is copied in parts, and the ID of its message "first".
func largeStream(t *testing.T) (s server, first any) {
	s = newServer(t)
	s.must("XADD", "s", "MAXLEN", 0, "4102444800000-0", "f", "v") // no message expires before that time
	first = s.produce("first", "v")
	for i := range 9 {
		s.produce(fmt.Sprint(i), strings.Repeat("x", 500_000))
	}
	return s, first
}

// renew copies the differences, and reports whether there were none.
func (s server) renew(from keycopy.Ask) (same bool) {
	ctx := s.t.Context()
	d := keycopy.Differ{From: &keycopy.Reader{Ask: from}, To: &keycopy.Reader{Ask: s.in(0)}, Writer: &s.writer, Same: func() { same = true }}
	if err := errors.Join(d.From.Each(ctx, func(k *keycopy.Key) error { return d.Add(ctx, k) }), d.Flush(ctx)); err != nil {
		s.t.Fatal(err)
	}
	return same
}

// A producer that sends a message again after a migration must not add it twice.
func TestALargeStreamKeepsItsMessages(t *testing.T) {
	ctx := t.Context()
	from, first := largeStream(t)
	live, fromFile := newServer(t), newServer(t)
	live.renew(from.in(0))
	last := from.produce("last", "v")
	if live.renew(from.in(0)) || !live.renew(from.in(0)) {
		t.Error("the copy is the same before the last message, or differs after it")
	}
	parts := 0
	err := from.each(ctx, Visitor{Key: func(k *keycopy.Key) error {
		parts++
		line, err := keycopy.AppendLine(nil, k, 0)
		if err != nil {
			return err
		}
		parsed, err := keycopy.ParseLine(line, 0)
		return errors.Join(err, k.LostMessages, fromFile.writer.Write(ctx, parsed))
	}})
	if err = errors.Join(err, fromFile.writer.Flush(ctx)); err != nil || parts < 2 {
		t.Fatalf("an export in %d parts: %v", parts, err)
	}
	for i, to := range []server{live, fromFile} {
		if a, b := to.produce("first", "v"), to.produce("last", "v"); a != first || b != last || len(to.lost) > 0 {
			t.Errorf("copy %d takes the messages as %v and %v, want %v and %v; lost: %v", i, a, b, first, last, to.lost)
		}
	}
	w, err := NewWriter(io.Discard, rdb.Common)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(from.each(ctx, w.Visitor(ctx)), w.Finish(ctx, func(k *keycopy.Key) error { return k.Refused }), w.Close()); err != nil {
		t.Errorf("an RDB file: %v", err)
	}
}

// answering returns a server that gives another reply to a command.
func answering(ask keycopy.Ask, command string, reply any) keycopy.Ask {
	return func(ctx context.Context, commands [][]any) ([]any, error) {
		replies, err := ask(ctx, commands)
		for i := range replies {
			if commands[i][0] == command {
				replies[i] = reply
			}
		}
		return replies, err
	}
}

// Where messages cannot be copied, the user learns of it, and the rest of the stream arrives.
func TestLostMessagesAreReported(t *testing.T) {
	from, _ := largeStream(t)
	check := func(want string, source keycopy.Ask, to server) {
		t.Helper()
		to.renew(source)
		if got := fmt.Sprint(to.lost[name{0, "s"}]); !strings.Contains(got, want) || to.must("XLEN", "s") != from.must("XLEN", "s") {
			t.Errorf("the reason is %q, want %q; %v entries", got, want, to.must("XLEN", "s"))
		}
	}
	check("more than 64 MiB", answering(from.in(0), "MEMORY", int64(65<<20)), newServer(t))
	check("answer to DUMP: NOPERM", answering(from.in(0), "DUMP", keycopy.ReplyError("NOPERM")), newServer(t))
	older := newServer(t)
	older.writer.Ask = func(ctx context.Context, _ int, commands [][]any) ([]any, error) {
		return answering(older.in(0), "XNACK", keycopy.ReplyError("ERR unknown command"))(ctx, commands)
	}
	check("the target has no idempotent producers", from.in(0), older)
}
