package parts

import (
	"encoding/binary"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/collection"
)

const (
	// Size is the weight at which a part is full: the bytes of its elements, and Overhead for each. Only a single element can make a
	// part heavier.
	Size     = 256 << 10
	Overhead = 64
	// StringSize is the number of bytes of a string in one part. Every node takes a command of this size, whatever its --max-value.
	StringSize = 1 << 20
)

// Builder encodes one part after the other.
type Builder struct {
	b      []byte
	weight int
}

// Begin begins a part. End decides whether it is the last one.
func (b *Builder) Begin(t Type, number uint64, expireAt int64) {
	b.b, b.weight = binary.AppendUvarint(binary.AppendUvarint(append(b.b[:0], byte(t), 0), number), uint64(expireAt)), 0
}

// Fits reports whether an element of this size belongs into the part. The first one always does.
func (b *Builder) Fits(size int) bool { return b.weight == 0 || b.weight+size+Overhead <= Size }

// Weight returns the weight of the part. It is 0 without elements.
func (b *Builder) Weight() int { return b.weight }

// End returns the part. It is valid until the next call of Begin.
func (b *Builder) End(last bool) []byte {
	if last {
		b.b[1] = 1
	}
	return b.b
}

// added takes the part with one more element.
func (b *Builder) added(longer []byte) {
	b.weight += len(longer) - len(b.b) + Overhead
	b.b = longer
}

// Value adds the next bytes of a string.
func (b *Builder) Value(value []byte) { b.added(append(b.b, value...)) }

// Text adds an element of a list or a member of a set.
func (b *Builder) Text(text []byte) { b.added(codec.AppendBlob(b.b, text)) }

// Member adds a member of a sorted set.
func (b *Builder) Member(member []byte, score float64) {
	b.added(binary.BigEndian.AppendUint64(codec.AppendBlob(b.b, member), math.Float64bits(score)))
}

// Field adds a field of a hash.
func (b *Builder) Field(name, value []byte, expireAt int64) {
	b.added(binary.AppendUvarint(codec.AppendBlob(codec.AppendBlob(b.b, name), value), uint64(expireAt)))
}

// Entry adds an entry of a stream.
func (b *Builder) Entry(id collection.StreamID, fields collection.Fields) {
	e := binary.AppendUvarint(appendID(append(b.b, entryTag), id), uint64(fields.Len()))
	fields.Each(func(text []byte) { e = codec.AppendBlob(e, text) })
	b.added(e)
}

// Group adds a consumer group.
func (b *Builder) Group(g *collection.Group) {
	b.added(binary.AppendVarint(appendID(codec.AppendBlob(append(b.b, groupTag), g.Name), g.Last), g.Read))
}

// Consumer adds a consumer of the latest group.
func (b *Builder) Consumer(c *collection.Consumer) {
	b.added(binary.AppendVarint(binary.AppendVarint(codec.AppendBlob(append(b.b, consumerTag), c.Name), c.SeenAt), c.ActiveAt))
}

// Pending adds a pending entry of the latest group.
func (b *Builder) Pending(p *collection.PendingEntry) {
	if p.Released {
		b.added(binary.AppendUvarint(binary.AppendUvarint(appendID(append(b.b, releasedTag), p.ID), p.Deliveries), p.Turn))
		return
	}
	e := codec.AppendBlob(appendID(append(b.b, pendingTag), p.ID), p.Consumer)
	b.added(binary.AppendUvarint(binary.AppendVarint(e, p.DeliveredAt), p.Deliveries))
}

// Producers adds the settings and the counters of a stream's idempotent producers.
func (b *Builder) Producers(p *collection.Producers) {
	e := append(b.b, producersTag)
	for _, n := range [...]uint64{p.Seconds, p.Each, p.Added, p.Duplicates} {
		e = binary.AppendUvarint(e, n)
	}
	b.added(e)
}

// Message adds a message of a producer.
func (b *Builder) Message(m collection.Message) {
	b.added(appendID(codec.AppendBlob(codec.AppendBlob(append(b.b, messageTag), m.Producer), m.Name), m.ID))
}

// Counters ends the last part of a stream.
func (b *Builder) Counters(c Counters) {
	b.added(binary.AppendUvarint(appendID(appendID(append(b.b, countersTag), c.Last), c.MaxDeleted), c.Added))
}

func appendID(dst []byte, id collection.StreamID) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, id.Time), id.Seq)
}
