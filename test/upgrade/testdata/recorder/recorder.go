package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"math/rand/v2"
	"strings"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// startTime is the time at which every chapter begins, in milliseconds since 1970.
const startTime = 1_800_000_000_000

// recorder applies entries, and appends them to the file with their effects.
type recorder struct {
	file              []byte
	show              string
	entries, commands int
	// token returns the token of a watched key. If it is nil, WATCH notes versions.
	token func(database uint8, key string) watchedKey

	// Of the current chapter:
	name    string
	metered bool // the work of writes is recorded
	rand    *rand.Rand
	store   *memstore.Store
	tablets map[uint32]*tablet
	at      *tablet // takes the next entries
	// These go into the next entries:
	now      int64
	maxValue uint64
	full     bool
	number   uint64
	// scriptLimit is 0 for the default, and ignored in format 1.
	scriptLimit uint64
	// amend sets the fields of a write that only some releases have. It may be nil.
	amend func(*statemachine.Entry)
}

type tablet struct {
	id      uint32
	index   uint64
	state   *statemachine.State
	applier *statemachine.Applier
	work    int
}

// meter is a Data machine that notes the work of a write.
type meter struct {
	*statemachine.Data
	work *int
}

func (m meter) With(r slot.Range, l *slot.Layout) statemachine.Machine {
	return meter{statemachine.NewData(r).WithLayout(l), m.work}
}

func (m meter) Apply(c *statemachine.ApplyContext, commands []request.Command) [][]byte {
	probe := request.Command{Args: words("probe"), Spec: &spec{Arity: 1, Eval: func(v view, _ [][]byte, out []byte) []byte {
		*m.work = v.Spend(0)
		return out
	}}}
	replies := m.Data.Apply(c, append(commands[:len(commands):len(commands)], probe))
	return replies[:min(len(replies), len(commands))]
}

func (r *recorder) writeNames(evaluated, others []string) {
	r.file = codec.AppendBlob(r.file, []byte(strings.Join(evaluated, " ")))
	r.file = codec.AppendBlob(r.file, []byte(strings.Join(others, " ")))
}

// chapter begins a log with an empty store, in the format of the release.
func (r *recorder) chapter(name string) {
	r.begin(name, true)
	r.raise()
}

// begin begins a log with an empty store, in format 1. Its random choices depend only on its name.
func (r *recorder) begin(name string, metered bool) {
	r.endChapter()
	r.metered, r.scriptLimit, r.amend = metered, 0, nil
	if r.token != nil {
		name += " with tokens"
	}
	seed := fnv.New64()
	seed.Write([]byte(name))
	r.name, r.rand, r.store, r.tablets = name, rand.New(rand.NewPCG(seed.Sum64(), 1)), memstore.New(), map[uint32]*tablet{}
	r.now, r.maxValue, r.full, r.number = startTime, 32<<20, false, 0
	state := statemachine.NewState(slot.All, 0)
	r.at = r.open(0, 0, &state)
	r.file = codec.AppendBlob(append(r.file, map[bool]byte{true: 'c', false: 'u'}[metered]), []byte(name))
}

func (r *recorder) open(id uint32, index uint64, state *statemachine.State) *tablet {
	t := &tablet{id: id, index: index, state: state}
	var machine statemachine.Machine = statemachine.NewData(slot.All)
	if r.metered {
		machine = meter{work: &t.work}
	}
	t.applier = statemachine.NewApplier(id, state.MachineFor(machine), r.store, state, nil, nil)
	r.tablets[id] = t
	return t
}

func (r *recorder) endChapter() {
	if r.store == nil {
		return
	}
	sum := crc32.NewIEEE()
	check(r.store.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		sum.Write(codec.AppendBlob(codec.AppendBlob(nil, key), value))
		return true
	}))
	r.file = binary.AppendUvarint(append(r.file, 's'), uint64(sum.Sum32()))
}

// entry returns the next entry as a leader would propose it.
func (r *recorder) entry(kind statemachine.Kind, commands ...request.Command) statemachine.Entry {
	e := statemachine.Entry{
		Kind: kind, Time: r.now, TimeSets: r.at.state.TimeSets, Layout: r.at.state.Layout().Number(), Seed: r.at.index % 251,
		MaxValue: r.maxValue, Full: r.full, Commands: commands,
	}
	if kind == statemachine.Write || kind == statemachine.SetTime {
		r.number++
		e.ID = statemachine.RequestID{Node: [16]byte{1}, Boot: 1, Number: r.number, Low: r.number - r.number%4}
	}
	return e
}

// write applies commands as one entry, and returns their replies.
func (r *recorder) write(commands ...request.Command) [][]byte {
	return r.apply(r.entry(statemachine.Write, commands...)).Replies
}

// do applies each line as an entry; see words.
func (r *recorder) do(lines ...string) {
	for _, line := range lines {
		r.write(parse(line))
	}
}

func (r *recorder) apply(proposed statemachine.Entry) statemachine.Result {
	if !r.propose(&proposed) {
		return statemachine.Result{}
	}
	t, encoded := r.at, proposed.Encode()
	e, err := statemachine.DecodeEntry(encoded, new(statemachine.CommandBuffer))
	check(err)
	t.index++
	t.work = 0
	result, err := t.applier.Apply(t.index, &e, false)
	check(err)
	work := t.work
	var upper *statemachine.State
	if e.Kind == statemachine.Split {
		order, err := e.SplitOrder()
		check(err)
		upper, _ = t.applier.Split(&order)
	}
	ops, err := t.applier.Flush(nil)
	check(err)
	_, err = r.store.Apply(&kv.Write{State: ops}, false)
	check(err)
	if upper != nil {
		r.open(uint32(upper.Slots().First), t.index, upper)
		r.at = r.open(t.id, t.index, t.state)
	}

	b := binary.AppendUvarint(append(r.file, 'e'), uint64(t.id))
	b = binary.AppendUvarint(codec.AppendBlob(b, encoded), uint64(len(result.Replies)))
	for _, reply := range result.Replies {
		b = codec.AppendBlob(b, abridge(reply))
	}
	b = codec.AppendBlob(b, fmt.Appendf(nil, "outcome %d, expired %d, more %t, evicted %d", result.Outcome, result.Expired, result.MoreExpired, result.Evicted))
	b = binary.AppendUvarint(b, uint64(work))
	b = binary.AppendUvarint(b, uint64(t.state.Changes))
	r.file = binary.AppendUvarint(b, uint64(crc32.ChecksumIEEE(t.state.AppendPartition(t.state.Append(nil)))))
	r.entries++
	r.commands += len(e.Commands)

	if r.show == "all" || r.show != "" && strings.HasPrefix(r.name, r.show) {
		fmt.Printf("%s, tablet %d, entry %d of kind %d: outcome %d, %d replies to %d commands, expired %d, evicted %d, split %t\n",
			r.name, t.id, t.index, e.Kind, result.Outcome, len(result.Replies), len(e.Commands), result.Expired, result.Evicted, upper != nil)
		for i, reply := range result.Replies {
			fmt.Printf("  %.200s -> %q\n", gen.Format(e.Commands[i].Args), abridge(reply))
		}
	}
	return result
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

// reading returns the context of a leader's search for keys.
func (r *recorder) reading() *statemachine.ReadContext {
	s := r.at.state
	return withVersions(s, &statemachine.ReadContext{
		State: r.store, Time: r.now, Seed: r.at.index, MaxValue: int(r.maxValue), Databases: s.Databases, Sizes: &s.Sizes,
	})
}

// expire proposes an Expiry if keys have expired, and reports whether some had.
func (r *recorder) expire() bool {
	for range 200 { // a search reads only some slots
		keys, err := r.at.applier.FindExpired(r.reading(), 20)
		check(err)
		if keys.Len() > 0 {
			r.apply(r.entry(statemachine.Expiry, keys...))
			return true
		}
		if at, ok := r.at.applier.Expiries().Next(); !ok || at > r.now {
			break
		}
	}
	return false
}

func (r *recorder) oneIn(n int) bool { return r.rand.IntN(n) == 0 }

func choose[T any](r *recorder, from ...T) T { return from[r.rand.IntN(len(from))] }
