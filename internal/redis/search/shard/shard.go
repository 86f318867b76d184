package shard

import (
	"math"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// documents describes the documents of a shard, of a view or of a search. A document is present if it is live or has failed.
type documents struct {
	// These are only appended to, apart from the expiries.
	places   texts // by document, see appendPlace
	lengths  []uint32
	peaks    []uint32 // see tally.peak
	reasons  column   // of the failures
	expiries expiries
	// traits is empty unless the index has a ScoreField or a LanguageField.
	traits []traits

	// live covers all documents, and failed only those up to the last failure.
	live, failed           bitset
	liveCount, failedCount int
	totalLength            uint64 // of the live ones
}

// traits are the score and the language of a document.
type traits struct {
	score    float32 // as in Redis
	language language
}

func (d *documents) traitsOf(document uint32) traits {
	if len(d.traits) == 0 {
		return traits{}
	}
	return d.traits[document]
}

func (d *documents) isExcluded(document uint32) bool { return string(d.reason(document)) == Excluded }

func (d *documents) has(document uint32) bool { return d.live.has(document) || d.failed.has(document) }

// present yields the present documents. The caller may remove the one that it has got.
func (d *documents) present(yield func(uint32) bool) {
	for document := range uint32(d.places.len()) {
		if d.has(document) && !yield(document) {
			return
		}
	}
}

// leaveOut removes a present document from the sets and the counts.
func (d *documents) leaveOut(document uint32) {
	if d.failed.has(document) {
		if !d.isExcluded(document) {
			d.failedCount--
		}
		d.failed.remove(document)
		return
	}
	d.live.remove(document)
	d.liveCount--
	d.totalLength -= uint64(d.lengths[document])
}

// reason returns why a document has failed, or nil.
func (d *documents) reason(document uint32) []byte {
	if !d.failed.has(document) {
		return nil
	}
	return d.reasons.texts.at(uint32(seek(d.reasons.documents, 0, document)))
}

// Shard is the part of one index in one replica.
type Shard struct {
	// Means is shared with the other shards of the node. It may be set before the first document.
	Means *scan.Means
	// Limit bounds the memory that one document adds, unless it is 0. A larger document fails with TooLarge.
	Limit int64

	index *schema.Index
	documents
	byPlace      table
	fingerprints []xxh3.Uint128
	sizes        []uint32 // see Document.Size
	doubted      bitset
	// The total size of all documents, and of the dead ones.
	totalSize, deadSize int64
	largeCount          int // of the live documents above largeSize

	// These are nil before the first document.
	fields     []field
	words      *dictionary
	textFields *textFields
	splitter   *text.Splitter

	bytes int64
	view  *View // nil after a change
}

// largeSize is the Document.Size above which a document is large.
const largeSize = 4 << 20

// emptyBytes is the memory of an empty shard with its view.
const emptyBytes = int64(unsafe.Sizeof(Shard{}) + unsafe.Sizeof(View{}))

// New returns an empty shard of an index.
func New(x *schema.Index) *Shard { return &Shard{index: x, bytes: emptyBytes} }

// Put adds a document, or replaces the one in its place. It keeps no reference to d. If the indexed values are the same, it only sets
// the expiries and clears the mark of Doubt.
func (s *Shard) Put(d *Document) {
	var room [128]byte
	e := entry{place: appendPlace(room[:0], d.Place), fingerprint: d.fingerprint(), expiry: expiryOf(d), reason: []byte(d.Failure)}
	if old, found := s.find(e.place); found {
		if s.fingerprints[old] == e.fingerprint {
			if s.doubted.remove(old); s.expiries.set(old, e.expiry) {
				s.view = nil
				s.measure()
			}
			return
		}
		s.remove(old)
	}
	if s.fields == nil {
		s.prepare()
	}
	fits := true
	if e.size = uint32(min(d.Size(s.index), math.MaxInt32)); d.Failure == "" {
		e.score = float32(d.Score)
		if s.index.LanguageField != nil {
			e.language = languageOf(d.Language)
		}
		e.length, e.peak, fits = s.addFields(uint32(s.places.len()), e.language, d.Fields)
	}
	s.add(&e)
	if !fits {
		s.fail(uint32(s.places.len()-1), TooLarge)
	}
	s.measure()
}

// fail turns a live document into a failure, and frees its memory. The failure keeps the fingerprint, so the same values are not tried again.
func (s *Shard) fail(document uint32, reason string) {
	place, doubted := s.places.at(document), s.doubted.has(document)
	failed := Document{Place: placeOf(place), Failure: reason}
	e := entry{place: place, fingerprint: s.fingerprints[document], expiry: s.expiries.of(document), size: uint32(failed.Size(s.index)), reason: []byte(reason)}
	s.remove(document)
	*s = *s.Compact(func(uint16) bool { return true })
	if s.fields == nil {
		s.prepare()
	}
	s.add(&e)
	if last := uint32(s.places.len() - 1); doubted {
		s.doubted = s.doubted.covering(last)
		s.doubted.add(last)
	}
}

// HasLarge reports whether a live document has a Size above 4 MiB.
func (s *Shard) HasLarge() bool { return s.largeCount > 0 }

// FailLargest lets the largest live document fail with NoRoom, if HasLarge is true.
func (s *Shard) FailLargest() {
	if !s.HasLarge() {
		return
	}
	var largest, size uint32
	for document := range s.live.ascending {
		if s.sizes[document] > size {
			largest, size = document, s.sizes[document]
		}
	}
	s.fail(largest, NoRoom)
	s.measure()
}

// entry holds a document's data other than its fields.
type entry struct {
	place              []byte
	fingerprint        xxh3.Uint128
	size, length, peak uint32
	expiry             expiry
	reason             []byte // is empty unless the document has failed
	traits
}

// add gives a document the next number.
func (s *Shard) add(e *entry) {
	s.byPlace = s.byPlace.withRoom(&s.places)
	cell := s.byPlace.cell(&s.places, e.place)
	document := s.places.add(e.place)
	*cell = document + 1
	s.fingerprints, s.sizes, s.lengths = append(s.fingerprints, e.fingerprint), append(s.sizes, e.size), append(s.lengths, e.length)
	s.peaks = append(s.peaks, e.peak)
	if s.index.ScoreField != nil || s.index.LanguageField != nil {
		s.traits = append(s.traits, e.traits)
	}
	s.expiries.set(document, e.expiry)
	s.live, s.totalSize, s.view = s.live.covering(document), s.totalSize+int64(e.size), nil
	if len(e.reason) > 0 {
		s.reasons.addText(document, e.reason)
		s.failed = s.failed.covering(document)
		s.failed.add(document)
		if !s.isExcluded(document) {
			s.failedCount++
		}
		return
	}
	s.live.add(document)
	s.liveCount++
	if e.size > largeSize {
		s.largeCount++
	}
	s.totalLength += uint64(e.length)
}

// find returns the present document in an encoded place.
func (s *Shard) find(place []byte) (document uint32, found bool) {
	document, found = s.byPlace.find(&s.places, place)
	return document, found && s.has(document)
}

func (s *Shard) remove(document uint32) {
	if s.sizes[document] > largeSize && s.live.has(document) {
		s.largeCount--
	}
	s.leaveOut(document)
	s.expiries.set(document, noExpiry)
	s.doubted.remove(document)
	s.deadSize, s.view = s.deadSize+int64(s.sizes[document]), nil
}

// Delete removes the document in a place, if there is one.
func (s *Shard) Delete(at Place) {
	var room [128]byte
	if document, found := s.find(appendPlace(room[:0], at)); found {
		s.remove(document)
	}
}

// Retain removes the documents for which keep returns false.
func (s *Shard) Retain(keep func(Place) bool) {
	for document := range s.present {
		if !keep(placeOf(s.places.at(document))) {
			s.remove(document)
		}
	}
}

// Doubt marks the documents of the chosen slots as possibly deleted, and clears all other marks. Put and Delete clear a document's mark.
func (s *Shard) Doubt(doubts func(slot uint16) bool) {
	s.doubted = make(bitset, len(s.live))
	for document := range s.present {
		if doubts(slotOf(s.places.at(document))) {
			s.doubted.add(document)
		}
	}
}

// DropDoubted removes the documents that still have the mark of Doubt.
func (s *Shard) DropDoubted() {
	for document := range s.doubted.ascending {
		s.remove(document)
	}
	s.doubted = nil
}

// Bytes returns the memory of the shard and its latest view. It takes constant time.
func (s *Shard) Bytes() int64 { return s.bytes }

// measure updates the result of Bytes after the shard has grown.
func (s *Shard) measure() {
	const helperBytes = 512 // of the splitter, the stemmer and the textFields
	copied := bytesOf(s.live) + bytesOf(s.failed) + bytesOf(s.expiries.blocks) + int64(len(s.fields))*int64(unsafe.Sizeof(fieldView{}))
	s.bytes = emptyBytes + helperBytes + copied + s.places.bytes() + bytesOf(s.lengths) + bytesOf(s.peaks) + s.reasons.bytes() + s.expiries.bytes() +
		bytesOf(s.live) + bytesOf(s.failed) + bytesOf(s.byPlace) + bytesOf(s.fingerprints) + bytesOf(s.sizes) + bytesOf(s.fields) +
		bytesOf(s.traits) + s.words.bytes()
	for i := range s.fields {
		s.bytes += s.fields[i].bytes()
	}
}

// View is a shard at one moment. It never changes.
type View struct {
	index *schema.Index
	documents
	earliestDue int64

	// These are empty if the shard has never had a document.
	fields     []fieldView
	words      lexicon
	textFields *textFields

	memory Memory
	limit  int64
}

// Memory is the memory of a shard, in bytes.
type Memory struct {
	Total int64
	// Words and Vectors are the parts of the total that the dictionaries and the codes of vectors take.
	Words, Vectors int64
}

// View returns the present state. After a change it copies a bit for each document, and otherwise it returns the same view again.
func (s *Shard) View() *View {
	if s.view != nil {
		return s.view
	}
	n := s.places.len()
	v := &View{
		index: s.index, documents: s.documents, fields: make([]fieldView, len(s.fields)), words: s.words.lexicon(n),
		textFields: s.textFields, memory: Memory{Total: s.bytes, Words: s.words.bytes()}, limit: s.Limit,
	}
	v.live, v.failed = slices.Clone(s.live), slices.Clone(s.failed)
	v.expiries, v.earliestDue = s.expiries.share()
	for i := range s.fields {
		f := &s.fields[i]
		v.fields[i] = f.view(n)
		v.memory.Words, v.memory.Vectors = v.memory.Words+f.tags.bytes(), v.memory.Vectors+f.vectorBytes()
	}
	s.view = v
	return v
}

// Documents returns the number of the indexed documents, whether they have expired or not.
func (v *View) Documents() int { return v.liveCount }

// Failures returns the number of the documents that cannot be indexed, whether they have expired or not.
func (v *View) Failures() int { return v.failedCount }

// Limit returns the Limit of the shard.
func (v *View) Limit() int64 { return v.limit }

// Memory returns the memory that the shard had.
func (v *View) Memory() Memory { return v.memory }
