package parts

import (
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/collection"
)

// Type is the type of a value. The numbers are in files.
type Type uint8

// The types.
const (
	String Type = iota + 1
	List
	Set
	SortedSet
	Hash
	Stream
	JSON
	Bloom
	Cuckoo
	CountMin
	TopK
)

// Head is the beginning of a part.
type Head struct {
	Type   Type
	Last   bool
	Number uint64
	// ExpireAt is the expiry of the key in milliseconds since 1970; 0 means never.
	ExpireAt int64
}

// Part is a decoded part. Only the fields of its type are set.
type Part struct {
	Head
	// Texts holds the next bytes of a string, the elements of a list, the members of a set, or the texts of a later type.
	Texts   [][]byte
	Members []collection.Scored
	Fields  []collection.Field
	Entries []Entry
	Groups  []Group
	// Producers is set in one part of a stream that has used them, before those with the Messages. It lacks the numbers of these.
	Producers *collection.Producers
	Messages  []collection.Message
	// Counters is set in the last part of a stream.
	Counters *Counters
	// Span is set in each part of a Bitmap.
	Span *Span
}

// Entry is an entry of a stream. Fields has its fields and values in turn.
type Entry struct {
	ID     collection.StreamID
	Fields [][]byte
}

// Group is a consumer group, with those of its consumers and pending entries that are in the part.
type Group struct {
	Name      []byte
	Last      collection.StreamID
	Read      int64
	Consumers []collection.Consumer
	Pending   []collection.PendingEntry
}

// Counters holds the fields of a collection.Stream that do not follow from its entries.
type Counters struct {
	Last, MaxDeleted collection.StreamID
	Added            uint64
}

// The kinds of the elements of a stream.
const entryTag, groupTag, consumerTag, pendingTag, countersTag = 'e', 'g', 'c', 'p', 's'

// TypeOf returns the type of an encoded part, or 0 if it is empty. It checks nothing.
func TypeOf(b []byte) Type {
	if len(b) == 0 {
		return 0
	}
	return Type(b[0])
}

// Unknown returns the error of a version that lacks the type.
func (t Type) Unknown() error { return fmt.Errorf("a value has the type %d: %w", t, ErrUnknown) }

// These kinds exist from format.Streams3 on.
const releasedTag, producersTag, messageTag = 'n', 'i', 'm'

// ErrElements is returned for elements that are malformed, or of a kind that a format lacks.
var ErrElements = fmt.Errorf("the elements of a value are %w", ErrDamaged)

// NeedsStreams3 reports whether the part has elements that exist from format.Streams3 on.
func (p *Part) NeedsStreams3() bool {
	return p.Producers != nil || len(p.Messages) > 0 || slices.ContainsFunc(p.Groups, func(g Group) bool {
		return slices.ContainsFunc(g.Pending, func(e collection.PendingEntry) bool { return e.Released })
	})
}

// ParseHead decodes the beginning of a part.
func ParseHead(b []byte) (Head, error) {
	r := codec.NewReader(b)
	return parseHead(&r)
}

func parseHead(r *codec.Reader) (Head, error) {
	kind, last := Type(r.Byte()), r.Byte()
	h := Head{Type: kind, Last: last == 1, Number: r.Uvarint(), ExpireAt: decodeTime(r)}
	switch {
	case kind > TopK && kind != Bitmap:
		return Head{}, kind.Unknown()
	case r.Failed() || kind == 0 || last > 1:
		return Head{}, fmt.Errorf("the beginning of a value is %w", ErrDamaged)
	}
	return h, nil
}

// Parse decodes a part. It has at least one element.
func Parse(b []byte) (Part, error) { return ParseWhile(b, func() bool { return true }) }

// ParseWhile is like Parse, and calls hasRoom before each element. If that returns false, the error is ErrElements.
func ParseWhile(b []byte, hasRoom func() bool) (p Part, err error) {
	r := codec.NewReader(b)
	if p.Head, err = parseHead(&r); err != nil {
		return Part{}, err
	}
	if p.Type == String {
		p.Texts = [][]byte{r.Rest()}
		return p, nil
	}
	if p.Type == Bitmap {
		err = p.parseSpan(&r)
		return p, err
	}
	for more := true; more; more = len(r.Rest()) > 0 {
		if !hasRoom() {
			return Part{}, ErrElements
		}
		p.parseElement(&r)
	}
	if r.Failed() || p.Type == Stream && p.Last != (p.Counters != nil) {
		return Part{}, ErrElements
	}
	return p, nil
}

func (p *Part) parseElement(r *codec.Reader) {
	switch p.Type {
	case SortedSet:
		m := collection.Scored{Member: r.Blob(), Score: math.Float64frombits(r.Uint64())}
		if math.IsNaN(m.Score) {
			r.Fail()
		}
		p.Members = append(p.Members, m)
	case Hash:
		p.Fields = append(p.Fields, collection.Field{Name: r.Blob(), Value: r.Blob(), ExpireAt: decodeTime(r)})
	case Stream:
		p.parseStreamElement(r)
	default:
		p.Texts = append(p.Texts, r.Blob())
	}
}

func (p *Part) parseStreamElement(r *codec.Reader) {
	var g *Group
	if len(p.Groups) > 0 {
		g = &p.Groups[len(p.Groups)-1]
	}
	switch tag := r.Byte(); {
	case p.Counters != nil:
		r.Fail()
	case tag == entryTag:
		e := Entry{ID: parseID(r), Fields: make([][]byte, r.Count(1))}
		for i := range e.Fields {
			e.Fields[i] = r.Blob()
		}
		if len(e.Fields)%2 != 0 {
			r.Fail()
		}
		p.Entries = append(p.Entries, e)
	case tag == groupTag:
		p.Groups = append(p.Groups, Group{Name: r.Blob(), Last: parseID(r), Read: r.Varint()})
	case tag == consumerTag && g != nil:
		g.Consumers = append(g.Consumers, collection.Consumer{Name: r.Blob(), SeenAt: r.Varint(), ActiveAt: r.Varint()})
	case tag == pendingTag && g != nil:
		g.Pending = append(g.Pending, collection.PendingEntry{ID: parseID(r), Consumer: r.Blob(), DeliveredAt: r.Varint(), Deliveries: r.Uvarint()})
	case tag == releasedTag && g != nil:
		g.Pending = append(g.Pending, collection.PendingEntry{ID: parseID(r), Deliveries: r.Uvarint(), Turn: r.Uvarint(), Released: true})
	case tag == producersTag:
		p.Producers = &collection.Producers{Seconds: r.Uvarint(), Each: r.Uvarint(), Added: r.Uvarint(), Duplicates: r.Uvarint()}
	case tag == messageTag:
		p.Messages = append(p.Messages, collection.Message{Producer: r.Blob(), Name: r.Blob(), ID: parseID(r)})
	case tag == countersTag:
		p.Counters = &Counters{Last: parseID(r), MaxDeleted: parseID(r), Added: r.Uvarint()}
	default:
		r.Fail()
	}
}

func parseID(r *codec.Reader) collection.StreamID {
	return collection.StreamID{Time: r.Uvarint(), Seq: r.Uvarint()}
}
