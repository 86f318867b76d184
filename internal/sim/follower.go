package sim

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/serving/feed"
	"github.com/quorddb/quord/internal/sim/mirror"
	"github.com/quorddb/quord/internal/storage/kv"
)

// follower reads the feed from an empty cluster on, each time through another node, and replays it. In the end it must have the keys of the
// cluster. Its own clients transfer amounts between accounts, whose sum must be 0 after each transaction, and append to keys that expire.
// They also change and copy long bitmaps.
type follower struct {
	r        *run
	chance   *rand.Rand
	cursor   history.Cursor
	mirror   *mirror.Tablet
	latest   map[uint32]uint64 // the index of each tablet's latest transaction
	balances balances
	written  diaryTexts
	seams    *seams
	// transactions counts those that were replayed, and busy the clients that wait for a reply.
	transactions, busy int
	// stopped ends the clients, and ended the reads.
	stopped, ended bool
}

const (
	// The keys begin with a prefix that the fault relocate moves.
	accountPrefix, diaryPrefix = "s#account", "s#diary"
	bitmapPrefix               = "s#bitmap"
	accounts, diaries, bankers = 8, 4, 3
)

// endsHistory lists the faults after which a reader may get GAP.
var endsHistory = []string{"recover", "jump", "full"}

// follow switches history on, and takes the first cursor.
func (r *run) follow() *follower {
	w := r.w
	f := &follower{r: r, chance: w.generator("the reader of the feed"), mirror: mirror.New(slot.All), latest: map[uint32]uint64{}, balances: balances{}, written: diaryTexts{}}
	f.seams = &seams{f: f, chance: w.generator("the backups")}
	m, day := w.serving(f.chance), strconv.FormatInt((24*time.Hour).Milliseconds(), 10)
	m.Do(func(c *core.Core) {
		c.Change(registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{registry.HistoryParameter: day}}}, func(error) {})
	})
	for caller, end := uint64(1), w.now+time.Minute; f.cursor.History == 0; {
		w.Run(20 * ms)
		c := m.Submit(&request.Request{TabletEnd: w.slots.At(0).End, Layout: request.AnyLayout, Commands: []request.Command{cut.Mark(caller)}})
		if !w.Until(w.replyTimeout(), c.Over) || w.now > end {
			w.violate("there is no first cursor: %s", c.Reply())
			return f
		}
		var moment admin.Cut
		if encoded, _, _ := resp.BulkAt([]byte(c.Reply())); json.Unmarshal(encoded, &moment) == nil {
			f.cursor, _ = history.ParseCursor(moment.Cursor) // there is none until all tablets have followed the setting
			caller++
		}
	}
	f.pause()
	f.seams.pause(1)
	for i := range bankers {
		f.bank(w.generator("banker %d", i))
	}
	return f
}

// pause begins the next read after a while; now and then after a long one, so that records pile up.
func (f *follower) pause() {
	w := f.r.w
	w.after(between(f.chance, 0, []time.Duration{10 * ms, 10 * ms, 100 * ms, 100 * ms, 3 * sec}[f.chance.IntN(5)]), func() {
		switch m := w.serving(f.chance); {
		case f.ended:
		case m == nil || m.proc.core.Slots() == nil:
			f.pause()
		default:
			f.round(m.proc, feed.New(f.cursor, nil))
		}
	})
}

// round sends the next requests of a read, or takes its reply.
func (f *follower) round(p *Process, read *feed.Read) {
	requests := read.Requests(p.core.Slots())
	if len(requests) == 0 {
		f.take(read)
		f.pause()
		return
	}
	open := len(requests)
	for _, q := range requests {
		p.m.submit(q, func(*Call) {
			switch open--; {
			case open > 0:
			case p.m.proc != p:
				f.pause()
			default:
				read.Ended(requests)
				f.round(p, read)
			}
		})
	}
}

func (f *follower) take(read *feed.Read) {
	w := f.r.w
	reply, err := read.Reply()
	switch {
	case err == nil:
		f.cursor = read.Cursor()
	case history.IsGap(err.Error()) && slices.ContainsFunc(endsHistory, func(kind string) bool { return f.r.faults[kind] > 0 }):
		w.logf("the feed ends: %v", err)
		f.ended = true
	case history.IsGap(err.Error()), strings.HasPrefix(err.Error(), "ERR"):
		w.violate("the feed fails: %v", err)
	}
	for i := range reply.Transactions {
		t := &reply.Transactions[i]
		if t.Position.Index < f.latest[t.Position.Tablet] {
			w.violate("the feed goes back to %v", t.Position)
		}
		if err := f.mirror.Replay(t); err != nil {
			w.violate("the feed cannot be replayed: %v", err)
		}
		if c := f.written.add(t); c != nil {
			w.violate("the feed hides an expiry: at %v, %q has the cause %q and the value %.100q", t.Position, c.Args, c.Cause, c.Value)
		}
		f.latest[t.Position.Tablet], f.transactions = t.Position.Index, f.transactions+1
		if f.seams.feed = append(f.seams.feed, *t); !f.balances.add(t) {
			w.violate("the feed shows a state that never was: after %v, the accounts have the sum %d", t.Position, f.balances.sum())
		}
	}
}

// balances holds the accounts by their keys.
type balances map[string]int64

func (b balances) set(key, value []byte) {
	if strings.HasPrefix(string(key), accountPrefix) {
		b[string(key)], _ = resp.ParseInt(value)
	}
}

func (b balances) sum() (sum int64) {
	for _, n := range b { // in any order
		sum += n
	}
	return sum
}

// add applies a transaction, and reports whether the sum is right.
func (b balances) add(t *history.Transaction) bool {
	for _, c := range t.Commands {
		if string(c.Args[0]) == "SET" {
			b.set(c.Args[1], c.Args[2])
		}
	}
	return t.More || b.sum() == 0
}

// diaryTexts holds the diaries by their keys. No client deletes one.
type diaryTexts map[string]string

// add applies a transaction. It returns the first DEL of a diary that lacks its cause or its value, or that comes twice.
func (d diaryTexts) add(t *history.Transaction) (wrong *history.Command) {
	for i, c := range t.Commands {
		if len(c.Args) < 2 || !strings.HasPrefix(string(c.Args[1]), diaryPrefix) {
			continue
		}
		switch key := string(c.Args[1]); string(c.Args[0]) {
		case "APPEND":
			d[key] += string(c.Args[2])
		case "DEL":
			text, known := d[key]
			if !known || c.Cause == history.NoCause || c.Cause == history.Expired && len(text) <= history.MaxValue && string(c.Value) != text {
				return &t.Commands[i]
			}
			delete(d, key)
		}
	}
	return nil
}

// bank is one client.
func (f *follower) bank(chance *rand.Rand) {
	w := f.r.w
	w.after(between(chance, 0, f.r.opts.Think), func() {
		m := w.serving(chance)
		if f.stopped {
			return
		}
		if m == nil {
			f.bank(chance)
			return
		}
		account := func() string { return accountPrefix + strconv.Itoa(chance.IntN(accounts)) }
		n := 1 + chance.IntN(99)
		amount, diary := strconv.Itoa(n), diaryPrefix+strconv.Itoa(chance.IntN(diaries))
		commands := [][]string{{"MULTI"}, {"DECRBY", account(), amount}, {"INCRBY", account(), amount}}
		switch chance.IntN(4) {
		case 0:
			commands = append(commands, []string{"APPEND", diary, amount})
		case 1:
			commands = [][]string{{"MULTI"}, {"APPEND", diary, amount}, {"PEXPIRE", diary, strconv.Itoa(1 + chance.IntN(1000)), "NX"}}
		case 2:
			commands = append(commands, changeOfBitmaps(n)...)
		}
		f.send(m, asOneCommand(append(commands, []string{"EXEC"})), func() { f.bank(chance) })
	})
}

// changeOfBitmaps returns a write to long bitmaps for some of the numbers below 100.
func changeOfBitmaps(n int) [][]string {
	one, other := bitmapPrefix+strconv.Itoa(n%2), bitmapPrefix+strconv.Itoa(1-n%2)
	switch {
	case n < 32:
		return [][]string{{"BITFIELD", one, "INCRBY", "u1", strconv.Itoa(n / 4 << 29), "1"}}
	case n < 36:
		return [][]string{{"COPY", one, other, "REPLACE"}}
	case n < 40:
		return [][]string{{"RENAME", one, other}}
	}
	return nil
}

func (f *follower) send(m *Machine, command []string, then func()) {
	f.busy++
	f.r.w.sendPipeline(m, [][]string{command}, func([]string) {
		f.busy--
		then()
	})
}

// check stops the clients, and compares the replayed keys with those of a settled cluster. Then it deletes its own keys.
func (f *follower) check() {
	w := f.r.w
	f.stopped, w.levels.open = true, false // the feed catches up only after the last write
	idle := func() bool { return f.busy == 0 }
	w.Until(4*w.replyTimeout(), idle)
	if f.r.within(20*sec, f.difference) && !f.ended {
		f.seams.check()
	}
	f.ended = true
	for i := range accounts {
		n := strconv.Itoa(i)
		f.send(w.serving(f.chance), []string{"DEL", accountPrefix + n, diaryPrefix + n, bitmapPrefix + n}, func() {})
	}
	w.Until(4*w.replyTimeout(), idle)
}

func (f *follower) difference() string {
	w := f.r.w
	if f.ended {
		return ""
	}
	w.Run(sec) // a comparison takes long
	var tablets []*statemachine.Data
	var stores []kv.Reader
	for t := range w.slots.Tablets() {
		l := w.Leader(t)
		if l == nil {
			return "a tablet has no leader"
		}
		g := l.proc.core.Replica(t)
		tablets, stores = append(tablets, statemachine.NewData(g.Slots()).WithLayout(g.Layout())), append(stores, l.dir.disk)
	}
	stored, err := mirror.KeysOf(tablets, stores)
	if err != nil {
		return err.Error()
	}
	replayed, err := f.mirror.Keys()
	if err != nil {
		return err.Error()
	}
	return stored.Difference(replayed)
}
