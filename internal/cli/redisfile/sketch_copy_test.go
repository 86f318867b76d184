package redisfile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// While a standby copies a large filter, it never denies an item that it had, and it writes only the bytes that differ.
func TestACopyFollowsALargeFilter(t *testing.T) {
	for _, reserve := range []string{"BF.RESERVE k 0.01 4000000", "CF.RESERVE k 5000000"} {
		t.Run(reserve, func(t *testing.T) {
			prefix, from, to := reserve[:2], newServer(t), newServer(t)
			items := func(first, n int) (list string) {
				for i := range n {
					list += fmt.Sprint(" e", first+i)
				}
				return list
			}
			known, sent := "", 0
			to.writer.Ask = func(ctx context.Context, database int, commands [][]any) (replies []any, err error) {
				sent += len(fmt.Sprint(commands))
				for len(commands) > 0 && err == nil {
					n := 1
					if commands[0][0] == "MULTI" {
						n += slices.IndexFunc(commands, func(c []any) bool { return c[0] == "EXEC" })
					}
					var some []any
					some, err = to.server.Ask(ctx, database, commands[:n])
					if known != "" && strings.Contains(ask(t, to, prefix+".MEXISTS k"+known), "0") {
						t.Fatalf("after %s, the copy denies an item", commands[0][0])
					}
					replies, commands = append(replies, some...), commands[n:]
				}
				return replies, err
			}
			renew := func(change string, most int) {
				t.Helper()
				ask(t, from, change)
				sent = 0
				d := keycopy.Differ{From: &keycopy.Reader{Ask: from.in(0)}, To: &keycopy.Reader{Ask: to.in(0)}, Writer: &to.writer, Same: func() {}}
				d.From.Names = func(_ context.Context, yield func([]string) error) error { return yield([]string{"k"}) }
				if err := errors.Join(d.From.Each(t.Context(), func(k *keycopy.Key) error { return d.Add(t.Context(), k) }), d.Flush(t.Context())); err != nil || sent > most {
					t.Fatalf("after %.30s, the copy writes %d bytes: %v", change, sent, err)
				}
				if ask(t, to, "DUMP k") != ask(t, from, "DUMP k") {
					t.Fatalf("after %.30s, the copy differs", change)
				}
			}
			ask(t, from, reserve)
			renew(prefix+".INSERT k ITEMS"+items(0, 100), 9<<20)
			known = items(0, 100)
			renew(prefix+".INSERT k ITEMS"+items(100, 15), 8<<10)
			renew("EXISTS k", 0)

			known = ""
			ask(t, from, "DEL k")
			renew(reserve, 64<<10)
			ask(t, from, "DEL k")
			renew(strings.TrimSuffix(reserve, "00000")+"90000", 1<<20) // a smaller one
		})
	}
}
