package keycopy

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var errTooLong = ReplyError("ERR the reply would take more than 53477376 bytes; ask for fewer elements at a time")

// A list of the longest values is read although the server returns only one of them at a time.
func TestAListOfTheLongestValuesIsRead(t *testing.T) {
	var all, got []string
	for i := range 30 {
		all = append(all, fmt.Sprint(i))
	}
	r := Reader{Ask: func(_ context.Context, commands [][]any) (replies []any, err error) {
		for _, c := range commands {
			switch c[0] {
			case "TYPE":
				replies = append(replies, "list")
			case "LRANGE":
				first, last := c[2].(int), min(c[3].(int), len(all)-1)
				if last > first {
					replies = append(replies, errTooLong)
					continue
				}
				part := []any{}
				for _, e := range all[first : last+1] {
					part = append(part, e)
				}
				replies = append(replies, part)
			default:
				replies = append(replies, int64(-1))
			}
		}
		return replies, nil
	}}
	err := r.readAll(t.Context(), []string{"l"}, func(k *Key) error {
		got = append(got, k.Elements...)
		return nil
	})
	if err != nil || !slices.Equal(got, all) {
		t.Errorf("%v; read %q", err, got)
	}
}

// A comparison works although the values of the other server are much larger than expected.
func TestLargerValuesAreCompared(t *testing.T) {
	r := Reader{Ask: func(_ context.Context, commands [][]any) (replies []any, err error) {
		for _, c := range commands {
			if len(c) > 5 {
				replies = append(replies, errTooLong)
				continue
			}
			replies = append(replies, c[2:])
		}
		return replies, nil
	}}
	k, want := &Key{Name: "h", Type: Hash}, []any{}
	for i := range 55 {
		k.Elements, want = append(k.Elements, fmt.Sprint(i), ""), append(want, fmt.Sprint(i))
	}
	if got, err := r.lookUp(t.Context(), k); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

// MEMORY USAGE estimates the size of a stream from a few entries. If the payload of DUMP shows that the stream is large, it is copied
// in parts, because the target may refuse the payload. The source may refuse DUMP, too.
func TestAnUnderestimatedStreamIsReadInParts(t *testing.T) {
	for _, payload := range []any{strings.Repeat("x", batchBytes+1), ReplyError("ERR the value takes more than 53477376 bytes")} {
		s := script{
			"TYPE s": {"stream"}, "PTTL s": {int64(-1)}, "MEMORY USAGE s": {int64(100)}, "DUMP s": {payload}, "XLEN s": {int64(1)},
			"XRANGE s - 1-1 COUNT 1": {[]any{[]any{"1-1", []any{"f", "v"}}}}, "XRANGE s 1-2 1-1 COUNT 1": {[]any{}},
			"XINFO STREAM s": {[]any{"last-generated-id", "1-1"}}, "XINFO GROUPS s": {[]any{}},
		}
		var got [][]string
		err := (&Reader{Ask: s.ask}).readAll(t.Context(), []string{"s"}, func(k *Key) error {
			got = append(got, k.Build...)
			return nil
		})
		if want := [][]string{{"XADD", "1-1", "f", "v"}, {"XSETID", "1-1"}}; err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%.99v: %v; read %q", payload, err, got)
		}
	}
}

// A user without the right to PERSIST can import, and is refused only once.
func TestCopiedNamesWithoutPERSIST(t *testing.T) {
	for _, refusal := range []string{"NOPERM User u has no permissions to run the 'persist' command", "ERR unknown command 'PERSIST'"} {
		var sent []any
		c := Copied{Name: "set", Write: func(_ context.Context, commands [][]any) ([]any, error) {
			replies := make([]any, len(commands))
			for i, command := range commands {
				if sent = append(sent, command[0]); command[0] == "PERSIST" {
					replies[i] = ReplyError(refusal)
				}
			}
			return replies, nil
		}}
		err := errors.Join(c.Add(t.Context(), 0, []string{"k"}), c.Remove(t.Context(), 0, []string{"k"}))
		if err != nil || fmt.Sprint(sent) != "[SADD PERSIST SADD PEXPIRE SREM PEXPIRE]" {
			t.Errorf("with %q, the commands are %v: %v", refusal, sent, err)
		}
	}
}

// An import can compare a set of copied keys at a promoted node of 0.7.0, which refuses SISMEMBER for it.
func TestMembersAreFoundWithoutSISMEMBER(t *testing.T) {
	c := Copied{Name: "set", Read: func(_ context.Context, commands [][]any) (replies []any, _ error) {
		for _, command := range commands {
			switch {
			case command[0] == "SISMEMBER":
				replies = append(replies, ReplyError("READONLY this cluster is no longer a standby"))
			case command[2] == "0:a":
				replies = append(replies, []any{int64(1)})
			default:
				replies = append(replies, []any{int64(0)})
			}
		}
		return replies, nil
	}}
	if found, err := c.Contains(t.Context(), 0, []string{"a", "b"}); err != nil || fmt.Sprint(found) != "[a]" {
		t.Errorf("the set has %q: %v", found, err)
	}
}
