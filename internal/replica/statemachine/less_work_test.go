package statemachine

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// aroundRule evaluates commands in the format before a rule, and in that of the rule.
type aroundRule struct {
	t             *testing.T
	before, after *writeView
}

func newAroundRule(t *testing.T, rule *format.Rule) aroundRule {
	view := func(f format.Number) *writeView {
		tx := &Tx{store: memstore.New(), maxCommand: maxCommandBytes}
		return NewData(slot.All).newWriteView(&ApplyContext{Tx: tx, Index: 1, Time: someTime, MaxValue: 1 << 25, Format: f})
	}
	return aroundRule{t, view(rule.Since - 1), view(rule.Since)}
}

// do checks that a command has the same reply in both formats, and counts no more work in the later one. It returns both counts.
func (a aroundRule) do(c request.Command) (before, after int) {
	a.t.Helper()
	a.before.work, a.after.work = 0, 0
	got, want := string(a.after.evaluateAt(&c, someTime)), string(a.before.evaluateAt(&c, someTime))
	if got != want || got[0] == '-' || a.after.work > a.before.work {
		a.t.Fatalf("%.20q: got %.200q with the work %d, want %.200q with at most %d", c.Args[:min(len(c.Args), 9)], got, a.after.work, want, a.before.work)
	}
	return a.before.work, a.after.work
}

func (a aroundRule) dof(line string, args ...any) (before, after int) {
	a.t.Helper()
	return a.do(commandOf(fmt.Sprintf(line, args...)))
}

// A search from the end of a list finds the same elements as one through all of it.
func TestListsFromTheEndGiveTheSameResults(t *testing.T) {
	for _, n := range []int{1, 128, 129, 700} {
		a, push := newAroundRule(t, format.ListsFromTheEnd), "RPUSH l"
		for i := range n {
			push += fmt.Sprint(" ", i*i%11)
		}
		a.dof("%s %s", push, strings.Repeat("x", 3*n))
		for _, rank := range []int{-1, -2, -100, math.MinInt64} {
			for _, options := range []string{"", "COUNT 0", "COUNT 2", "MAXLEN 1", "COUNT 0 MAXLEN 30", "COUNT 9 MAXLEN 1000"} {
				for value := range 3 {
					a.dof("LPOS l %d RANK %d %s", value, rank, options)
				}
			}
		}
		for _, count := range []int{-1, -3, -50, math.MinInt64} {
			for value := range 3 {
				a.dof("LREM l %d %d", count, value)
				a.dof("LRANGE l 0 -1")
			}
		}
	}
}

// BullMQ ends each job with LREM -1. Its cost must not grow with the other active jobs. Older formats still count all of them.
func TestListsFromTheEndReadOnlyTheEnd(t *testing.T) {
	const n = 20_000
	a := newAroundRule(t, format.ListsFromTheEnd)
	a.dof("RPUSH l %s job job newer", strings.Repeat("other ", n))
	all, _ := a.dof("LPOS l absent")
	for _, line := range []string{"LPOS l job RANK -2", "LREM l -1 job"} {
		if before, after := a.dof("%s", line); before < all || after > all/100 {
			t.Errorf("%s counts %d, and %d in the format before; all elements count %d", line, after, before, all)
		}
	}
}

func streamPayload(last uint64, times ...uint64) string {
	return string(rdb.AppendStream(nil, &rdb.StreamInfo{Last: rdb.StreamID{Time: last}, Added: uint64(len(times))}, func(yield func(rdb.StreamEntry) bool) {
		for _, at := range times {
			if !yield(rdb.StreamEntry{ID: rdb.StreamID{Time: at}, Fields: [][]byte{[]byte("f"), make([]byte, at%40+at%97/96*3000)}}) {
				return
			}
		}
	}))
}

// A stream that RESTORE has built in whole pages reads and changes like one that has grown.
func TestBuiltStreams(t *testing.T) {
	for _, n := range []uint64{0, 1, 50, 5000} {
		a, times := newAroundRule(t, format.BuiltStreams), make([]uint64, n)
		for i := range n {
			times[i] = i + 1
		}
		if before, after := a.do(words("RESTORE", "s", "0", streamPayload(n, times...))); n == 5000 && after >= before {
			t.Errorf("RESTORE counts %d, and %d in the format before", after, before)
		}
		for _, line := range []string{
			"XLEN s", "XRANGE s 30 40", "XREVRANGE s + - COUNT 3", "XADD s 9000-1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c COUNT 100 STREAMS s >",
			"XDEL s 1-0 40-0", "XTRIM s MAXLEN 4000", "XRANGE s - +", "DUMP s",
		} {
			c := commandOf(line)
			if got, want := a.after.evaluateAt(&c, someTime), a.before.evaluateAt(&c, someTime); !slices.Equal(got, want) || got[0] == '-' {
				t.Fatalf("%d entries, %s: got %.200q, want %.200q", n, line, got, want)
			}
		}
	}
}

// The parser of payloads lets the ID 0-0 repeat. A tree must not get that key twice.
func TestABuiltStreamHasEachIDOnce(t *testing.T) {
	v := newAroundRule(t, format.BuiltStreams).after
	restore, length := words("RESTORE", "s", "0", streamPayload(1, 0, 0, 1)), words("XLEN", "s")
	if got := string(v.evaluateAt(&restore, someTime)) + string(v.evaluateAt(&length, someTime)); got != "+OK\r\n:2\r\n" {
		t.Errorf("got %q", got)
	}
}
