package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
)

// The replicas of format 2 answer a later option with these errors. One that answered otherwise would diverge from them.
func TestFormat2RefusesLaterOptionsAsItsReleaseDoes(t *testing.T) {
	const syntax, streamID = "-ERR syntax error\r\n", "-ERR Invalid stream ID specified as stream command argument\r\n"
	for line, want := range map[string]string{
		"set k v ifne a": syntax, "set k v ifdeq 0123456789abcdef": syntax, "set k v ifdne a get": syntax,
		"bitop diff d a b": syntax, "bitop diff1 d a": syntax, "bitop andor d a b": syntax, "bitop one d a": syntax,
		"zunion 1 z aggregate count": syntax, "zinterstore d 1 z weights 2 aggregate count": syntax,
		"geosearch z bypolygon 3 0 0 1 0 1 1": syntax, "geosearchstore d z asc bypolygon 3 0 0 1 0 1 1": syntax,
		"xadd s keepref * f v": streamID, "xadd s maxlen 1 acked * f v": streamID, "xadd s idmp p a * f v": streamID, "xadd s idmpauto p * f v": streamID,
		"xtrim s maxlen 0 delref": syntax, "xreadgroup group g c claim 0 streams s >": syntax,
	} {
		args, view := words(line), &memview.View{Rules: format.Streams3.Since - 1}
		if got := run(view, args); got != want || view.Changes > 0 {
			t.Errorf("%s in format 2: %q after %d changes, want %q", line, got, view.Changes, want)
		}
		if needs := command.Resolve(args).Needs(args); needs != 3 {
			t.Errorf("%s needs format %d, want 3", line, needs)
		}
	}
}

// A key, a member or a field may be named like a later option. Programs with such names work in an older cluster as before.
func TestNamesAreNoLaterOptions(t *testing.T) {
	for _, line := range []string{
		"set ifne ifne", "set k v ifeq ifne", "bitop and diff one", "zunion 2 aggregate count", "zunionstore aggregate 1 count",
		"geosearch bypolygon frommember bypolygon byradius 1 m", "xadd acked * idmp delref", "xtrim acked maxlen 1",
		"xreadgroup group claim claim streams claim >",
	} {
		if args := words(line); command.Resolve(args).Needs(args) != format.Oldest {
			t.Errorf("%s needs a later format", line)
		}
	}
}

// A command that needs format 3 is an error without effect in format 2. No other command fails in format 2 alone.
func TestTheTableKnowsWhatNeedsFormat3(t *testing.T) {
	later := 0
	for _, group := range allGroups {
		commands := gen.New(gen.Config{Seed: 1, Now: 1_000_000, MaxValue: 4096, Group: group, UpTo: 3})
		view := &memview.View{Time: 1_000_000, Max: 4096}
		for range 2000 {
			args, changes := commands.Next(), view.Changes
			s := command.Resolve(args)
			if s == nil || s.IsScript() {
				continue
			}
			view.Rules = format.Streams3.Since - 1
			reply := run(view, args)
			switch view.Rules = format.Streams3.Since; {
			case s.Needs(args) == format.Streams3.Since:
				later++
				if view.Changes != changes || reply[0] != '-' {
					t.Fatalf("%s in format 2: %.100q", gen.Format(args), reply)
				}
			case reply[0] == '-' && run(view, args)[0] != '-':
				t.Fatalf("%s works only in format 3, but the table does not tell", gen.Format(args))
			}
		}
	}
	if later < 500 {
		t.Errorf("%d commands needed format 3: the test checks too little", later)
	}
}

// lines runs commands, and returns the words of the last reply without the lengths of its strings and arrays.
func lines(t *testing.T, view *memview.View, commands ...string) (reply string) {
	t.Helper()
	for _, line := range commands {
		if reply = run(view, words(line)); reply[0] == '-' {
			t.Fatalf("%.80s: %s", line, reply)
		}
	}
	return strings.Join(slices.DeleteFunc(strings.Fields(reply), func(w string) bool { return strings.ContainsAny(w[:1], "$*%") }), " ")
}

// A stream forgets a message after its time, also the space for it. Otherwise producers with random names would fill the disk.
func TestMessagesOfProducersExpire(t *testing.T) {
	view := &memview.View{Time: 1_000_000}
	for i := range 20 {
		lines(t, view, fmt.Sprintf("xadd s idmp p%d m * f v", i))
	}
	view.Time += 99_999
	if got := lines(t, view, "xadd s idmp p3 m * f v"); got != "1000000-3" {
		t.Errorf("a message that comes again in time becomes the entry %s", got)
	}
	view.Time++
	if got := lines(t, view, "xadd s idmp p19 m * f v"); got != "1100000-0" {
		t.Errorf("a message that comes again too late is the entry %s", got)
	}
	if got := lines(t, view, "xadd s * f v", "xadd s * f v", "xinfo stream s"); !strings.Contains(got, "pids-tracked :1 iids-tracked :1 iids-added :21") {
		t.Errorf("the expired messages stay: %s", got)
	}
}

// A consumer that claims does not read all pending entries of its group, and none escapes it.
func TestClaimingCostsWhatItReturns(t *testing.T) {
	const entries, claim = 10_000, "xreadgroup group g other count 1 claim 500 streams s >"
	view := &memview.View{Time: 1_000_000, Rules: format.Streams3.Since - 1}
	for i := range entries {
		lines(t, view, fmt.Sprintf("xadd s %d f v", i+1))
	}
	lines(t, view, "xgroup create s g 0", "xreadgroup group g c streams s >")
	view.Rules = format.Streams3.Since
	lines(t, view, "xclaim s g c 0 9999 idle 600", "xnack s g fail ids 1 10000")
	var got []string
	for range 5 {
		got = append(got, lines(t, view, claim))
	}
	if want := []string{"", "", "s 10000-0 f v :1000000 :1", "s 9999-0 f v :600 :2", ""}; !slices.Equal(got, want) {
		t.Errorf("the first claims return %q, want %q", got, want)
	}
	if got := string(evaluate(view, words("_claimable 1 0 1 s > 500 g"), nil)); got != ":-500\r\n" {
		t.Errorf("a waiting client is told %q, want the time until an entry is idle", got)
	}
	view.Time += 500
	lines(t, view, "xtrim s maxlen 10", claim, claim)
	if got := lines(t, view, claim); got != "s 9991-0 f v :500 :1" {
		t.Errorf("behind the deleted entries, a claim returns %q", got)
	}
	before := view.Reads
	if lines(t, view, claim); view.Reads-before > 50 {
		t.Errorf("a claim of one entry reads %d pages", view.Reads-before)
	}
}

// Trimming with ACKED keeps every entry that a group still needs, also among more entries than it finds at a time.
func TestTrimmingKeepsWhatGroupsNeed(t *testing.T) {
	view := &memview.View{}
	for i := range 1000 {
		lines(t, view, fmt.Sprintf("xadd s %d f v", i+1))
	}
	lines(t, view, "xgroup create s g 0", "xgroup create s h 998", "xreadgroup group g c noack streams s >", "xclaim s g c 0 7 500 force")
	if got, want := lines(t, view, "xtrim s maxlen 0 acked", "xrange s - +"), "7-0 f v 500-0 f v 999-0 f v 1000-0 f v"; got != want {
		t.Errorf("%s are left, want %s", got, want)
	}
	if got := lines(t, view, "xtrim s minid 500 delref", "xpending s g"); got != ":1 500-0 500-0 c 1" {
		t.Errorf("after DELREF, the pending entries are %s", got)
	}
}

// A restored stream still knows its producers' messages and its released entries, also from several parts of a backup. A tablet of format 2
// refuses such parts, as its release does.
func TestABackupHasProducersAndReleases(t *testing.T) {
	from, to := &memview.View{Time: 1_000_000}, &memview.View{Time: 1_000_000}
	lines(t, from, "xgroup create s g 0 mkstream", "xcfgset s idmp-maxsize 500", "xadd s * f v", "xadd s * f v", "xnack s g fatal ids 2 1000000-1 1000000-0 force")
	for i := range 300 {
		lines(t, from, fmt.Sprintf("xidmprecord s p%d %d%s 1000000-%d", i%3, i, strings.Repeat("x", 3000), i%2))
	}
	r, _ := from.Get([]byte("s"))
	streams := command.Types()[slices.IndexFunc(command.Types(), func(kind *eval.Type) bool { return kind.Kind == r.Kind })]
	var at [4]uint64
	var b parts.Builder
	n := uint64(0)
	for last := false; !last; n++ {
		b.Begin(parts.Stream, n, 0)
		last = streams.NextPart(from, []byte("s"), &r, &b, &at)
		part := slices.Clone(b.End(last))
		p, err := parts.Parse(part)
		if err != nil || streams.AddPart(to, []byte("s"), &p) != "" {
			t.Fatalf("part %d cannot be stored: %v", n, err)
		}
		store := append(words("quord.store s 0"), part)
		if got := run(&memview.View{Rules: 2}, store); got != "-ERR the elements of a value are damaged\r\n" || command.Resolve(store).Needs(store) != 3 {
			t.Errorf("part %d in format 2: %q", n, got)
		}
	}
	if n < 3 || run(from, words("dump s")) != run(to, words("dump s")) {
		t.Errorf("after %d parts the stream is %s, want %s", n, lines(t, to, "xinfo stream s full"), lines(t, from, "xinfo stream s full"))
	}
}

// A polygon with many vertices around many places is refused, before it holds up its tablet for seconds.
func TestTheWorkOfAPolygonIsBounded(t *testing.T) {
	view := &memview.View{}
	for i := range 3000 {
		lines(t, view, fmt.Sprintf("geoadd g 1 %f m%d", 1+float64(i)/1e4, i))
	}
	search := func(vertices int) string {
		return run(view, words(fmt.Sprintf("geosearch g count 1 bypolygon %d 0 0 2 0%s", vertices, strings.Repeat(" 1 5", vertices-2))))
	}
	if got := search(100); !strings.HasPrefix(got, "*1\r\n") {
		t.Errorf("a small polygon finds %q", got)
	}
	if got := search(50_000); !strings.Contains(got, "use fewer vertices") {
		t.Errorf("a large polygon finds %q", got)
	}
}
