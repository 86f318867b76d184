package statemachine

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// ColdKeys lists the records that some commands will read and that are not in memory. Fetch reads them all at once, so that the evaluation
// need not wait for one after the other. It only fills caches, so the evaluation still reads any record that Fetch has missed.
//
// If a record has elements, only the command knows which pages or pieces it needs. So Fetch rehearses that command: it evaluates it, and
// drops the reply and the changes. Scripts are not rehearsed.
//
// One goroutine adds commands, and then any one calls Fetch. The commands must not change until it has returned.
type ColdKeys struct {
	store   kv.Fetcher
	data    *Data
	context ReadContext // of the rehearsals, without a State

	records    []coldRecord
	rehearsals []rehearsal
	parts      int                     // about the number of further parts into which the rehearsals are cut
	searches   []func(state kv.Reader) // add further records during Fetch
	key        []byte                  // scratch
	replacing  bool                    // the command whose keys are being added only replaces them
	reads      atomic.Uint64
}

// coldRecord is a record to read.
type coldRecord struct {
	stored []byte
	// rehearsal is an index in ColdKeys.rehearsals, or noRehearsal.
	rehearsal   int
	replaced    bool // by a command that does not look at it
	hasElements bool // set by Fetch
}

const noRehearsal = -1

// rehearsal is a command that is rehearsed if one of its keys has elements.
type rehearsal struct {
	command request.Command
	wanted  bool
	// expires is set if the only argument is a key whose fields may have expired.
	expires bool
}

const (
	// maxColdKeys bounds the records of one ColdKeys. A larger number would not stay in a small cache.
	maxColdKeys = 1 << 14
	// maxColdArguments bounds those of an entry that is decoded for its keys.
	maxColdArguments = 8 * maxColdKeys
	// searchedKeys is what a search counts for, before its keys are known.
	searchedKeys = 256
	// A rehearsal has at most rehearsalMemory bytes, because dozens run at once.
	rehearsalMemory = 1 << 20
)

// NewColdKeys returns an empty list for the commands of a machine, or nil if the store is not cold or the machine has no keys. It uses
// Time, MaxValue, Databases and Format of r.
func NewColdKeys(store kv.Reader, m Machine, r *ReadContext) *ColdKeys {
	fetcher := kv.ColdFetcher(store)
	data, hasKeys := m.(*Data)
	if fetcher == nil || !hasKeys {
		return nil
	}
	return &ColdKeys{store: fetcher, data: data, context: ReadContext{Time: r.Time, MaxValue: r.MaxValue, Databases: r.Databases, Format: r.Format}}
}

// Len returns about the number of records and of parts of rehearsals. If it is 0, Fetch does nothing.
func (k *ColdKeys) Len() int {
	n := len(k.records) + min(k.parts, maxColdKeys) + len(k.searches)*searchedKeys
	for i := range k.rehearsals {
		n += int(one(k.rehearsals[i].wanted))
	}
	return n
}

// Reads returns the number of reads that Fetch has ended so far. Any goroutine may call it.
func (k *ColdKeys) Reads() uint64 { return k.reads.Load() }

// AddEntry adds the keys of an encoded log entry, which it aliases.
func (k *ColdKeys) AddEntry(encoded []byte) {
	buffer := CommandBuffer{Allowance: &Allowance{Bytes: len(encoded) + maxColdArguments*eval.ElementCost, Claim: func() bool { return false }}}
	e, err := DecodeEntry(encoded, &buffer)
	if err != nil {
		return // its evaluation reports that, unless it is only large
	}
	k.context.Time = max(k.context.Time, e.Time) // it decides which pages the expiries of fields need
	switch {
	case e.Kind == Write:
		k.Add(e.Commands)
	case e.Kind == Expiry:
		k.addList(e.Commands, true)
	case e.Kind == Eviction && len(e.Commands) > 0:
		k.addList(e.Commands[1:], false)
	}
}

// Add adds the keys of commands, and the rehearsals that they may need.
func (k *ColdKeys) Add(commands []request.Command) {
	switch {
	case IsStep(commands):
		k.addStep(&commands[0])
	case hint.IsMerge(commands):
		if m, err := hint.DecodeMerge(commands[0].Args[1]); err == nil {
			for i := range m.Hints {
				k.addCommand(&m.Hints[i].Command, true)
			}
		}
	default:
		for i := range commands {
			k.addCommand(&commands[i], true)
		}
	}
}

// AddRecords is like Add without rehearsals. It is for a caller that evaluates the commands right after Fetch, and may wait for their pages.
func (k *ColdKeys) AddRecords(commands []request.Command) {
	for i := range commands {
		k.addCommand(&commands[i], false)
	}
}

// AddStored adds a record by its stored key, which it copies.
func (k *ColdKeys) AddStored(stored []byte) { k.addStored(stored, noRehearsal) }

// Detach copies the commands that Fetch needs, so that the caller may use their memory again.
func (k *ColdKeys) Detach() {
	for i := range k.rehearsals {
		r := &k.rehearsals[i]
		copies, _ := request.Clone([]request.Command{r.command})
		r.command = copies[0]
	}
}

func (k *ColdKeys) addCommand(c *request.Command, rehearse bool) {
	if c.Spec == nil || !c.Spec.CheckArity(len(c.Args)) || len(k.records)+len(k.rehearsals) >= maxColdKeys {
		return
	}
	at := noRehearsal
	if rehearse && mayRehearse(c) {
		at = len(k.rehearsals)
	}
	before, wanted := len(k.records), false
	k.replacing = c.Spec.Replaces != nil && c.Spec.Replaces(c.Args)
	c.EachKey(func(database uint8, key []byte) bool {
		wanted = k.addKey(database, key, at) || wanted
		return len(k.records) < maxColdKeys
	})
	k.replacing = false
	if at != noRehearsal && (wanted || len(k.records) > before) {
		k.rehearsals = append(k.rehearsals, rehearsal{command: *c, wanted: wanted})
		if len(c.Args) > 2*partElements && elementWords[c.Spec.Name] > 0 {
			k.parts += len(c.Args) / (partElements * elementWords[c.Spec.Name])
		}
	}
}

// mayRehearse reports whether a command only uses the data of a tablet, and runs no script.
func mayRehearse(c *request.Command) bool {
	ok := c.Attempt == 0
	c.Each(func(s *eval.Spec, _ uint8, args [][]byte) {
		ok = ok && s.Eval != nil && s.Route == eval.ToData && s.Flags&eval.Internal == 0 && !s.IsScript() && len(args) < maxColdKeys
	})
	return ok
}

// addKey adds the record of a key, in each of its places that the tablet has. It reports whether a record in memory has elements.
func (k *ColdKeys) addKey(database uint8, key []byte, rehearsal int) (hasElements bool) {
	l := k.data.layout
	if l.HasTwoPlaces(database, key) {
		hasElements = k.addAt(database, l.NewSlot(database, key), key, rehearsal)
	}
	return k.addAt(database, l.Slot(database, key), key, rehearsal) || hasElements
}

func (k *ColdKeys) addAt(database uint8, slot uint16, key []byte, rehearsal int) (hasElements bool) {
	if database >= record.Databases || !k.data.Slots().Contains(slot) {
		return false
	}
	k.key = record.AppendKey(k.key[:0], k.context.Databases.Stored(database), slot, key)
	return k.addStored(k.key, rehearsal)
}

func (k *ColdKeys) addStored(stored []byte, rehearsal int) (hasElements bool) {
	value, cached := k.store.Cached(stored)
	if n := len(k.records); !cached && n < maxColdKeys && (n == 0 || !k.records[n-1].repeats(stored, rehearsal, k.replacing)) {
		k.records = append(k.records, coldRecord{stored: bytes.Clone(stored), rehearsal: rehearsal, replaced: k.replacing})
	}
	return record.HasElements(value)
}

func (r *coldRecord) repeats(stored []byte, rehearsal int, replaced bool) bool {
	return r.rehearsal == rehearsal && r.replaced == replaced && bytes.Equal(r.stored, stored)
}

func (k *ColdKeys) addList(keys KeyList, expires bool) {
	for _, c := range keys {
		database := k.context.Databases.client(record.Database(c.Database))
		for i, key := range c.Args {
			if !expires || len(k.rehearsals) >= maxColdKeys {
				k.addKey(database, key, noRehearsal)
				continue
			}
			wanted := k.addKey(database, key, len(k.rehearsals))
			k.rehearsals = append(k.rehearsals, rehearsal{request.Command{Database: database, Args: c.Args[i : i+1]}, wanted, true})
		}
	}
}

// addStep adds the keys of a step of a transaction over several tablets. A Finish changes only keys that its Prepare has named.
func (k *ColdKeys) addStep(c *request.Command) {
	add := func(key txn.Key) { k.addKey(key.Database, []byte(key.Name), noRehearsal) }
	switch c.Spec {
	case txn.FetchCommand:
		f, _ := txn.DecodeFetch(c.Args[1]) // the evaluation refuses a damaged message
		for i := range f.Wants {
			add(f.Wants[i].Key)
		}
		if f.Share != nil {
			commands, _ := f.Share.Decode() // likewise
			for i := range commands {
				k.addCommand(&commands[i].Command, true)
				if commands[i].Command.Spec.Replaces != nil { // the Prepare needs the version of the record
					commands[i].Command.EachKey(func(database uint8, key []byte) bool { k.addKey(database, key, noRehearsal); return true })
				}
			}
		}
	case txn.PrepareCommand:
		p, _ := txn.DecodePrepare(c.Args[1]) // likewise
		for i := range p.Checks {
			add(p.Checks[i].Key)
		}
	}
}

// AddExpired adds the keys that FindExpired will read if it is called with these arguments. It leaves a late queue to the search, which
// reads the keys slot by slot, as they lie on disk. In the order of the queue, each key would cost a block of its own.
func (k *ColdKeys) AddExpired(r *ReadContext, s *ExpirySchedule, limit int) {
	s.giveUpLateQueue(r.Time)
	share := s.queueShare(r.Time, limit)
	s.queue.Peek(r.Time, func(e due.Entry) bool {
		if !s.isLeftToSearch(e) {
			k.key = record.AppendKey(k.key[:0], e.Database, e.Slot, e.Key)
			k.AddStored(k.key)
			limit--
		}
		share--
		return share > 0
	})
	if s.next > r.Time {
		return
	}
	k.addSearch(r, s, func(r *ReadContext, s *ExpirySchedule) {
		s.begin(k.data)
		f := k.data.newExpirySearch(r, s, limit)
		f.unread = k.AddStored
		_ = f.searchSlots() // the real search reports errors
	})
}

// AddSoonest is like AddExpired for FindSoonest.
func (k *ColdKeys) AddSoonest(r *ReadContext, s *ExpirySchedule, limit int) {
	s.SuspendQueue(r.Time)
	k.addSearch(r, s, func(r *ReadContext, s *ExpirySchedule) {
		_, _ = k.data.findSoonest(r, s, limit, math.MaxInt, k.AddStored) // the real search reports errors
	})
}

// addSearch lets Fetch search the index of expiries, with copies of the context and the schedule.
func (k *ColdKeys) addSearch(r *ReadContext, s *ExpirySchedule, find func(*ReadContext, *ExpirySchedule)) {
	sizes, schedule := *r.Sizes, s.copyForSearch()
	context := ReadContext{Time: r.Time, Seed: r.Seed, Sizes: &sizes}
	k.searches = append(k.searches, func(state kv.Reader) {
		context.State = state
		find(&context, schedule)
	})
}

// Fetch reads the records, and rehearses the commands whose keys have elements. It waits for the disk.
func (k *ColdKeys) Fetch() {
	for _, search := range k.searches {
		k.run(1, func(state kv.Reader, _ int) { search(state) })
	}
	k.run(len(k.records), func(state kv.Reader, i int) {
		var value []byte // the only error is that the key does not exist
		if r := &k.records[i]; r.replaced {
			value, _, _ = kv.GetOrLength(state, r.stored)
		} else {
			value, _ = state.Get(r.stored)
		}
		k.records[i].hasElements = record.HasElements(value)
	})
	for _, r := range k.records {
		if r.hasElements && r.rehearsal != noRehearsal {
			k.rehearsals[r.rehearsal].wanted = true
		}
	}
	var wanted []rehearsal
	for _, r := range k.rehearsals {
		if r.wanted {
			wanted = r.appendParts(wanted)
		}
	}
	k.run(len(wanted), func(state kv.Reader, i int) { k.rehearse(state, &wanted[i]) })
}

// elementWords holds the writes whose arguments end with any number of elements of their only key, each with the words of one element.
var elementWords = map[string]int{"hset": 2, "hmset": 2, "hdel": 1, "sadd": 1, "srem": 1, "zadd": 2, "zrem": 1, "geoadd": 3}

// partElements is the number of elements in one part of a rehearsal.
const partElements = 4

// appendParts appends rehearsals that together read the pages of r. One rehearsal reads a page after the other, so a command with many
// elements is cut into short ones, from its end.
func (r rehearsal) appendParts(parts []rehearsal) []rehearsal {
	const head = 2 // the name and the key
	if r.expires {
		return append(parts, r)
	}
	args, words := r.command.Args, partElements*elementWords[r.command.Spec.Name]
	for ; words > 0 && len(args) >= head+2*words && len(parts) < maxColdKeys; args = args[:len(args)-words] {
		r.command.Args = slices.Concat(args[:head], args[len(args)-words:])
		parts = append(parts, r)
	}
	r.command.Args = args
	return append(parts, r)
}

// run runs jobs side by side. A job ends at its first panic, and so at its first error: its result does not matter, and with missing data
// an evaluation might go on for ever.
func (k *ColdKeys) run(jobs int, job func(state kv.Reader, i int)) {
	k.store.Fetch(jobs, func(state kv.Reader, i int) {
		defer func() { _ = recover() }() // the evaluation meets the cause again
		job(fetchedState{state, &k.reads}, i)
	})
}

// rehearse evaluates a command on a Tx that is never flushed, with no more work than a quick read.
func (k *ColdKeys) rehearse(state kv.Reader, what *rehearsal) {
	r, c := &k.context, &what.command
	v := k.data.newWriteView(&ApplyContext{
		Tx: &Tx{store: state, maxCommand: rehearsalMemory}, Time: r.Time, MaxValue: min(r.MaxValue, rehearsalMemory), Memory: rehearsalMemory,
		Format: max(r.Format, format.Oldest), Databases: r.Databases, Collections: previewCollections,
	})
	v.maxWork = Quick.maxWork()
	v.m.save(&v.start)
	if what.expires {
		v.Select(c.Database)
		v.expire(c.Args[0])
	} else {
		begin(v, c)
		v.evaluate(c)
	}
	v.release()
}

// fetchedState is the state of a fetch. It counts its reads, and panics in place of all errors but kv.ErrNotFound.
type fetchedState struct {
	state kv.Reader
	reads *atomic.Uint64
}

func (s fetchedState) Get(key []byte) ([]byte, error) {
	value, err := s.state.Get(key)
	return value, s.ended(err)
}

func (s fetchedState) GetOrLength(key []byte) (value []byte, length int, err error) {
	value, length, err = kv.GetOrLength(s.state, key)
	return value, length, s.ended(err)
}

func (s fetchedState) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.ended(s.state.Scan(lower, upper, fn))
}

func (s fetchedState) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.ended(s.state.Descend(lower, upper, fn))
}

func (s fetchedState) ended(err error) error {
	s.reads.Add(1)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		panic(err)
	}
	return err
}
