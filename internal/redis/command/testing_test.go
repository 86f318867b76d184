package command_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// words splits a line into arguments at spaces.
func words(line string) [][]byte {
	var args [][]byte
	for _, w := range strings.Fields(line) {
		args = append(args, []byte(w))
	}
	return args
}

// run executes a client's command as a node does and returns the reply.
func run(v eval.View, args [][]byte) string {
	spec, refusal := command.Check(args, nil)
	if spec == nil {
		return string(refusal)
	}
	return string(evaluate(v, args, nil))
}

// eachRecord calls fn for each stored record of all databases. Meanwhile the database is selected.
func eachRecord(v *memview.View, fn func(key []byte, r record.Record) bool) {
	defer v.Select(v.Selected())
	for db := range uint8(record.Databases) {
		v.Select(db)
		v.Scan(0, 0, func(_ uint16, _ uint64, key []byte, r record.Record) bool { return fn(key, r) })
	}
}

// sweep removes at most limit expired keys of the selected database, as a replica does on request of the leader.
func sweep(v *memview.View, limit int) {
	var gone [][]byte
	v.Scan(0, 0, func(_ uint16, _ uint64, key []byte, r record.Record) bool {
		if r.Expired(v.Time) {
			gone = append(gone, key)
		}
		return len(gone) < limit
	})
	for _, key := range gone {
		v.Delete(key)
	}
}

// dump returns the live data of a View as text.
func dump(v *memview.View) string {
	var b strings.Builder
	eachRecord(v, func(key []byte, r record.Record) bool {
		if !r.Expired(v.Time) {
			fmt.Fprintf(&b, "%d %q %s %d %q\n", v.Selected(), key, r.Kind, r.ExpireAt, r.Value)
			if r.Elements != (record.Elements{}) {
				v.Elements(r.Elements).Scan(nil, nil, func(key, value []byte) bool {
					fmt.Fprintf(&b, "  %q %q\n", key, value)
					return true
				})
			}
		}
		return true
	})
	return b.String()
}

// oneReply reports whether b is exactly one RESP3 value, or the null array of RESP2.
func oneReply(b []byte) bool {
	rest, ok := cutReply(b)
	return ok && len(rest) == 0 || resp.IsNullArray(b)
}

func cutReply(b []byte) (rest []byte, ok bool) {
	i := bytes.Index(b, []byte("\r\n"))
	if i < 1 {
		return nil, false
	}
	n, err := strconv.Atoi(string(b[1:i]))
	kind, rest := b[0], b[i+2:]
	switch kind {
	case '+', '-', '_', ',', '#':
		return rest, !bytes.ContainsAny(b[:i], "\r\n")
	case ':':
		return rest, err == nil
	case '$':
		if err != nil || n < 0 || len(rest) < n+2 || rest[n] != '\r' || rest[n+1] != '\n' {
			return nil, false
		}
		return rest[n+2:], true
	case '*', '~', '%':
		if kind == '*' && n == -1 && err == nil { // a null in RESP2
			return rest, true
		}
		if err != nil || n < 0 {
			return nil, false
		}
		if kind == '%' {
			n *= 2
		}
		for range n {
			if rest, ok = cutReply(rest); !ok {
				return nil, false
			}
		}
		return rest, true
	}
	return nil, false
}

// evaluate executes a command that a tablet knows.
func evaluate(v eval.View, args [][]byte, out []byte) []byte {
	return command.Evaluate(v, command.Resolve(args), args, out)
}
