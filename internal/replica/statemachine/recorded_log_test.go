package statemachine_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// recording holds log entries with the effects that they had in the release of a format.
// test/upgrade/record.sh writes it, with the code of that release. The file is compressed with gzip; numbers are
// uvarint, and texts have their length before them:
//
//	names of the commands that a tablet evaluates; names of the other commands
//	'c' name                      a chapter begins, with an empty store and one tablet of format 1
//	'u' name                      the same, for a chapter without a meter: its work is 0
//	'e' tablet, entry, number of replies, each reply (abridge), summary, work, State.Changes, checksum of the State
//	's' checksum of the store     the chapter ends
type recording struct {
	evaluated, others []string
	chapters          []chapter
}

type chapter struct {
	name    string
	metered bool
	entries []recordedEntry
	store   uint32
}

type recordedEntry struct {
	tablet  uint32
	encoded []byte
	effect
}

// effect is everything about an entry on which replicas must agree.
type effect struct {
	replies        [][]byte
	summary        string
	work           int
	changes, state uint32
}

// releases has a row for each released format.
var releases = []release{
	{format: 1, lastKind: statemachine.MoveElements},
	{format: 2, lastKind: statemachine.RemoveStamps},
	{format: 3, lastKind: statemachine.SetHistory},
	{format: 4, lastKind: statemachine.SetHistory},
	{format: 5, lastKind: statemachine.SetHistory},
	{format: 6, lastKind: statemachine.SetHistory},
	{format: 7, lastKind: statemachine.SetHistory},
}

type release struct {
	format   format.Number
	lastKind statemachine.Kind
}

// eachRelease runs a subtest with the recording of each release.
func eachRelease(t *testing.T, test func(*testing.T, release, *recording)) {
	for _, of := range short.Choose(releases, releases[len(releases)-1:]) {
		t.Run(fmt.Sprint("format ", of.format), func(t *testing.T) {
			r, err := loadRecording(of.format)
			if err != nil {
				t.Fatal(err)
			}
			test(t, of, r)
		})
	}
}

func loadRecording(f format.Number) (*recording, error) {
	compressed, err := os.ReadFile(fmt.Sprintf("testdata/format%d.log.gz", f))
	if err != nil {
		return nil, err
	}
	z, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(z)
	if err != nil {
		return nil, err
	}
	r := codec.NewReader(b)
	all := &recording{evaluated: strings.Fields(string(r.Blob())), others: strings.Fields(string(r.Blob()))}
	for kind := r.Byte(); kind == 'c' || kind == 'u'; kind = r.Byte() {
		c := chapter{name: string(r.Blob()), metered: kind == 'c'}
		for r.Byte() == 'e' {
			e := recordedEntry{tablet: r.Uvarint32(), encoded: r.Blob()}
			for range r.Count(1) {
				e.replies = append(e.replies, r.Blob())
			}
			e.summary, e.work, e.changes, e.state = string(r.Blob()), int(r.Uvarint()), r.Uvarint32(), r.Uvarint32()
			c.entries = append(c.entries, e)
		}
		c.store = r.Uvarint32()
		all.chapters = append(all.chapters, c)
		if r.Done() {
			return all, nil
		}
	}
	return nil, fmt.Errorf("the recording is damaged after %d chapters", len(all.chapters))
}

// Replicas of two releases that evaluate an entry differently diverge, and the minority loses its data. If this test
// fails, a change needs a gate that keeps the old behaviour in the released formats. The recording is never the thing
// to correct.
func TestLogsAreEvaluatedAsByTheirReleases(t *testing.T) { eachRelease(t, replay) }

func replay(t *testing.T, _ release, r *recording) {
	for _, c := range r.chapters {
		t.Run(c.name, func(t *testing.T) {
			p := newPlayer(t, c.metered)
			for i, want := range c.entries {
				e := decode(t, want.encoded)
				got := p.apply(want.tablet, &e)
				if difference := got.differenceTo(&want.effect, e.Commands); difference != "" {
					t.Fatalf("tablet %d, entry %d of kind %d at time %d: %s", want.tablet, p.tablets[want.tablet].index, e.Kind, e.Time, difference)
				}
				if i%7 == 0 || i%11 == 0 { // the release has flushed after each entry, which must not matter
					p.flush()
				}
			}
			if got := p.checksum(); got != c.store {
				t.Errorf("the store has the checksum %08x at the end, and had %08x", got, c.store)
			}
		})
	}
}

// A command that only fails in the recording could change unnoticed.
func TestLogsHaveEveryCommandAndKindOfEntry(t *testing.T) { eachRelease(t, checkCoverage) }

func checkCoverage(t *testing.T, of release, r *recording) {
	succeeded, kinds := map[string]bool{}, map[statemachine.Kind]bool{}
	for _, c := range r.chapters {
		for _, recorded := range c.entries {
			e := decode(t, recorded.encoded)
			kinds[e.Kind] = true
			for i, reply := range recorded.replies {
				c := e.Commands[i]
				if emitted, rest := command.CutEffect(reply); emitted != nil {
					reply = rest
				}
				if c.Spec == nil || reply[0] == '-' || bytes.Contains(reply, []byte("\r\n-ERR ")) {
					continue
				}
				succeeded[c.Spec.FullName()] = true
				if c.Spec.Flags&eval.Nested != 0 && bytes.HasPrefix(reply, []byte("*1\r\n")) && reply[len("*1\r\n")] != '-' {
					c.Each(func(s *eval.Spec, _ uint8, _ [][]byte) { succeeded[s.FullName()] = true })
				}
			}
		}
	}
	succeeded["object|freq"] = true // it always fails
	for _, name := range r.evaluated {
		if !succeeded[name] {
			t.Errorf("%s never succeeds in the recording", name)
		}
	}
	for kind := statemachine.Write; kind <= of.lastKind; kind++ {
		if !kinds[kind] {
			t.Errorf("the recording has no entry of kind %d", kind)
		}
	}
}

// The recording cannot name every command that a later release adds. A script of a released format must find none of them.
func TestScriptsKnowOnlyTheCommandsOfTheirFormat(t *testing.T) { eachRelease(t, checkKnownCommands) }

func checkKnownCommands(t *testing.T, of release, r *recording) {
	p := newPlayer(t, false)
	p.tablets[0].state.RaiseFormat(of.format)
	number := uint64(0)
	for _, container := range command.List() {
		for _, s := range append([]*eval.Spec{container}, container.Subcommands...) {
			args := [][]byte{[]byte("eval"), []byte("return redis.pcall(unpack(ARGV))"), []byte("0")}
			args = append(args, bytes.Split([]byte(s.FullName()), []byte("|"))...)
			number++
			got := p.apply(0, &statemachine.Entry{
				Kind: statemachine.Write, ID: statemachine.RequestID{Number: number, Low: number}, MaxValue: 1 << 20,
				Commands: []request.Command{request.NewCommand(args...)},
			}).replies[0]
			known := slices.Contains(r.evaluated, s.FullName()) || slices.Contains(r.others, s.FullName())
			if unknown := bytes.HasPrefix(got, []byte("-ERR Unknown Redis command called from script")); unknown == known {
				t.Errorf("%s (in the release: %t) answers a script with %q", s.FullName(), known, got)
			}
		}
	}
}

func decode(t *testing.T, encoded []byte) statemachine.Entry {
	t.Helper()
	e, err := statemachine.DecodeEntry(encoded, new(statemachine.CommandBuffer))
	if err != nil {
		t.Fatalf("entry %.100q: %v", encoded, err)
	}
	if !bytes.Equal(e.Encode(), encoded) {
		t.Fatalf("entry %.100q is now encoded as %.100q", encoded, e.Encode())
	}
	return e
}

// differenceTo describes the first difference to the recorded effect of an entry, or returns "".
func (got *effect) differenceTo(want *effect, commands []request.Command) string {
	for i := range min(len(got.replies), len(want.replies)) {
		if !bytes.Equal(got.replies[i], want.replies[i]) {
			return fmt.Sprintf("command %d\n\t%.1000s\nreplies\n\t%q\nand in the release\n\t%q", i+1, gen.Format(commands[i].Args), got.replies[i], want.replies[i])
		}
	}
	var difference string
	switch {
	case len(got.replies) != len(want.replies):
		difference = fmt.Sprintf("%d commands are executed, and in the release %d", len(got.replies), len(want.replies))
	case got.summary != want.summary:
		difference = fmt.Sprintf("%s; in the release %s", got.summary, want.summary)
	case got.changes != want.changes:
		difference = "other bytes are stored than in the release, or in another order"
	case got.work != want.work:
		difference = fmt.Sprintf("the work is %d, and in the release %d, so limits would be reached at another command", got.work, want.work)
	case got.state != want.state:
		difference = "the encoded State is another than in the release"
	default:
		return ""
	}
	for _, c := range commands[:min(len(commands), 20)] {
		difference += fmt.Sprintf("\n\t%.400s", gen.Format(c.Args))
	}
	return difference
}

// abridge returns a short reply, and of a long one its beginning, its length and its checksum.
func abridge(reply []byte) []byte {
	keep := 48
	if len(reply) > 0 && reply[0] == '-' {
		keep = 200
	}
	if len(reply) <= keep+24 {
		return reply
	}
	return fmt.Appendf(nil, "%s... %d bytes, %08x", reply[:keep], len(reply), crc32.ChecksumIEEE(reply))
}

// player applies the entries of a chapter to tablets.
type player struct {
	t       *testing.T
	store   *memstore.Store
	tablets map[uint32]*playedTablet
	metered bool
	work    int // of the last write
}

type playedTablet struct {
	index   uint64
	state   *statemachine.State
	applier *statemachine.Applier
}

func newPlayer(t *testing.T, metered bool) *player {
	p := &player{t: t, metered: metered, store: memstore.New(), tablets: map[uint32]*playedTablet{}}
	state := statemachine.NewState(slot.All, 0)
	p.open(0, &state)
	return p
}

func (p *player) open(index uint64, state *statemachine.State) {
	id := uint32(state.Slots().First)
	machine := state.MachineFor(statemachine.NewData(slot.All))
	if p.metered {
		machine = state.MachineFor(meter{statemachine.NewData(slot.All), &p.work})
	}
	p.tablets[id] = &playedTablet{index, state, statemachine.NewApplier(id, machine, p.store, state, new(statemachine.LongValues), nil)}
}

func (p *player) apply(id uint32, e *statemachine.Entry) effect {
	tablet := p.tablets[id]
	tablet.index++
	p.work = 0
	r, err := tablet.applier.Apply(tablet.index, e, false)
	if err != nil {
		p.t.Fatalf("tablet %d, entry %d: %v", id, tablet.index, err)
	}
	if e.Kind == statemachine.Split {
		p.split(tablet, e)
	}
	s := tablet.state
	got := effect{
		summary: fmt.Sprintf("outcome %d, expired %d, more %t, evicted %d", r.Outcome, r.Expired, r.MoreExpired, r.Evicted),
		work:    p.work, changes: s.Changes, state: crc32.ChecksumIEEE(s.AppendPartition(s.Append(nil))),
	}
	for _, reply := range r.Replies {
		got.replies = append(got.replies, abridge(reply))
	}
	return got
}

func (p *player) split(tablet *playedTablet, e *statemachine.Entry) {
	order, err := e.SplitOrder()
	if err != nil {
		p.t.Fatalf("entry %d: %v", tablet.index, err)
	}
	if upper, _ := tablet.applier.Split(&order); upper != nil {
		p.flush()
		p.open(tablet.index, tablet.state)
		p.open(tablet.index, upper)
	}
}

func (p *player) flush() {
	for _, tablet := range p.tablets {
		ops, err := tablet.applier.Flush(nil)
		if err == nil {
			_, err = p.store.Apply(&kv.Write{State: ops}, false)
		}
		if err != nil {
			p.t.Fatal(err)
		}
	}
}

// checksum returns the checksum of all stored keys and values.
func (p *player) checksum() (sum uint32) {
	p.flush()
	err := p.store.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		sum = crc32.Update(sum, crc32.IEEETable, codec.AppendBlob(codec.AppendBlob(nil, key), value))
		return true
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return sum
}

// meter is a Data machine that notes the work of a write. It asks with one more command, whose reply it drops. Merges of
// hints and the steps of transactions need the Data machine itself.
type meter struct {
	*statemachine.Data
	work *int
}

func (m meter) With(r slot.Range, l *slot.Layout) statemachine.Machine {
	return meter{m.Data.With(r, l).(*statemachine.Data), m.work}
}

func (m meter) Apply(c *statemachine.ApplyContext, commands []request.Command) [][]byte {
	ask := func(v eval.View, _ [][]byte, out []byte) []byte {
		*m.work = v.Spend(0)
		return out
	}
	probe := request.Command{Args: [][]byte{[]byte("probe")}, Spec: &eval.Spec{Arity: 1, Eval: ask}}
	replies := m.Data.Apply(c, append(slices.Clip(commands), probe))
	return replies[:min(len(replies), len(commands))]
}
