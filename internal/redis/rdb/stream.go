package rdb

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
)

// A stream consists of
//
//	number of nodes; for each: id of its first entry as a text of 16 bytes (big endian), listpack as a text
//	number of entries, last id
//	from type 19 on: first id, largest id that was deleted, number of entries ever added
//	number of groups; for each:
//	  name, last delivered id, from type 19 on: number of entries read
//	  number of pending entries; for each: id (16 bytes), time of delivery (8 bytes), number of deliveries
//	  number of consumers; for each: name, time when it was seen (8 bytes), from type 21 on: time when it was active
//	    (8 bytes), number of its pending entries; for each: id (16 bytes)
//	  from type 27 on: number of pending entries without a consumer; for each: id (16 bytes)
//	from type 26 on: seconds for which messages are remembered, their number for each producer, number of producers; for each:
//	  name, number of its messages; for each: name, id
//	from type 26 on: number of messages ever remembered, number of duplicates
//
// Ids that are not in a fixed size are two lengths. The listpack of a node begins with a master entry:
//
//	number of entries, number of deleted entries, number of its field names, the names, 0
//
// An entry repeats its names if they are not those of the master entry. Its id counts from that of the node:
//
//	flags, time after the node's id, number after the node's id
//	[number of fields]  names and values, or only values  number of elements in this entry
const (
	entryDeleted  = 1 // flag
	entrySameName = 2 // flag: the names are those of the master entry
)

// StreamEntry is an entry of a stream.
type StreamEntry struct {
	ID StreamID
	// Fields holds the names and values of the fields in turn.
	Fields [][]byte
}

// StreamInfo describes a stream without its entries. Times are in milliseconds since 1970.
type StreamInfo struct {
	// Last is the largest id so far, and Deleted the largest id that was deleted.
	Last, Deleted StreamID
	// Added is the number of entries that were ever added.
	Added  uint64
	Groups []Group
	// Producers is nil if the stream has never had an idempotent producer, and has the default settings for them.
	Producers *Producers
}

// Producers is the state of the idempotent producers of a stream.
type Producers struct {
	// Seconds is how long a message is remembered, and Each how many of them for each producer.
	Seconds, Each uint64
	// Added counts the messages that were ever remembered, and Duplicates those that came again.
	Added, Duplicates uint64
	// Messages yields the messages of one producer after the other, each from the oldest on. It is not nil.
	Messages iter.Seq[Message]
}

// Message is a message of a producer, and the entry that it became.
type Message struct {
	Producer, Name []byte
	ID             StreamID
}

// defaultSetting is the default of Redis for Producers.Seconds and Producers.Each.
const defaultSetting = 100

// NewProducers returns the state of a new stream.
func NewProducers() *Producers {
	return &Producers{Seconds: defaultSetting, Each: defaultSetting, Messages: func(func(Message) bool) {}}
}

// Plain returns the stream without what only Redis 8.6 and later know: it has no Producers, and its groups are Owned.
func (s StreamInfo) Plain() *StreamInfo {
	s.Groups, s.Producers = slices.Clone(s.Groups), nil
	for i := range s.Groups {
		s.Groups[i] = s.Groups[i].Owned()
	}
	return &s
}

// IsPlain reports whether Plain loses nothing.
func (s *StreamInfo) IsPlain() bool {
	return s.Producers == nil && !slices.ContainsFunc(s.Groups, Group.hasReleased)
}

// Group is a consumer group.
type Group struct {
	Name []byte
	// Last is the id that was delivered last, and Read the number of entries up to there, or -1 if it is unknown.
	Last      StreamID
	Read      int64
	Consumers []Consumer
	// Pending holds the entries that were delivered but not acknowledged, by ascending id.
	Pending []Pending
}

func (g Group) hasReleased() bool {
	return slices.ContainsFunc(g.Pending, func(p Pending) bool { return p.Consumer < 0 })
}

// Released returns the pending entries without a consumer, in the order of their release.
func (g Group) Released() []Pending {
	released := slices.DeleteFunc(slices.Clone(g.Pending), func(p Pending) bool { return p.Consumer >= 0 })
	slices.SortStableFunc(released, func(a, b Pending) int { return cmp.Compare(a.Turn, b.Turn) })
	return released
}

// Owned returns the group with a consumer for each pending entry. Those that XNACK has released belong to the one with an empty name,
// from which any other can claim them.
func (g Group) Owned() Group {
	if !g.hasReleased() {
		return g
	}
	g = g.WithNameless()
	g.Pending = slices.Clone(g.Pending)
	for i := range g.Pending {
		g.Pending[i].Consumer = max(g.Pending[i].Consumer, 0)
	}
	return g
}

// WithNameless returns the group with a consumer that has an empty name. It is the first one, because they are ordered by name.
func (g Group) WithNameless() Group {
	if len(g.Consumers) > 0 && len(g.Consumers[0].Name) == 0 {
		return g
	}
	g.Consumers, g.Pending = append([]Consumer{{}}, g.Consumers...), slices.Clone(g.Pending)
	for i := range g.Pending {
		if g.Pending[i].Consumer >= 0 {
			g.Pending[i].Consumer++
		}
	}
	return g
}

// Consumer is a member of a group.
type Consumer struct {
	Name []byte
	// Seen is when the consumer tried to read, and Active when it got an entry; 0 means never.
	Seen, Active int64
}

// Pending is an entry that was delivered but not acknowledged.
type Pending struct {
	ID StreamID
	// Consumer is the index of the entry's consumer in the group, or -1.
	Consumer   int
	Delivered  int64
	Deliveries uint64
	// Turn ascends in the order in which the entries without a consumer were released.
	Turn uint64
}

// Entries yields the entries of a stream by ascending id. Their fields are valid until the next step.
func (v *Value) Entries() iter.Seq[StreamEntry] {
	return func(yield func(StreamEntry) bool) { v.reader().entries(yield) }
}

// Stream returns the description of a stream.
func (v *Value) Stream() *StreamInfo { return v.stream }

func rawID(b []byte) StreamID {
	return StreamID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}

// rawID decodes an id of 16 bytes.
func (r *reader) rawID() StreamID {
	b := r.take(16)
	if b == nil {
		return StreamID{}
	}
	return rawID(b)
}

func (r *reader) streamID() StreamID { return StreamID{r.number(), r.number()} }

// entries decodes the nodes of a stream until yield returns false.
func (r *reader) entries(yield func(StreamEntry) bool) {
	var id, node text
	n := nodeReader{hold: r.hold}
	var last StreamID
	for range r.count(2) {
		r.text(&id)
		r.text(&node)
		if r.err != nil || len(id.bytes) != 16 {
			r.fail(ErrFormat)
			return
		}
		n.begin(rawID(id.bytes), node.bytes)
		for n.next() {
			if last != (StreamID{}) && n.entry.ID.Compare(last) <= 0 {
				r.fail(ErrFormat)
				return
			}
			last = n.entry.ID
			if !yield(n.entry) {
				return
			}
		}
		if n.pack.bad {
			r.fail(ErrFormat)
			return
		}
	}
}

// nodeReader decodes the entries of a node.
type nodeReader struct {
	pack   pack
	first  StreamID
	names  []text // of the master entry
	texts  []text // of the entry
	number text
	entry  StreamEntry
	hold   func(bytes int) // may be nil
	widest int             // of the lists so far
}

// fieldBytes is the memory for a name and its value in a nodeReader. It is part of the format.
const fieldBytes = 128

func (n *nodeReader) int() int64 {
	if !n.pack.read(&n.number) || !n.number.isNumber {
		n.pack.bad = true
		return 0
	}
	return n.number.number
}

// count decodes the number of elements that follow, each at least 2 bytes long.
func (n *nodeReader) count() int {
	i := n.int()
	if i < 0 || i > int64(len(n.pack.rest)/2) {
		n.pack.bad = true
		return 0
	}
	return int(i)
}

// fill decodes count elements into list, and reuses its buffers.
func (n *nodeReader) fill(list []text, count int) []text {
	if n.hold != nil && count > n.widest {
		n.hold((count - n.widest) * fieldBytes)
		n.widest = count
	}
	list = slices.Grow(list[:0], count)[:count]
	for i := range list {
		if !n.pack.read(&list[i]) {
			n.pack.bad = true
			break
		}
	}
	return list
}

// begin decodes the master entry.
func (n *nodeReader) begin(first StreamID, b []byte) {
	n.pack, n.first = newListpack(b), first
	n.int() // entries
	n.int() // deleted entries
	n.names = n.fill(n.names, n.count())
	n.int()
}

// next decodes the next entry that is not deleted. It returns false at the end or if the node is damaged.
func (n *nodeReader) next() bool {
	for len(n.pack.rest) > 0 && !n.pack.bad {
		flags := n.int()
		n.entry.ID = StreamID{n.first.Time + uint64(n.int()), n.first.Number + uint64(n.int())}
		n.entry.Fields = n.entry.Fields[:0]
		if flags&entrySameName != 0 {
			n.texts = n.fill(n.texts, len(n.names))
			for i := range n.names {
				n.entry.Fields = append(n.entry.Fields, n.names[i].bytes, n.texts[i].bytes)
			}
		} else {
			n.texts = n.fill(n.texts, 2*n.count())
			for i := range n.texts {
				n.entry.Fields = append(n.entry.Fields, n.texts[i].bytes)
			}
		}
		n.int() // elements of this entry
		if n.pack.bad {
			return false
		}
		if flags&entryDeleted == 0 {
			return true
		}
	}
	return false
}

// streamInfo decodes the part after the nodes of a stream.
func (r *reader) streamInfo(encoding byte) *StreamInfo {
	s := &StreamInfo{Added: r.number(), Last: r.streamID()}
	if encoding != typeStream1 {
		r.streamID() // the first id, which the entries tell
		s.Deleted, s.Added = r.streamID(), r.number()
	}
	const leastGroup = 5
	s.Groups = make([]Group, 0, r.count(leastGroup))
	for range cap(s.Groups) {
		s.Groups = append(s.Groups, r.group(encoding))
	}
	if encoding >= typeStream4 {
		s.Producers = r.producers()
	}
	return s
}

func (r *reader) group(encoding byte) (g Group) {
	g.Name, g.Last, g.Read = r.name(), r.streamID(), -1
	if encoding != typeStream1 {
		g.Read = int64(r.number())
	}
	const leastPending, leastConsumer = 16 + 8 + 1, 1 + 8 + 1
	g.Pending = make([]Pending, 0, r.count(leastPending))
	for i := range cap(g.Pending) {
		p := Pending{ID: r.rawID(), Consumer: -1, Delivered: int64(r.uint64()), Deliveries: r.number()}
		if i > 0 && p.ID.Compare(g.Pending[i-1].ID) <= 0 {
			r.fail(ErrFormat)
			return g
		}
		g.Pending = append(g.Pending, p)
	}
	owned := 0
	// own gives an entry to a consumer.
	own := func(consumer int) {
		i, found := slices.BinarySearchFunc(g.Pending, r.rawID(), func(p Pending, id StreamID) int { return p.ID.Compare(id) })
		if r.err != nil || !found || g.Pending[i].Consumer >= 0 {
			r.fail(ErrFormat)
			return
		}
		g.Pending[i].Consumer = consumer
		owned++
		if consumer < 0 {
			g.Pending[i].Turn = uint64(owned)
		}
	}
	g.Consumers = make([]Consumer, 0, r.count(leastConsumer))
	for i := range cap(g.Consumers) {
		c := Consumer{Name: r.name(), Seen: int64(r.uint64())}
		c.Active = c.Seen
		if encoding >= typeStream3 {
			c.Active = max(0, int64(r.uint64())) // -1 means never
		}
		g.Consumers = append(g.Consumers, c)
		for range r.count(16) {
			own(i)
		}
	}
	if encoding >= typeStream5 {
		for range r.count(16) {
			own(-1)
		}
	}
	if owned != len(g.Pending) {
		r.fail(ErrFormat)
	}
	return g
}

// name decodes a text that stays valid.
func (r *reader) name() []byte {
	var t text
	r.text(&t)
	return t.bytes
}

// producers decodes the state of the idempotent producers. It returns nil if that is the state of a new stream.
func (r *reader) producers() *Producers {
	p := &Producers{Seconds: r.number(), Each: r.number()}
	none := true
	if r.source == nil { // a Message is twenty times as large as its shortest encoding, so those of a payload stay there
		start := *r
		r.messages(func(Message) bool { none = false; return true })
		p.Messages = func(yield func(Message) bool) {
			again := start
			again.messages(yield)
		}
	} else {
		all := slices.Collect(r.messages)
		p.Messages, none = slices.Values(all), len(all) == 0
	}
	p.Added, p.Duplicates = r.number(), r.number()
	if r.err != nil || p.Seconds == defaultSetting && p.Each == defaultSetting && p.Added == 0 && p.Duplicates == 0 && none {
		return nil
	}
	return p
}

// messages decodes the messages of all producers until yield returns false.
func (r *reader) messages(yield func(Message) bool) {
	for range r.count(2) {
		producer := r.name()
		for range r.count(3) {
			m := Message{producer, r.name(), r.streamID()}
			if r.err != nil || !yield(m) { // the counts of a file are not bounded by its length
				return
			}
		}
		if r.err != nil {
			return
		}
	}
}
