package redisfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// ask returns the replies to commands, which must succeed.
func ask(t *testing.T, r server, lines ...string) (replies string) {
	t.Helper()
	for _, line := range lines {
		reply, refusal, err := r.do(t.Context(), 0, wordsOf(bytes.Fields([]byte(line)))...)
		if err := errors.Join(refusal, err); err != nil {
			t.Fatalf("%.40s: %v", line, err)
		}
		replies += fmt.Sprintln(reply)
	}
	return replies
}

// newBitmap returns a server with a bitmap of several parts, which ends with zeros. It is read like a cluster with the default --max-value.
func newBitmap(t *testing.T) server {
	r := newServer(t)
	r.noLongGet = true
	ask(t, r, "SETBIT k 280000000 0", "SETBIT k 270000001 1", "SETRANGE k 999999 "+strings.Repeat("12\x00\xff567", 50_000), "PEXPIREAT k 4000000000000")
	return r
}

// withUsualBound asks a server, but answers CONFIG GET like a cluster with the default --max-value.
func withUsualBound(r server) keycopy.Ask {
	return func(ctx context.Context, commands [][]any) ([]any, error) {
		if len(commands) == 1 && commands[0][0] == "CONFIG" {
			return []any{[]any{"proto-max-bulk-len", "33554432"}}, nil
		}
		return r.in(0)(ctx, commands)
	}
}

func wantSameBitmaps(t *testing.T, after string, from, to server) {
	t.Helper()
	if err := to.writer.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	reads := []string{"STRLEN k", "PEXPIRETIME k", "BITCOUNT k", "BITPOS k 1 1400000", "GETRANGE k 990000 1400000"}
	if got, want := ask(t, to, reads...), ask(t, from, reads...); got != want {
		t.Fatalf("after %s, the copy is %.60q, want %.60q; refused: %v", after, got, want, to.refused)
	}
}

func TestABitmapPassesThroughFiles(t *testing.T) {
	ctx, from, to := t.Context(), newBitmap(t), newServer(t)
	to.writer.Ask = func(ctx context.Context, _ int, commands [][]any) ([]any, error) {
		return withUsualBound(to)(ctx, commands)
	}
	var compressed, plain bytes.Buffer
	w, err := NewWriter(&compressed, rdb.Common)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	size := 0
	err = from.each(ctx, Visitor{Key: func(k *keycopy.Key) error {
		line, err := keycopy.AppendLine(nil, k, 1)
		parsed, err2 := keycopy.ParseLine(line, 1)
		if err := errors.Join(err, err2); err != nil {
			return err
		}
		size += len(line)
		return w.Visitor(ctx).Key(parsed)
	}})
	err = errors.Join(err, w.Finish(ctx, func(k *keycopy.Key) error { return k.Refused }))
	if err != nil || size > 1<<20 || compressed.Len() > 1<<20 {
		t.Fatalf("%d bytes of JSON, and %d of RDB: %v", size, compressed.Len(), err)
	}
	f, whole := rdb.NewFileWriter(&plain, rdb.Common), strings.TrimSuffix(ask(t, from, "GET k"), "\n")
	f.BeginString(rdb.Record{Key: []byte("k"), ExpireAt: 4000000000000}, int64(len(whole)))
	f.Bytes([]byte(whole))
	err = errors.Join(f.Close(), to.writer.Write(ctx, &keycopy.Key{Name: "k", Type: keycopy.String, Elements: []string{whole}, ExpiresAt: 4000000000000}))
	if err != nil {
		t.Fatal(err)
	}
	wantSameBitmaps(t, "a whole value", from, to)
	for name, file := range map[string]*bytes.Buffer{"a compressed file": &compressed, "a plain file": &plain} {
		ask(t, to, "SET k other")
		if _, err := new(Dump).readRDB(file, to.visitor(ctx)); err != nil {
			t.Fatal(err)
		}
		wantSameBitmaps(t, name, from, to)
	}
}

// A standby gets only the bytes of a bitmap that have changed, unless it has become shorter.
func TestACopyFollowsABitmap(t *testing.T) {
	from, to, sent := newBitmap(t), newServer(t), 0
	to.writer.Ask = func(ctx context.Context, database int, commands [][]any) ([]any, error) {
		sent += len(fmt.Sprint(commands))
		return to.server.Ask(ctx, database, commands)
	}
	for _, c := range []struct {
		change string
		most   int
	}{
		{"STRLEN k", 1 << 20},
		{"COPY k shorter", 0},
		{"SETBIT k 8000000 1", 200},
		{"SETBIT k 270000001 0", 200},
		{"PERSIST k", 200},
		{"SETBIT k 4000000000 1", 200},
		{"SETBIT k 4294967295 0", 200},
		{"COPY shorter k REPLACE", 1 << 20},
		{"SET k short", 200},
		{"RENAME shorter k", 1 << 20},
	} {
		ask(t, from, c.change)
		sent = 0
		target := withUsualBound(to)
		d := keycopy.Differ{From: &keycopy.Reader{Ask: from.in(0), Target: target}, To: &keycopy.Reader{Ask: target}, Writer: &to.writer, Same: func() {}}
		d.From.Names = func(_ context.Context, yield func([]string) error) error { return yield([]string{"k"}) }
		err := errors.Join(d.From.Each(t.Context(), func(k *keycopy.Key) error { return d.Add(t.Context(), k) }), d.Flush(t.Context()))
		if err != nil || sent > c.most {
			t.Errorf("after %s, the copy writes %d bytes: %v", c.change, sent, err)
		}
		wantSameBitmaps(t, c.change, from, to)
	}
}

// The first parts of a bitmap do not pass for all of it.
func TestABitmapThatIsReplacedIsReadAgain(t *testing.T) {
	from, to := newBitmap(t), newServer(t)
	err := from.each(t.Context(), Visitor{Key: func(k *keycopy.Key) error {
		ask(t, from, "SET k short")
		return to.writer.Write(t.Context(), k)
	}})
	if err != nil {
		t.Fatal(err)
	}
	wantSameBitmaps(t, "SET", from, to)
}
