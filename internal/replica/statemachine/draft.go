package statemachine

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/recorder"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/redis/watch"
	"github.com/quorddb/quord/internal/redis/worklog"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Draft evaluates the commands of a batch for the coordinator of transactions, over data from all tablets. It uses the view of a tablet
// with all slots, whose store is a Source. So a command has the same replies and limits as in a tablet. Nothing is written: Changes
// returns what the tablets have to replay.
//
// One goroutine at a time uses a Draft.
type Draft struct {
	cfg     DraftConfig
	data    *Data
	store   draftStore
	tx      Tx
	context ApplyContext
	scripts []draftScript
	// libraries is set once a command has changed the libraries of functions.
	libraries bool
	work      int  // of the latest command
	hits      Hits // likewise
	// writers has the txn.Change.Writer of each name of a key. Commands that were undone still count.
	writers map[string]uint64
	// irregular is set once a command was refused or cut short, or has had effects. Within a transaction, that would concern all of it.
	irregular bool
	// askedTime is set if the latest command has asked for its time.
	askedTime bool
}

// Source is the data of the tablets before a batch. It may guess that data is absent which it has not read yet. The databases are those
// before the batch.
type Source interface {
	// Use notes that the current command uses a key, and returns the time of its tablet.
	Use(k txn.Key) int64
	// TimeOf returns the time of the tablet with a slot, after List has read its keys.
	TimeOf(slot uint16) int64
	// Record returns the live record of a key, or nil. Unless its value is needed, it may lack that: then short is set.
	Record(k txn.Key, needsValue bool) (r *record.Record, short bool)
	// Version is like eval.View.Version.
	Version(k txn.Key) uint64
	// Inspect is like that of watch.View.
	Inspect(k txn.Key, q watch.Query) watch.Finding
	// Element and Scan read the elements of a key's collection.
	Element(k txn.Key, name string) (value []byte, ok bool)
	Scan(k txn.Key, r txn.Range, descend bool, fn func(name string, value []byte) bool)
	// List reads the keys of a database in ascending order, as the elements of a txn.Listing with some prefix. The given one is a
	// hint. Size counts the keys.
	List(database uint8, prefix []byte, r txn.Range, fn func(name string, value []byte) bool)
	Size(database uint8) txn.Size
	// UseAll notes that the current command changes all tablets.
	UseAll()
	// Guesses returns the number of guesses of the current command.
	Guesses() int
}

// DraftConfig configures a Draft.
type DraftConfig struct {
	Source Source
	// Store holds a replica of tablet 0 with the slots Slots. Scripts and functions come from there.
	Store  kv.Reader
	Slots  slot.Range
	Layout *slot.Layout
	// Format, MaxValue, ScriptLimit and Notify are those of ApplyContext.
	Format                format.Number
	MaxValue, ScriptLimit int
	Notify                eval.EventClasses
	// Info, Memory and Keyspaces are those of an Entry.
	Info      *command.InfoSettings
	Memory    uint64
	Keyspaces *quota.Marks
	// Receivers, if not nil, is that of a command.Audience.
	Receivers func(channel []byte, shard bool) int64
	// Behind are the keyspaces whose writes wait for evictions; it may be nil.
	Behind *quota.Marks
	// Cached is set if a client has a cache. The changes then name their writers.
	Cached bool
	// History is that of tablet 0. Unless it is 0, the commands are recorded.
	History history.ID
	// Role is that of tablet 0.
	Role role.Role
	// MaxWork ends a command with an internal error after so much work; 0 means no limit.
	MaxWork int
	// Hear, if not nil, is that of a command.Listener.
	Hear func(reply []byte)
	// Work gets the commands that were much work; it may be nil.
	Work *worklog.Log
}

const (
	// MaxDraftBytes bounds both the bytes read and the bytes changed by one command of a Draft, in a format without
	// format.CommandMemory. Each element counts changeOverhead more.
	MaxDraftBytes = 64 << 20
	// draftVersion is the version of the keys that the batch has changed.
	draftVersion = eval.Unwatchable
	// workAfterGuess is how long a command goes on after its latest guess, and maxGuesses how often it may guess. A wrong guess can
	// make it loop.
	workAfterGuess = 1 << 20
	maxGuesses     = 1 << 16
)

// NewDraft returns a Draft without changes.
func NewDraft(cfg DraftConfig) *Draft {
	d := &Draft{cfg: cfg, data: NewData(slot.All).WithLayout(cfg.Layout)}
	d.store = draftStore{source: cfg.Source, layout: cfg.Layout, local: cfg.Store, records: map[string][]byte{}}
	memory := memoryOf(cfg.Format, cfg.Memory)
	d.tx = Tx{store: &d.store, maxCommand: min(cmp.Or(memory, MaxDraftBytes), maxCommandBytes)}
	d.context = ApplyContext{
		Tx: &d.tx, Index: draftVersion, MaxValue: cfg.MaxValue, ScriptLimit: cfg.ScriptLimit, Format: cfg.Format, Memory: memory, Keyspaces: cfg.Keyspaces,
		Notify: cfg.Notify &^ eval.ExpiredEvent, // only the tablet of a key knows
		role:   cfg.Role, Leads: true, info: cfg.Info,
	}
	if cfg.History != 0 {
		d.context.history = recorder.New()
	}
	if cfg.Cached {
		d.writers, d.context.Changed = map[string]uint64{}, d.noteWriter
	}
	return d
}

func (d *Draft) noteWriter(c Change) {
	if earlier, changed := d.writers[string(c.Key)]; changed && earlier != c.Writer {
		c.Writer = 0
	}
	d.writers[string(c.Key)] = c.Writer
}

// Circumstances are those of one command in a Draft. Time and Full are as in an Entry.
type Circumstances struct {
	Time int64
	Seed uint64
	Full bool
	// Micros is the latest answer to TIME in the batch or its tablets.
	Micros int64
	// Writer is the origin of the command's request.
	Writer uint64
}

// Evaluate evaluates a command after all earlier ones. The reply counts only if the guesses of the Source were right and complete is set.
// It may be that of command.AppendMissing.
//
// The times of tablets differ a little. If a key is live in its tablet and has expired at the command's time, the command begins again at
// the time of that tablet. Otherwise PTTL would be negative, and INCR would delete the key.
func (d *Draft) Evaluate(c *request.Command, at Circumstances) (reply []byte, complete bool) {
	m := &d.context
	m.Time, m.Seed, m.Full, m.writer, d.work = at.Time, at.Seed, at.Full, at.Writer, 0
	d.askedTime, d.hits = false, Hits{}
	for {
		m.micros = at.Micros
		begun := m.Time
		if reply, complete = d.evaluate(c); m.Time == begun {
			return reply, complete
		}
	}
}

// evaluate is like Evaluate at the time of the context. If it lowers this time, the command has no effect and no reply.
func (d *Draft) evaluate(c *request.Command) (reply []byte, complete bool) {
	m := &d.context
	v := &draftView{writeView: d.data.newWriteView(m), draft: d}
	defer v.release()
	m.save(&v.start)
	v.maxWork = d.cfg.MaxWork
	v.stampAt(m.Time)
	begin(v, c)
	v.beginCommand()
	intact := m.Tx.err == nil
	defer func() {
		m.Tx.endCommand()
		d.work, d.store.peeking = d.work+v.work, false
		v.NoteWork(c, v.work)
		cause := recover()
		if m.Tx.err != nil && intact && d.cfg.Source.Guesses() > 0 { // a page that is not fetched yet looks like damage
			m.Tx.err, cause = nil, errGuessing
		}
		if cause == nil {
			return
		}
		v.undoCommand()
		if t, ok := cause.(earlierTime); ok {
			m.Time = int64(t)
			return
		}
		d.irregular = true
		complete = d.cfg.Source.Guesses() == 0
		if cause == errLedger {
			reply = resp.AppendError(nil, errLedger.Error())
			return
		}
		if v.holdsTooMuch() {
			reply = resp.AppendError(nil, heldTooMuch(v.Memory(), v.maxHeld))
			return
		}
		if cause == errTooMuch {
			reply = resp.AppendError(nil, "ERR the command has no effect, because its keys are in several tablets and it would read or change "+v.exceeded(MaxDraftBytes))
			return
		}
		if complete {
			m.Failure = fmt.Errorf("%.64q: %v", c.Args[0], cause)
		}
		reply = resp.AppendError(nil, internalError(v.Format(), c.Args[0], cause))
	}()
	if problem := v.fenced(c); problem != "" {
		d.irregular = true
		return resp.AppendError(nil, problem), true
	}
	if refusal := v.noRoom(c); refusal != nil {
		return refusal, true
	}
	v.noteSender(c)
	reply = command.EvaluateEverywhere(v, c, nil)
	d.irregular = d.irregular || v.missing != nil || len(v.emitted) > 0
	if v.missing != nil {
		v.undoCommand()
		return command.AppendMissing(nil, *v.missing), true
	}
	d.hits = v.endHits()
	return v.withEffects(reply), true
}

// Delays reports whether a command may add to a keyspace of DraftConfig.Behind.
func (d *Draft) Delays(c *request.Command) bool {
	return d.cfg.Behind != nil && d.cfg.Behind.MayGrow(c)
}

// Mark is a state of a Draft between two commands.
type Mark struct{ at savepoint }

// Mark returns the present state.
func (d *Draft) Mark() Mark { return Mark{d.context.savepoint()} }

// Undo undoes all commands since a Mark.
func (d *Draft) Undo(to Mark) {
	err := d.tx.err
	d.context.rollback(to.at)
	d.tx.err = err
}

// Release frees the data and the changes. Afterwards only Scripts, Events and Failure may be called.
func (d *Draft) Release() { d.tx, d.store, d.context.history = Tx{}, draftStore{}, nil }

// Bytes returns the size of the changes, with their overhead, or that of their history. Pages count as they do for the limit of a command.
func (d *Draft) Bytes() int {
	return max(d.tx.size(), d.tx.pages.journal.Touched/pagesPerLimit, d.context.history.Size())
}

// Memory returns the bounds of a command.
func (d *Draft) Memory() eval.Memory { return d.context.bounds() }

// Work returns the work of the latest command, about in nanoseconds.
func (d *Draft) Work() int { return d.work }

// Err returns the first error of the store. The draft is then useless.
func (d *Draft) Err() error { return d.tx.err }

// Failure returns the cause of an internal error in a reply, or nil.
func (d *Draft) Failure() error { return d.context.Failure }

// Events returns the keyspace notifications of all commands.
func (d *Draft) Events() Events { return d.context.Events }

// draftScript is a script that a command has used.
type draftScript struct {
	Script
	digest script.Digest
	stored bool // by the command
}

// Scripts returns the scripts that the commands have stored.
func (d *Draft) Scripts() (list []Script) {
	for _, s := range d.scripts {
		if s.stored {
			list = append(list, s.Script)
		}
	}
	return list
}

// UsedScript returns the text of a script that a command of the draft has used, or nil.
func (d *Draft) UsedScript(digest script.Digest) []byte {
	for i := range d.scripts {
		if d.scripts[i].digest == digest {
			return d.scripts[i].Text
		}
	}
	return nil
}

// script returns the state of a script. Its text is nil if it is unknown.
func (d *Draft) script(digest script.Digest) *draftScript {
	for i := range d.scripts {
		if d.scripts[i].digest == digest {
			return &d.scripts[i]
		}
	}
	s, err := NewData(d.cfg.Slots).readScript(d.cfg.Store, digest)
	if err != nil {
		d.tx.fail(err)
	}
	d.scripts = append(d.scripts, draftScript{Script: s, digest: digest})
	return &d.scripts[len(d.scripts)-1]
}

// draftView is the view of a command in a Draft.
type draftView struct {
	*writeView
	draft *Draft
	// guesses is the number of guesses so far, and guessedAt the work at which the view noticed the latest one.
	guesses, guessedAt int
	// twice is set if the latest key was live before the batch in the place in which it is not used.
	twice bool
	// carried has the field times that hashes have brought along to other keys; 0 means none. replaced has its former entries, for undos.
	carried  map[txn.Key]int64
	replaced []carriedTime
}

type carriedTime struct {
	key txn.Key
	at  int64
}

var errGuessing = errors.New("statemachine: a command goes on for too long after a guess")

// earlierTime is the panic that makes a command begin again at this time.
type earlierTime int64

// use notes that the command uses a key, and selects its place. It returns the time of the tablet with that place.
//
// A key with two places is used where it is found, and created in the new one. The batch depends on both. After a recovery both may have
// a record: the newer one counts.
func (v *draftView) use(key []byte) (k txn.Key, now int64) {
	v.Spend(0)
	source := v.draft.cfg.Source
	k, v.twice = txn.Key{Database: uint8(v.db), Name: string(key)}, false
	now = source.Use(k)
	if l := v.data.layout; l.HasTwoPlaces(v.selected, key) {
		next := txn.Key{Database: k.Database, Name: k.Name, New: true}
		nextNow := source.Use(next)
		inOld, _ := source.Record(k, false)
		inNew, _ := source.Record(next, false)
		change := v.m.Tx.find(record.AppendKey(nil, v.db, l.NewSlot(v.selected, key), key))
		if inOld != nil && inNew != nil && inOld.NewerThan(inNew) && (change == nil || change.Kind != kv.Set) {
			v.twice = true
		} else if inOld == nil || inNew != nil || change != nil {
			k, now, v.twice = next, nextNow, inOld != nil
		}
	}
	v.selectPlace(k.New)
	return k, now
}

// leaveOther deletes the record of the latest key in the place in which it is not used, so that it never comes to light. It reports whether
// there was one.
func (v *draftView) leaveOther(key []byte) (had bool) {
	if !v.twice {
		return false
	}
	defer v.peek()()
	v.selectPlace(!v.newPlace)
	if _, had = v.stored(key); had {
		v.writeView.Delete(key)
	}
	v.selectPlace(!v.newPlace)
	return had
}

// Move implements command.Mover.
func (v *draftView) Move(key []byte) bool {
	k, now := v.use(key)
	if k.New || !v.data.layout.HasTwoPlaces(v.selected, key) {
		return v.leaveOther(key)
	}
	r, found := v.Take(key)
	if found {
		v.arrive(key, r, now)
	}
	return found
}

// Rescue implements command.Mover. It sets no stamps, because it is no write that waiting hints should yield to.
func (v *draftView) Rescue(key []byte, at uint16) bool {
	if !v.data.layout.Strands(v.selected, key, at) {
		return false
	}
	defer func(on bool) { v.stamps.on = on }(v.stamps.on)
	v.stamps.on = false
	present, exists := v.Peek(key)
	k := txn.Key{Database: uint8(v.db), Name: string(key), Stranded: at + 1}
	now := v.draft.cfg.Source.Use(k)
	v.selectPlaceOf(k)
	r, found := v.stored(key)
	switch {
	case found && exists && !r.NewerThan(&present):
		v.writeView.Delete(key)
	case found:
		v.readElements(&r)
		v.writeView.Take(key)
		if exists {
			v.Delete(key)
		}
		v.arrive(key, r, now)
	}
	return found
}

// arrive stores a record that has left another place of its key, whose tablet has a time. Clients see no change.
func (v *draftView) arrive(key []byte, r record.Record, now int64) {
	defer v.keepMoment(&r)()
	events := len(v.m.Events)
	v.selectPlace(v.data.layout.HasTwoPlaces(v.selected, key))
	v.writeView.Put(key, r)
	if r.PartsExpireAt != 0 {
		v.KeepExpired(key, now)
	}
	v.m.Events = v.m.Events[:events]
}

// FieldTime implements eval.View. It is the same for all commands of a transaction, so a field that one of them writes is live for the
// others. No field expires earlier than in its tablet. A hash that had expiries before the batch keeps the time of its tablet, so no
// expired field comes back, and no TTL grows.
func (v *draftView) FieldTime(key []byte) int64 {
	k, now := v.use(key)
	if at := v.carried[txn.Key{Database: k.Database, Name: k.Name}]; at != 0 {
		return at
	}
	before, _ := v.draft.cfg.Source.Record(k, false)
	if now <= v.now || before != nil && before.PartsExpireAt != 0 {
		return now
	}
	return v.Now()
}

// KeepExpired implements command.Clocks.
func (v *draftView) KeepExpired(key []byte, by int64) {
	if r, found := v.Get(key); found && r.PartsExpireAt != 0 && r.PartsExpireAt <= by {
		h, _ := collection.OpenHash(v, key)
		h.Backdate(by)
		h.Save()
	}
	if v.carried == nil {
		v.carried = map[txn.Key]int64{}
	}
	k := txn.Key{Database: uint8(v.db), Name: string(key)}
	v.replaced = append(v.replaced, carriedTime{k, v.carried[k]})
	v.carried[k] = by
}

// Savepoint implements eval.View. An undo may give a key its former hash, which needs its former time.
func (v *draftView) Savepoint() (undo func()) {
	inner, kept := v.writeView.Savepoint(), len(v.replaced)
	return func() {
		inner()
		for last := len(v.replaced) - 1; last >= kept; last-- {
			v.carried[v.replaced[last].key], v.replaced = v.replaced[last].at, v.replaced[:last]
		}
	}
}

// Holds implements eval.View.
func (v *draftView) Holds(database uint8, key []byte) bool {
	return v.data.layout.IsMoving() || v.writeView.Holds(database, key)
}

// Spend implements eval.View.
func (v *draftView) Spend(n int) int {
	work := v.writeView.Spend(n)
	if guesses := v.draft.cfg.Source.Guesses(); guesses > v.guesses {
		v.guesses, v.guessedAt = guesses, work
	}
	if v.guesses > 0 && (work-v.guessedAt > workAfterGuess || v.m.Tx.err != nil) || v.guesses > maxGuesses {
		panic(errGuessing)
	}
	return work
}

// Get implements eval.View. A key expires by the time of its own tablet, so the Source has left out the expired ones.
func (v *draftView) Get(key []byte) (record.Record, bool) {
	_, now := v.use(key)
	r, found := v.stored(key)
	if !found || r.Version == draftVersion && r.Expired(min(now, v.now)) {
		v.noteLookup(key, false)
		return record.Record{}, false
	}
	if r.Expired(v.now) && now < v.now {
		panic(earlierTime(now))
	}
	v.noteLookup(key, true)
	return r, true
}

// Peek implements eval.Peeker.
func (v *draftView) Peek(key []byte) (record.Record, bool) {
	defer v.peek()()
	return v.Get(key)
}

// peek lets the records that are looked up lack their values, until end is called.
func (v *draftView) peek() (end func()) {
	v.draft.store.peeking = true
	return func() { v.draft.store.peeking, v.latest.valid = false, false }
}

// Scan implements eval.View.
func (v *draftView) Scan(from uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r record.Record) bool) {
	v.writeView.Scan(from, hash, func(s uint16, hash uint64, key []byte, r record.Record) bool {
		if r.ExpireAt != 0 {
			v.expireByTablet(s, &r)
		}
		return fn(s, hash, key, r)
	})
}

// expireByTablet changes the expiry of a record that a scan has found in a slot. As for Get, a key expires by the time of its own tablet.
func (v *draftView) expireByTablet(s uint16, r *record.Record) {
	now := v.draft.cfg.Source.TimeOf(s)
	if r.Version == draftVersion {
		now = min(now, v.now)
	}
	if r.Expired(now) {
		r.ExpireAt = 1
	} else {
		r.ExpireAt = max(r.ExpireAt, v.now+1)
	}
}

// Now implements eval.View.
func (v *draftView) Now() int64 {
	v.draft.askedTime = true
	return v.now
}

// Version implements eval.View.
func (v *draftView) Version(key []byte) uint64 {
	k, _ := v.use(key)
	if v.m.Swaps.at(v.selected) != 0 {
		return draftVersion
	}
	if v.m.Tx.find(v.storedKey(key)) != nil {
		if r, _ := v.stored(key); r.Watched == 0 || r.Watched == draftVersion {
			return draftVersion
		}
	}
	source, l := v.draft.cfg.Source, v.data.layout
	version := source.Version(k)
	if !l.HasTwoPlaces(v.selected, key) {
		return version
	}
	// The version of each place only grows, so every change shows in the sum. The high bits tell it from log positions, and from the sums
	// of the moves before and after this one.
	k.New = !k.New
	if other := source.Version(k); max(version, other) < eval.Unwatchable {
		return (1+l.Begun%1024)<<50 + version + other
	}
	return eval.Unwatchable
}

// Put implements eval.View.
func (v *draftView) Put(key []byte, r record.Record) {
	v.use(key)
	v.leaveOther(key)
	defer v.peek()()
	v.writeView.Put(key, r)
}

// Delete implements eval.View.
func (v *draftView) Delete(key []byte) {
	v.use(key)
	v.leaveOther(key)
	defer v.peek()()
	v.writeView.Delete(key)
}

// Take implements eval.View. It reads all elements, because the other key gets a copy of them.
func (v *draftView) Take(key []byte) (record.Record, bool) {
	r, found := v.Get(key)
	v.readElements(&r)
	v.leaveOther(key)
	v.writeView.Take(key)
	return r, found
}

func (v *draftView) readElements(r *record.Record) {
	if r.Elements.Number != 0 {
		v.Elements(r.Elements).Scan(nil, nil, func(_, _ []byte) bool { return true })
	}
}

// size returns the size of the selected database before the batch, or zero if the batch has cleared it.
func (v *draftView) size() txn.Size {
	if v.draft.cleared(v.db) {
		return txn.Size{}
	}
	return v.draft.cfg.Source.Size(uint8(v.db))
}

// Len implements eval.View. The context counts only the changes of the batch.
func (v *draftView) Len() int64 { return int64(v.size().Keys) + v.writeView.Len() }

// Expiring implements eval.View.
func (v *draftView) Expiring() int64 { return int64(v.size().Expiring) + v.writeView.Expiring() }

// Clear implements eval.View.
func (v *draftView) Clear() {
	v.draft.cfg.Source.UseAll()
	v.writeView.Clear()
}

// Swap implements eval.View.
func (v *draftView) Swap(a, b uint8) {
	v.draft.cfg.Source.UseAll()
	v.writeView.Swap(a, b)
}

// Hear implements command.Listener.
func (v *draftView) Hear(reply []byte) {
	if hear := v.draft.cfg.Hear; hear != nil {
		hear(reply)
	}
}

// Script implements eval.View.
func (v *draftView) Script(d script.Digest) (text []byte, kept bool) {
	s := v.draft.script(d)
	return s.Text, s.Keep
}

// StoreScript implements eval.View. A script stays stored if the command is undone.
func (v *draftView) StoreScript(d script.Digest, text []byte, keep bool) {
	*v.draft.script(d) = draftScript{Script{text, keep}, d, true}
}

// Libraries implements eval.View.
func (v *draftView) Libraries() collection.Elements {
	return draftLibraries{v.writeView.Libraries(), v.draft}
}

// draftLibraries notes changes of the libraries of functions, which concern all tablets.
type draftLibraries struct {
	collection.Elements
	draft *Draft
}

// Put implements collection.Elements. Every change of the libraries ends with a Put of their count, and one of the indexes is a Put.
func (l draftLibraries) Put(key, value []byte) {
	l.draft.cfg.Source.UseAll()
	l.draft.libraries = true
	l.Elements.Put(key, value)
}
