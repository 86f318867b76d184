package statemachine

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
	"pgregory.net/rapid"
)

// part is one tablet on a node.
type part struct {
	t       rapid.TB
	tablet  uint32
	store   *memstore.Store
	state   *State
	machine Machine
	applier *Applier
	index   uint64
	pool    eviction.Pool
	dueKeys *due.Budget
}

func newPart(t rapid.TB) *part {
	p := &part{t: t, store: memstore.New(), state: &State{Time: someTime, raised: format.Newest}, machine: NewData(slot.All)}
	p.resume()
	return p
}

func (p *part) resume() {
	p.machine = p.state.MachineFor(p.machine)
	p.applier = NewApplier(p.tablet, p.machine, p.store, p.state, nil, nil)
	p.dueKeys = &due.Budget{Bytes: 2 << 10} // for some of the keys
	p.applier.Expiries().UseBudget(p.dueKeys)
}

func (p *part) apply(e Entry) Result {
	p.t.Helper()
	p.index++
	e.MaxValue = 1 << 20
	r, err := p.applier.Apply(p.index, &e, false)
	if err != nil {
		p.t.Fatal(err)
	}
	return r
}

func (p *part) flush() {
	p.t.Helper()
	ops, err := p.applier.Flush(nil)
	if err == nil {
		_, err = p.store.Apply(&kv.Write{State: ops}, false)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// prepare applies a CountSplit.
func (p *part) prepare() {
	_, upper := SlotsOf(p.machine).Halves()
	p.apply(Entry{Kind: CountSplit, Commands: CountSplitCommands(upper.First)})
}

// count counts the keys of the upper half, three at a time.
func (p *part) count() SplitOrder {
	p.t.Helper()
	p.flush()
	view, err := p.store.Snapshot()
	if err != nil {
		p.t.Fatal(err)
	}
	c := p.state.CountUpperHalf(p.machine, view)
	for done := false; !done; {
		if done, err = c.Next(3, 1<<20); err != nil {
			p.t.Fatal(err)
		}
	}
	return c.Order()
}

// split applies a Split and returns the new tablet, or nil if it had no effect.
func (p *part) split(o SplitOrder) *part {
	p.t.Helper()
	p.apply(Entry{Kind: Split, Commands: o.Commands()})
	state, _ := p.applier.Split(&o)
	p.flush()
	if state == nil {
		return nil
	}
	p.resume()
	upper := &part{t: p.t, tablet: uint32(o.Upper), store: p.store, state: state, machine: NewData(slot.Range{End: 1}), index: p.index}
	upper.resume()
	return upper
}

// mustCount fails unless the state counts the keys that the store has.
func (p *part) mustCount() {
	p.t.Helper()
	p.flush()
	keys, expiring, size, slots := int64(0), int64(0), int64(0), SlotsOf(p.machine)
	lower, upper := record.Range(record.Head, 0, slots.First, slots.End-1)
	err := p.store.Scan(lower, upper, func(stored, value []byte) bool {
		keys, expiring = keys+1, expiring+one(record.HasExpiry(value))
		r, err := record.Decode(stored, value)
		size += int64(len(stored)+r.Size()) + collection.ElementBytes(&r)
		return err == nil
	})
	if err != nil {
		p.t.Fatal(err)
	}
	if keys != p.state.Keys.Total() {
		p.t.Fatalf("tablet %d has %d keys and counts %d", p.tablet, keys, p.state.Keys.Total())
	}
	if size != p.state.Bytes.Total() {
		p.t.Fatalf("tablet %d has %d bytes and counts %d", p.tablet, size, p.state.Bytes.Total())
	}
	if expiring != p.state.Expiring.Total() {
		p.t.Fatalf("in tablet %d %d keys have an expiry, and it counts %d", p.tablet, expiring, p.state.Expiring.Total())
	}
}

// write is a write of a client. Its number stays the same when it is repeated.
type write struct {
	number   uint64
	commands []request.Command
	replies  [][]byte // of the tablet that is never split
}

func (w *write) entry(time int64) Entry {
	return Entry{Kind: Write, ID: RequestID{Node: nodeID(1), Boot: 1, Number: w.number}, Time: time, Commands: w.commands}
}

func drawWrite(t *rapid.T, number uint64) *write {
	k := func() string { return fmt.Sprint("k", rapid.IntRange(0, 30).Draw(t, "key")) }
	var args []string
	switch rapid.IntRange(0, 6).Draw(t, "command") {
	case 0:
		args = []string{"SET", k(), fmt.Sprint(number)}
	case 1:
		args = []string{"SET", k(), fmt.Sprint(number), "PX", strconv.Itoa(rapid.IntRange(1, 30).Draw(t, "life"))}
	case 2: // its reply is a result in a key of its own
		args = []string{"SET", k(), strings.Repeat("x", largeResult+int(number)), "GET"}
	case 3:
		args = []string{"APPEND", k(), "a"}
	case 4:
		args = []string{"DEL", k()}
	case 5:
		args = []string{"MSET", k(), fmt.Sprint(number), k(), "b", k(), "c"}
	default:
		args = []string{"DEL", k(), k(), k()}
	}
	return &write{number: number, commands: []request.Command{words(args...)}}
}

// cut returns the part of a command for one half, or nil.
func cut(c [][]byte, slots slot.Range) [][]byte {
	step, own := 1, [][]byte{c[0]}
	if string(c[0]) == "MSET" {
		step = 2
	} else if string(c[0]) != "DEL" {
		step = len(c) - 1
	}
	for i := 1; i < len(c); i += step {
		if slots.Contains(slot.Of(c[i])) {
			own = append(own, c[i:i+step]...)
		}
	}
	if len(own) == 1 {
		return nil
	}
	return own
}

// comparison runs the same commands on a tablet that is split at some time and on one that is not.
type comparison struct {
	whole, lower, upper *part
	counted             *SplitOrder
	now                 int64
	number              uint64
	before              []*write // applied before the split

	repeated, refused int
}

func (c *comparison) count(*rapid.T) {
	if c.upper == nil {
		c.lower.prepare()
		c.counted = nil
	}
}

func (c *comparison) finishCount(t *rapid.T) {
	if c.upper != nil || c.lower.state.upper.begun == 0 {
		t.Skip("nothing to count")
	}
	order := c.lower.count()
	c.counted = &order
}

func (c *comparison) split(t *rapid.T) {
	if c.upper != nil || c.counted == nil {
		t.Skip("not counted")
	}
	c.upper = c.lower.split(*c.counted)
	if c.upper == nil {
		t.Fatal("the split had no effect")
	}
}

func (c *comparison) clear(*rapid.T) {
	c.number++
	w := write{number: c.number, commands: []request.Command{words("_clear")}}
	for _, p := range c.parts() {
		p.apply(w.entry(c.now))
	}
}

func (c *comparison) parts() []*part {
	if c.upper == nil {
		return []*part{c.whole, c.lower}
	}
	return []*part{c.whole, c.lower, c.upper}
}

// write executes a new write. After the split, both halves refuse a write with keys of the other half, and the write is
// cut in two parts with the same number.
func (c *comparison) write(t *rapid.T) {
	c.now += int64(rapid.IntRange(0, 5).Draw(t, "passes"))
	c.number++
	w := drawWrite(t, c.number)
	w.replies = c.whole.apply(w.entry(c.now)).Replies
	if c.upper == nil {
		c.before = append(c.before, w)
		if r := c.lower.apply(w.entry(c.now)); !equal(r.Replies, w.replies) {
			t.Fatalf("%q: %q, want %q", w.commands[0].Args, r.Replies, w.replies)
		}
		return
	}
	var replies [][]byte
	for _, p := range []*part{c.lower, c.upper} {
		own := cut(w.commands[0].Args, SlotsOf(p.machine))
		if len(own) < len(w.commands[0].Args) {
			c.mustRefuse(t, p, w)
		}
		if own != nil {
			half := write{number: w.number, commands: []request.Command{request.NewCommand(own...)}}
			replies = append(replies, p.apply(half.entry(c.now)).Replies...)
		}
	}
	if len(replies) == 2 && replies[0][0] == ':' { // the numbers of deleted keys
		replies = [][]byte{fmt.Appendf(nil, ":%c\r\n", replies[0][1]+replies[1][1]-'0')}
	}
	if !equal(replies[:1], w.replies) {
		t.Fatalf("%q after the split: %q, want %q", w.commands[0].Args, replies, w.replies)
	}
}

// mustRefuse fails unless p refuses w, and only the time changes.
func (c *comparison) mustRefuse(t *rapid.T, p *part, w *write) {
	c.refused++
	p.state.Time = max(p.state.Time, c.now)
	before := p.state.Append(nil)
	if r := p.apply(w.entry(c.now)); r.Outcome != request.Moved || !bytes.Equal(p.state.Append(nil), before) {
		t.Fatalf("%q in tablet %d: %v %q", w.commands[0].Args, p.tablet, r.Outcome, r.Replies)
	}
}

// repeat repeats a write from before the split in both halves.
func (c *comparison) repeat(t *rapid.T) {
	if c.upper == nil || len(c.before) == 0 {
		t.Skip("nothing to repeat")
	}
	c.repeated++
	w := rapid.SampledFrom(c.before).Draw(t, "earlier write")
	for _, p := range []*part{c.lower, c.upper} {
		if r := p.apply(w.entry(c.now)); r.Outcome != request.Done || !equal(r.Replies, w.replies) {
			t.Fatalf("%q repeated in tablet %d: %v %q, want %q", w.commands[0].Args, p.tablet, r.Outcome, r.Replies, w.replies)
		}
	}
}

// Both halves of a tablet together hold what the tablet would hold without the split, and answer in the same way. So do
// repeated writes from before the split, in both halves.
func TestBothHalvesAreTheWhole(t *testing.T) {
	short.AllCases(t)
	splits, repeated, refused := 0, 0, 0
	rapid.Check(t, func(t *rapid.T) {
		c := &comparison{whole: newPart(t), lower: newPart(t), now: someTime}
		t.Repeat(map[string]func(*rapid.T){
			"count": c.count, "finish count": c.finishCount, "split": c.split, "clear": c.clear, "repeat": c.repeat,
			"write": c.write, "write more": c.write, "write again": c.write, "write on": c.write,
		})
		for _, p := range c.parts() {
			p.mustCount()
		}
		if got, want := values(t, c.lower.store), values(t, c.whole.store); got != want {
			t.Fatalf("after the split:\n%s\nwithout:\n%s", got, want)
		}
		if c.upper != nil {
			splits++
		}
		repeated, refused = repeated+c.repeated, refused+c.refused
	})
	if splits < 10 || repeated < 10 || refused < 10 {
		t.Errorf("%d splits, %d repeated writes, %d refused ones: the test checks too little", splits, repeated, refused)
	}
}

func equal(a, b [][]byte) bool {
	return bytes.Equal(AppendReplies(nil, a), AppendReplies(nil, b))
}

// values returns all records without their versions.
func values(t rapid.TB, store kv.Reader) string {
	var b strings.Builder
	err := store.Scan([]byte{byte(record.Head)}, []byte{byte(record.Element)}, func(k, v []byte) bool {
		r, err := record.Decode(k, v)
		fmt.Fprintf(&b, "%q=%q until %d, %v\n", k, r.Value, r.ExpireAt, err)
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// A split that was counted for another state would give both halves wrong numbers of keys.
func TestAnOutdatedSplitHasNoEffect(t *testing.T) {
	p := newPart(t)
	if o := (SplitOrder{Upper: slot.Count / 2}); p.split(o) != nil {
		t.Error("a split took effect without a count")
	}
	p.prepare()
	old := p.count()
	p.prepare()
	if p.split(old) != nil {
		t.Error("a split took effect after another count had begun")
	}
	o := p.count()
	wrong := o
	wrong.Keys[0] = 1
	if p.split(wrong) != nil {
		t.Error("a tablet without keys gave one away")
	}
	upper := p.split(o)
	if upper == nil {
		t.Fatal("the split had no effect")
	}
	if p.split(o) != nil {
		t.Error("a repeated split took effect")
	}
	p.prepare()
	if quarter := p.split(p.count()); quarter == nil || quarter.tablet != slot.Count/4 || SlotsOf(quarter.machine).End != slot.Count/2 {
		t.Errorf("the lower half was split to %+v", quarter)
	}
}

// An expiry that was proposed before the split names keys of both halves. The lower half must leave those of the upper
// half alone, because only some of its replicas still have them.
func TestAnExpiryKeepsToItsHalf(t *testing.T) {
	p := newPart(t)
	var keys [][]byte
	for i := range 20 {
		keys = append(keys, fmt.Append(nil, i))
		p.apply(Entry{Kind: Write, ID: RequestID{Number: uint64(i)}, Time: someTime, Commands: []request.Command{words("SET", fmt.Sprint(i), "v", "PX", "1")}})
	}
	p.prepare()
	upper := p.split(p.count())
	own := int(p.state.Keys.Total())
	r := p.apply(Entry{Kind: Expiry, Time: someTime + 5, Commands: []request.Command{request.NewCommand(keys...)}})
	p.mustCount()
	if r.Expired != own || own == 0 || own == len(keys) || p.state.Keys.Total() != 0 {
		t.Errorf("%d of %d own keys expired, %d are left", r.Expired, own, p.state.Keys)
	}
	upper.mustCount()
}

// A client must not get the value of a key from a replica that no longer has the key.
func TestAResultDoesNotReferToTheOtherHalf(t *testing.T) {
	p := newPart(t)
	w := write{commands: []request.Command{words("SET", "a", strings.Repeat("x", longReply)), words("SET", "a", "b", "NX", "GET")}}
	first := p.apply(w.entry(someTime))
	p.prepare()
	upper := p.split(p.count())
	here, there := p, upper
	if SlotsOf(upper.machine).Contains(slot.Of([]byte("a"))) {
		here, there = upper, p
	}
	if r := here.apply(w.entry(someTime)); !equal(r.Replies, first.Replies) {
		t.Errorf("repeated where the key is: %v, %d replies", r.Outcome, len(r.Replies))
	}
	if r := there.apply(w.entry(someTime)); r.Outcome != request.Forgotten {
		t.Errorf("repeated in the other half: %v", r.Outcome)
	}
}
