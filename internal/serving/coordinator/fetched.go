package coordinator

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

const (
	// A collection of at most smallCollection bytes is fetched whole.
	smallCollection = 32 << 10
	// A larger one is fetched whole, if it fits, when the passes have fetched walkedBytes of it, and one part in walkedShare. Otherwise a
	// command that walks through it would need a pass for each few megabytes.
	walkedBytes, walkedShare = 1 << 20, 32
	// firstPage is the size of the elements that are fetched for a missing range. It grows fourfold with each wrong guess about the
	// collection, up to maxPage.
	firstPage = 4 << 10
	maxPage   = 16 << 20
	// maxNeighbourhoods is the number of missing elements of a collection whose neighbours one pass asks for.
	maxNeighbourhoods = 4
	// itemBytes is what a key or an element counts without its bytes.
	itemBytes = 128
	// A value that may not be needed is fetched with its record if it has at most shortValue bytes. For the first spareValues keys of a
	// batch it may have spareValue bytes, because another round trip would cost more.
	shortValue, spareValue, spareValues = 256, 4 << 10, 1024
)

// fetched is the data of a batch, as far as it has been fetched. It implements statemachine.Source.
type fetched struct {
	slots *slot.Map
	// silent lists the tablets that do not answer. all is set if the batch has reserved all tablets.
	silent []uint32
	all    bool
	// time and room are those of tablet 0, for commands without keys.
	time int64
	room request.Outcome
	// micros is the highest one of the parts.
	micros int64
	// sparing is set if records may lack their values. spared counts the wants that permit it.
	sparing bool
	spared  int
	// keyBytes is what a key counts without its bytes.
	keyBytes int

	parts    []*part // in the order of their first use
	byTablet map[uint32]*part
	keys     map[txn.Key]*keyData
	listings [record.Databases]contents
	bytes    int // fetched so far
	// maxBytes bounds the data that is fetched for the batch, and then again for its first command alone.
	maxBytes int

	// ahead is about the size of the data that was fetched ahead and is not used yet.
	ahead int

	// usedAll is set once a command has used all tablets, and scanned once one has depended on all keys.
	usedAll, scanned bool

	// The current pass.
	guesses []guess
	wanted  map[txn.Want]struct{}
	command usage
	heard   heard
}

// part is the share of one tablet in a batch.
type part struct {
	slots  slot.Range
	silent bool
	first  *txn.Answer // nil until the tablet has answered
	micros int64       // its latest answer to TIME; see learnMicros
	wants  []txn.Want  // for the next fetch
	keys   []*keyData
	share  share

	asked     bool // it may have a reservation
	renewing  bool // a renewal of that is under way
	prepared  bool // it may have locks
	changes   txn.Changes
	index     uint64   // of its Prepare
	listedFor *pending // the latest request whose result has its position
}

func (p *part) tablet() uint32 { return p.slots.Tablet() }

// keyData is what is known about a key.
type keyData struct {
	key   txn.Key
	part  *part
	known bool
	// record is nil if the key is absent, or has expired.
	record  *record.Record
	short   bool // the record lacks its value
	expired bool
	version uint64
	// versioned is set if version is known.
	versioned bool
	// used is set once a command has used the key, and watched once one has used its version.
	used, watched bool
	findings      *findings // nil unless the key is watched with a token
	// ahead is its share of fetched.ahead. A value of up to longerThan bytes was wanted ahead.
	ahead, longerThan int
	contents
}

// contents are the elements of a collection, or the keys of a database.
type contents struct {
	pages *pages
	// bytes is their share of fetched.bytes.
	bytes int
	// wrong counts the passes with a wrong guess about them.
	wrong int
	// neighbourhoods counts the wants for neighbours in this pass.
	neighbourhoods int
	// askedWhole is set once all elements were wanted.
	askedWhole bool
}

func (c *contents) pageBytes() uint32 { return uint32(min(firstPage<<(2*min(c.wrong, 8)), maxPage)) }

// usage is what the current command has done.
type usage struct {
	item    int
	guesses int
	parts   []*part
	// refused is set if it needs a key that is not available now. needsAll is set if it needs all tablets.
	refused, needsAll bool
}

// guess is an assumption of a command: that a key is absent, that it has the version 0, or that a range has no elements.
type guess struct {
	item     int
	key      *keyData // for the first two
	version  bool
	finding  bool // the command lacked a watch.Finding, so the guess is wrong
	contents *contents
	owner    *keyData // of the contents, unless they are a listing
	within   txn.Range
}

// right reports whether the fetched data confirms the guess.
func (g *guess) right() bool {
	switch {
	case g.finding:
		return false
	case g.contents != nil:
		return g.contents.pages.empty(g.within)
	case g.version:
		return g.key.versioned && g.key.version == 0
	}
	return g.key.known && g.key.record == nil
}

func newFetched(slots *slot.Map, silent []uint32, all bool) *fetched {
	f := &fetched{
		slots: slots, silent: silent, all: all, keyBytes: itemBytes, maxBytes: statemachine.MaxDraftBytes + maxPage,
		byTablet: map[uint32]*part{}, keys: map[txn.Key]*keyData{}, wanted: map[txn.Want]struct{}{},
	}
	if all {
		for t := range slots.Tablets() {
			f.part(t)
		}
	}
	return f
}

func (f *fetched) part(t uint32) *part {
	p := f.byTablet[t]
	if p == nil {
		p = &part{slots: f.slots.Range(t), silent: slices.Contains(f.silent, t)}
		f.byTablet[t], f.parts = p, append(f.parts, p)
	}
	return p
}

func (f *fetched) key(k txn.Key) *keyData {
	d := f.keys[k]
	if d == nil {
		d = &keyData{key: k, part: f.part(f.slots.Tablet(k.Slot(f.slots.Layout())))}
		f.keys[k], d.part.keys = d, append(d.part.keys, d)
	}
	return d
}

// tooManyKeys reports whether the different keys that a command names count more than maxBytes, even if all of them are absent.
func (f *fetched) tooManyKeys(c *request.Command) bool {
	most, named := f.maxBytes/f.keyBytes, 0
	c.EachKey(func(uint8, []byte) bool { named++; return true })
	if named <= most {
		return false
	}
	different := map[txn.Key]struct{}{}
	c.EachKey(func(database uint8, key []byte) bool {
		different[txn.Key{Database: database, Name: string(key)}] = struct{}{}
		return len(different) <= most
	})
	return len(different) > most
}

// available reports whether a key can be fetched now.
func (f *fetched) available(d *keyData) bool {
	l := f.slots.Layout()
	return !d.part.silent && (l == nil || !l.Changing || l.Moving || !l.Moves(d.key.Database, []byte(d.key.Name)))
}

// want adds to the next fetch of a tablet.
func (f *fetched) want(p *part, w txn.Want) {
	if _, found := f.wanted[w]; !found {
		f.wanted[w] = struct{}{}
		p.wants = append(p.wants, w)
	}
}

// wantKey asks for the record of a key, if it is available. kind is txn.Record or txn.Version.
func (f *fetched) wantKey(d *keyData, kind txn.WantKind) {
	if f.available(d) {
		f.want(d.part, txn.Want{Kind: kind, Key: d.key})
	}
}

// wantHead is like wantKey for a record whose value may not be needed.
func (f *fetched) wantHead(d *keyData, kind txn.WantKind) {
	if !f.sparing {
		f.wantKey(d, kind)
		return
	}
	w := txn.Want{Kind: kind, Key: d.key, Bytes: shortValue}
	if _, found := f.wanted[w]; found || !f.available(d) {
		return
	}
	f.wanted[w] = struct{}{}
	if f.spared++; f.spared <= spareValues {
		w.Bytes = spareValue
	}
	d.part.wants = append(d.part.wants, w)
}

// dropWants forgets the wants that are not sent yet.
func (f *fetched) dropWants() {
	clear(f.wanted)
	for _, p := range f.parts {
		p.wants = nil
	}
}

func (f *fetched) guess(g guess) {
	g.item = f.command.item
	f.guesses = append(f.guesses, g)
	f.command.guesses++
}

// Guesses implements statemachine.Source.
func (f *fetched) Guesses() int { return f.command.guesses }

// Use implements statemachine.Source.
func (f *fetched) Use(k txn.Key) int64 {
	d := f.key(k)
	d.used = true
	f.ahead, d.ahead = f.ahead-d.ahead, 0
	f.command.refused = f.command.refused || !f.available(d)
	if len(f.command.parts) < len(f.parts) && !slices.Contains(f.command.parts, d.part) {
		f.command.parts = append(f.command.parts, d.part)
	}
	if d.part.first == nil {
		return f.time
	}
	return d.part.first.Time
}

// Record implements statemachine.Source.
func (f *fetched) Record(k txn.Key, needsValue bool) (r *record.Record, short bool) {
	d := f.key(k)
	if d.known && !(d.short && needsValue) {
		return d.record, d.short
	}
	if !f.available(d) {
		return nil, false
	}
	if needsValue {
		f.wantKey(d, txn.Record)
	} else {
		f.wantHead(d, txn.Record)
	}
	f.guess(guess{key: d})
	return nil, false
}

// TimeOf implements statemachine.Source.
func (f *fetched) TimeOf(slot uint16) int64 {
	if p := f.byTablet[f.slots.Tablet(slot)]; p != nil && p.first != nil {
		return p.first.Time
	}
	return f.time
}

// Version implements statemachine.Source.
func (f *fetched) Version(k txn.Key) uint64 {
	d := f.key(k)
	d.watched = true
	if d.expired {
		return math.MaxUint64 // it has changed since every WATCH, which sees no expired key
	}
	if !d.versioned && f.available(d) {
		f.wantHead(d, txn.Version)
		f.guess(guess{key: d, version: true})
	}
	if d.record != nil && d.record.Watched != 0 {
		return d.record.Watched
	}
	return d.version
}

// wantWhole asks once for all elements of a collection if that is cheap, and reports whether this pass does so.
func (f *fetched) wantWhole(d *keyData) bool {
	size := int(collection.ElementBytes(d.record))
	w := txn.Want{Kind: txn.Elements, Key: d.key, Bytes: uint32(min(4*max(size, smallCollection), f.maxBytes))}
	walked := d.bytes >= max(walkedBytes, size/walkedShare) && f.bytes-d.bytes+size+size/2 <= f.maxBytes
	if !d.askedWhole && (size <= smallCollection || walked) {
		d.askedWhole = true
		f.want(d.part, w)
	}
	_, asked := f.wanted[w]
	return asked
}

// Element implements statemachine.Source.
func (f *fetched) Element(k txn.Key, name string) (value []byte, ok bool) {
	d := f.keys[k]
	m := d.pages.get(name)
	if m.known {
		return m.value, m.present
	}
	point := txn.Point(name)
	f.guess(guess{contents: &d.contents, owner: d, within: point})
	if f.wantWhole(d) {
		return nil, false
	}
	f.want(d.part, txn.Want{Kind: txn.Elements, Key: k, Range: point})
	if d.wrong > 0 && d.neighbourhoods < maxNeighbourhoods { // the commands probably walk through the collection
		d.neighbourhoods++
		f.want(d.part, txn.Want{Kind: txn.Neighbours, Key: k, Range: txn.Range{Lower: point.Upper}, Bytes: d.pageBytes() / 4})
		f.want(d.part, txn.Want{Kind: txn.Neighbours, Key: k, Range: txn.Range{Upper: name}, Descend: true, Bytes: d.pageBytes() / 4})
	}
	return nil, false
}

// Scan implements statemachine.Source.
func (f *fetched) Scan(k txn.Key, r txn.Range, descend bool, fn func(name string, value []byte) bool) {
	d := f.keys[k]
	f.visit(&d.contents, d, r, descend, fn, func(rest txn.Range) {
		if !f.wantWhole(d) {
			f.want(d.part, txn.Want{Kind: txn.Elements, Key: k, Range: rest, Descend: descend, Bytes: d.pageBytes()})
		}
	})
}

// visit is like pages.visit, and guesses that the gaps are empty. It calls missing with the rest of the range from the first gap on.
func (f *fetched) visit(c *contents, owner *keyData, r txn.Range, descend bool, fn func(string, []byte) bool, missing func(rest txn.Range)) bool {
	first := true
	return c.pages.visit(r, descend, fn, func(gap txn.Range) {
		f.guess(guess{contents: c, owner: owner, within: gap})
		switch {
		case first && descend:
			missing(txn.Range{Lower: r.Lower, Upper: gap.Upper})
		case first:
			missing(txn.Range{Lower: gap.Lower, Upper: r.Upper})
		}
		first = false
	})
}

// UseAll implements statemachine.Source.
func (f *fetched) UseAll() {
	f.command.needsAll = true
	if f.all {
		f.usedAll, f.command.parts = true, slices.Clip(f.parts)
	}
}

// Size implements statemachine.Source.
func (f *fetched) Size(database uint8) (sum txn.Size) {
	f.UseAll()
	f.scanned = f.all
	for i := 0; i < len(f.parts) && f.all; i++ {
		s := f.parts[i].first.Sizes[database]
		sum.Keys, sum.Expiring = sum.Keys+s.Keys, sum.Expiring+s.Expiring
	}
	return sum
}

// List implements statemachine.Source.
func (f *fetched) List(database uint8, prefix []byte, r txn.Range, fn func(name string, value []byte) bool) {
	f.UseAll()
	f.scanned = f.all
	c := &f.listings[database]
	if c.pages == nil {
		c.pages = new(pages)
	}
	for i, more := 0, f.all; i < len(f.parts) && more; i++ { // in the order of the slots
		p := f.parts[i]
		own := txn.Range{Lower: max(r.Lower, slotName(p.slots.First)), Upper: slotName(p.slots.End)}
		if !r.Before(own.Upper) {
			own.Upper = r.Upper
		}
		more = p.first.Sizes[database].Keys == 0 || f.visit(c, nil, own, false, fn, func(rest txn.Range) {
			f.want(p, txn.Want{Kind: txn.Listing, Key: txn.Key{Database: database, Name: string(prefix)}, Range: rest, Bytes: c.pageBytes()})
		})
	}
}

// slotName returns the beginning of the names of a slot's keys in a listing.
func slotName(s uint16) string { return string(binary.BigEndian.AppendUint16(nil, s)) }

// errConflict means that a tablet has changed between two fetches of a batch.
var errConflict = errors.New("the data has changed")

// learn adds a tablet's answer to wants. It leaves the wants that remain in the part.
func (f *fetched) learn(p *part, wants []txn.Want, a *txn.Answer, cache *cache) error {
	if p.first == nil {
		p.first = a
	}
	f.learnMicros(p, a)
	if a.Basis != p.first.Basis || len(a.Found) > len(wants) || f.all && len(a.Sizes) != record.Databases {
		return errConflict
	}
	p.wants = append(p.wants, wants[len(a.Found):]...)
	for i := range a.Found {
		w, found := &wants[i], &a.Found[i]
		switch d := f.keys[w.Key]; {
		case w.Kind == txn.Listing:
			f.learnElements(p, &f.listings[w.Key.Database], w, found)
		case w.Kind == txn.Record || w.Kind == txn.Version:
			if !f.learnRecord(d, w, found, cache) {
				return errConflict
			}
		case w.Kind == txn.Watch:
			if !f.learnRecord(d, w, found, cache) || !f.learnFinding(d, w, found) {
				return errConflict
			}
		case found.Version != d.version: // pages of different versions are never mixed
			return errConflict
		default:
			f.learnElements(p, &d.contents, w, found)
		}
	}
	a.Found = nil
	return nil
}

// learnRecord returns false if the key has changed since an earlier answer.
func (f *fetched) learnRecord(d *keyData, w *txn.Want, found *txn.Found, cache *cache) bool {
	r := found.Record
	expired := r != nil && r.Expired(d.part.first.Time)
	live := r != nil && !expired
	if d.known && (live != (d.record != nil) || live && found.Version != d.version) {
		return false
	}
	if !d.versioned && (live || w.Kind == txn.Version) {
		d.version, d.versioned, d.expired = found.Version, !expired, expired
	}
	if live && (!d.known || d.short) {
		d.record, d.short = r, found.Short
		f.bytes += len(r.Value)
		if r.Elements.Number != 0 {
			d.pages = cache.pages(d.key, d.version)
		}
	}
	d.known = true
	f.bytes += f.keyBytes + len(d.key.Name)
	return true
}

// continueFrom is the size of the elements that must still be wanted for a range to be continued without another pass.
const continueFrom = 1 << 20

func (f *fetched) learnElements(p *part, c *contents, w *txn.Want, found *txn.Found) {
	before := c.pages.bytes
	c.pages.set(found.Range, found.Elements)
	grown := c.pages.bytes - before
	f.bytes, c.bytes = f.bytes+grown, c.bytes+grown
	size := 0
	for _, e := range found.Elements {
		size += itemBytes + len(e.Key) + len(e.Value)
	}
	if found.Range == w.Range || len(found.Elements) == 0 || int(w.Bytes)-size < continueFrom {
		return
	}
	rest := *w
	rest.Bytes -= uint32(size)
	if w.Descend {
		rest.Range.Upper = found.Range.Lower
	} else {
		rest.Range.Lower = found.Range.Upper
	}
	p.wants = append(p.wants, rest)
}

// firstWrong returns the first item with a wrong guess in the latest pass, or limit if that is less. It forgets the guesses.
func (f *fetched) firstWrong(limit int) int {
	var wrong []*contents
	for i := range f.guesses {
		g := &f.guesses[i]
		if g.contents != nil {
			g.contents.neighbourhoods = 0
		}
		if g.right() {
			continue
		}
		limit = min(limit, g.item)
		if g.contents != nil && !slices.Contains(wrong, g.contents) {
			wrong = append(wrong, g.contents)
			g.contents.wrong++
		}
	}
	f.guesses = f.guesses[:0]
	return limit
}

// checks returns what a tablet has to validate.
func (p *part) checks() (list []txn.Check) {
	for _, d := range p.keys {
		if d.used && d.known {
			present := d.record != nil
			c := txn.Check{Key: d.key, Present: present, Versioned: present || d.watched && d.versioned, Version: d.version}
			if d.findings != nil {
				c.Versioned, c.Version = true, d.findings.version
			}
			list = append(list, c)
		}
	}
	return list
}
