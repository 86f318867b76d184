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

// copyOfK brings the key k of one server to the state of another, which it reads with a function.
func copyOfK(t *testing.T, from keycopy.Ask, to server) {
	t.Helper()
	d := keycopy.Differ{From: &keycopy.Reader{Ask: from}, To: &keycopy.Reader{Ask: to.in(0)}, Writer: &to.writer, Same: func() {}}
	d.From.Names = func(_ context.Context, yield func([]string) error) error { return yield([]string{"k"}) }
	if err := errors.Join(d.From.Each(t.Context(), func(k *keycopy.Key) error { return d.Add(t.Context(), k) }), d.Flush(t.Context())); err != nil {
		t.Fatal(err)
	}
}

// The source changes the shape of a sketch while a copy reads it. The chunks that the copy has not read are not zeros.
func TestACopyReadsAChangedSketchAgain(t *testing.T) {
	for reserve, changes := range map[string][]string{
		"TOPK.RESERVE k 5 400000 2 0.9; TOPK.ADD k a b":  {"TOPK.ADD k " + strings.Repeat("x", 5000)},
		"BF.RESERVE k 0.01 4000000; BF.MADD k a b c d e": {"BF.RESERVE n 0.01 4500000", "BF.MADD n a b c d e", "RENAME n k"},
	} {
		from, to := newServer(t), newServer(t)
		ask(t, from, strings.Split(reserve, "; ")...)
		copyOfK(t, from.in(0), to)
		headers := 0
		copyOfK(t, func(ctx context.Context, commands [][]any) ([]any, error) {
			replies, err := from.in(0)(ctx, commands)
			if c := commands[0]; strings.HasSuffix(fmt.Sprint(c[0]), ".SCANDUMP") && c[2] == "0" {
				if headers++; headers == 2 { // that of the comparison
					ask(t, from, changes...)
				}
			}
			return replies, err
		}, to)
		if same := ask(t, to, "DUMP k") == ask(t, from, "DUMP k"); !same || headers < 2 {
			t.Errorf("%s: the copy has read %d headers, and is equal: %v", reserve, headers, same)
		}
	}
}

// A sketch takes a new header only if its bytes keep their meaning. Otherwise it would deny its items.
func TestANewHeaderKeepsTheLayers(t *testing.T) {
	for _, c := range []struct {
		old, add string
		others   []string
	}{
		{"BF.RESERVE %s 0.01 4", "BF.MADD %s", []string{"BF.RESERVE %s 0.01 400", "BF.RESERVE %s 0.001 4"}},
		{"CF.RESERVE %s 4", "CF.INSERT %s ITEMS", []string{"CF.RESERVE %s 400", "CF.RESERVE %s 8 BUCKETSIZE 4"}},
		{"CMS.INITBYDIM %s 4 2", "CMS.INCRBY %s", []string{"CMS.INITBYDIM %s 8 2", "CMS.INITBYDIM %s 2 4"}},
		{"TOPK.RESERVE %s 2 8 2 0.9", "TOPK.ADD %s " + strings.Repeat("x", 5000), []string{"TOPK.RESERVE %s 3 8 2 0.9", "TOPK.RESERVE %s 2 9 2 0.9"}},
	} {
		s := newServer(t)
		prefix, _, _ := strings.Cut(c.old, ".")
		takes := func(key, from string) bool {
			chunk, _ := s.must(prefix+".SCANDUMP", from, "0").([]any)
			_, refusal, err := s.do(t.Context(), 0, prefix+".LOADCHUNK", key, "-1", chunk[1])
			if err != nil {
				t.Fatal(err)
			}
			return refusal == nil
		}
		ask(t, s, fmt.Sprintf(c.old, "k"), fmt.Sprintf(c.old, "grown"), fmt.Sprintf(c.add, "grown")+" 1 2 3 4 5 6 7 8 9 10 11 12")
		for _, other := range c.others {
			if ask(t, s, "DEL other", fmt.Sprintf(other, "other")); takes("k", "other") {
				t.Errorf("%s takes the header of %s", c.old, other)
			}
		}
		if prefix != "CMS" && takes("grown", "k") {
			t.Errorf("%s takes the header from before its growth", c.old)
		}
		if !takes("k", "grown") {
			t.Errorf("%s refuses the header from after its growth", c.old)
		}
	}
}
