package shard

import (
	"sync"
	"unsafe"
)

// dictionary holds the words of all TEXT fields, or the tags of one field, with their occurrences.
//
// Only the shard's writer changes it, and reads it without the lock. It does all that allocates before it takes the lock.
type dictionary struct {
	hasSpots  bool
	stemmers  []stemmer // by language; nil if no word needs a stem
	listBytes int64

	mu    sync.RWMutex
	words vocabulary
	heads []head // by word
	lists []list
	// The words that differ from their stem form a chain for each stem.
	stems  vocabulary
	newest []uint32 // by stem: the number of the first link plus 1
	links  []stemLink
}

// vocabulary gives different texts consecutive numbers.
type vocabulary struct {
	texts
	table table
}

func (v *vocabulary) find(text []byte) (number uint32, found bool) {
	return v.table.find(&v.texts, text)
}

// intern returns the number of a text in one of the dictionary's vocabularies, and adds the text if it is new.
func (d *dictionary) intern(v *vocabulary, text []byte) (number uint32, added bool) {
	if number, found := v.find(text); found {
		return number, false
	}
	next := *v
	next.table = next.table.withRoom(&next.texts)
	cell := next.table.cell(&next.texts, text)
	number = next.add(text)
	d.mu.Lock()
	*v, *cell = next, number+1
	d.mu.Unlock()
	return number, true
}

// number returns the number of a word, and adds the word if it is new.
func (d *dictionary) number(word []byte) uint32 {
	number, added := d.intern(&d.words, word)
	if !added {
		return number
	}
	heads := append(d.heads, 0)
	d.mu.Lock()
	d.heads = heads
	d.mu.Unlock()
	return number
}

// note adds an occurrence of a word, which must follow all earlier ones. A tag counts once in a document.
func (d *dictionary) note(word uint32, o occurrence) {
	h := d.heads[word]
	switch {
	case h == 0 && o.spot <= maxOnlySpot:
		d.mu.Lock()
		d.heads[word] = headOf(o)
		d.mu.Unlock()
		return
	case !h.hasList():
		h = d.beginList(word)
	}
	l := &d.lists[h-1]
	if !d.hasSpots && l.last == o.document {
		return
	}
	longer := l.with(o, d.hasSpots)
	d.listBytes += int64(cap(longer.data) - cap(l.data))
	d.mu.Lock()
	*l = longer
	d.mu.Unlock()
}

// beginList gives a word a list with the occurrence in its head, and returns the new head.
func (d *dictionary) beginList(word uint32) head {
	var l list
	if h := d.heads[word]; h != 0 {
		l = l.with(h.only(), d.hasSpots)
	}
	lists := append(d.lists, l)
	d.listBytes += int64(cap(l.data))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lists, d.heads[word] = lists, head(len(lists))
	return head(len(lists))
}

// bytes returns the memory of the dictionary, which may be nil.
func (d *dictionary) bytes() int64 {
	if d == nil {
		return 0
	}
	return int64(unsafe.Sizeof(*d)) + d.listBytes + d.words.bytes() + bytesOf(d.words.table) + bytesOf(d.heads) + bytesOf(d.lists) +
		d.stemBytes()
}

// lexicon is a dictionary at one moment. It hides the words and the documents that were added later.
type lexicon struct {
	dictionary *dictionary
	// words may be read without a lock.
	words     texts
	documents uint32
}

// lexicon returns the present state of the dictionary, which may be nil, in a shard with so many documents.
func (d *dictionary) lexicon(documents int) lexicon {
	if d == nil {
		return lexicon{}
	}
	return lexicon{d, d.words.texts, uint32(documents)}
}

// find returns a list with the number of a word, or an empty one.
func (l *lexicon) find(word string) []uint32 {
	d := l.dictionary
	d.mu.RLock()
	defer d.mu.RUnlock()
	if number, found := d.words.find([]byte(word)); found && int(number) < l.words.len() {
		return []uint32{number}
	}
	return nil
}

// open returns a cursor for the occurrences of a word. The cursor may use the capacity of room.
func (l *lexicon) open(word uint32, room []byte) cursor {
	d := l.dictionary
	c := cursor{end: l.documents, hasSpots: d.hasSpots}
	d.mu.RLock()
	defer d.mu.RUnlock()
	if h := d.heads[word]; h.hasList() {
		c.data = d.lists[h-1].data
	} else {
		c.data = list{data: room[:0]}.with(h.only(), d.hasSpots).data
	}
	return c
}
