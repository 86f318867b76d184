package rdb

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"math"
)

// Limits for a node of a stream, those of Redis.
const (
	nodeEntries = 100
	nodeBytes   = 4096
)

// AppendStream appends the payload of a stream. s describes it, and entries yields its entries by ascending id. Unless
// s.IsPlain, the payload has the version of Redis 8.8.
func AppendStream(dst []byte, s *StreamInfo, entries iter.Seq[StreamEntry]) []byte {
	return AppendStreamUpTo(math.MaxInt, dst, s, entries)
}

// AppendStreamUpTo is like AppendStream, but takes no further entry when the payload has more than most bytes.
func AppendStreamUpTo(most int, dst []byte, s *StreamInfo, entries iter.Seq[StreamEntry]) []byte {
	start, encoding := len(dst), byte(typeStream5)
	if s.IsPlain() {
		encoding = typeStream2
	}
	dst, nodes := beginCount(append(dst, encoding))
	var n nodeWriter
	var length uint64
	var first StreamID
	for e := range entries {
		if length == 0 {
			first = e.ID
		}
		length++
		if n.isFull() {
			dst = n.appendTo(dst)
			nodes.n++
		}
		n.add(e)
		if len(dst)-start+len(n.body) > most {
			break
		}
	}
	if n.entries > 0 {
		dst = n.appendTo(dst)
		nodes.n++
	}
	nodes.end(dst)
	dst = s.appendTo(dst, encoding, first, length)
	if encoding == typeStream2 {
		return seal(dst, start, writtenVersion)
	}
	return seal(cmp.Or(s.Producers, NewProducers()).appendTo(dst), start, Redis88)
}

// appendCounters appends the numbers that follow the nodes.
func (s *StreamInfo) appendCounters(dst []byte, first StreamID, length uint64) []byte {
	dst = appendLength(dst, length)
	dst = appendStreamID(dst, s.Last)
	dst = appendStreamID(dst, first)
	dst = appendStreamID(dst, s.Deleted)
	return appendLength(dst, s.Added)
}

// appendTo appends the counters and the groups.
func (s *StreamInfo) appendTo(dst []byte, encoding byte, first StreamID, length uint64) []byte {
	dst = appendLength(s.appendCounters(dst, first, length), uint64(len(s.Groups)))
	for i := range s.Groups {
		dst = s.Groups[i].appendTo(dst, encoding)
	}
	return dst
}

// PlainPayload turns the payload of a stream of Redis 8.8 into one that Redis 7.0 reads (see StreamInfo.Plain), and returns any other
// payload as it is. limit is that of Parse.
func PlainPayload(payload []byte, limit int) ([]byte, error) {
	if len(payload) == 0 || payload[0] != typeStream5 {
		return payload, nil
	}
	v, err := Parse(payload, limit)
	if err != nil {
		return nil, err
	}
	return AppendStream(nil, v.Stream().Plain(), v.Entries()), nil
}

func (p *Producers) appendTo(dst []byte) []byte {
	dst, producers := beginCount(appendLength(appendLength(dst, p.Seconds), p.Each))
	var producer, messages []byte // the present producer, and its n messages
	var n uint64
	flush := func() {
		if n > 0 {
			dst = append(appendLength(appendText(dst, producer), n), messages...)
			producers.n++
		}
		messages, n = messages[:0], 0
	}
	for m := range p.Messages {
		if !bytes.Equal(m.Producer, producer) {
			flush()
		}
		producer, messages, n = m.Producer, appendStreamID(appendText(messages, m.Name), m.ID), n+1
	}
	flush()
	producers.end(dst)
	return appendLength(appendLength(dst, p.Added), p.Duplicates)
}

func appendStreamID(dst []byte, id StreamID) []byte {
	return appendLength(appendLength(dst, id.Time), id.Number)
}

func appendRawID(dst []byte, id StreamID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, id.Time), id.Number)
}

func (g Group) appendHead(dst []byte) []byte {
	return appendLength(appendStreamID(appendText(dst, g.Name), g.Last), uint64(g.Read))
}

func (p *Pending) appendTo(dst []byte) []byte {
	return appendLength(binary.LittleEndian.AppendUint64(appendRawID(dst, p.ID), uint64(p.Delivered)), p.Deliveries)
}

func (c *Consumer) appendTo(dst []byte, encoding byte) []byte {
	dst = binary.LittleEndian.AppendUint64(appendText(dst, c.Name), uint64(c.Seen))
	if encoding >= typeStream3 {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(cmp.Or(c.Active, -1)))
	}
	return dst
}

func (g Group) appendTo(dst []byte, encoding byte) []byte {
	dst = g.appendHead(dst)
	owned := make([][]StreamID, len(g.Consumers))
	dst, pending := beginCount(dst)
	for i := range g.Pending {
		p := &g.Pending[i]
		dst = p.appendTo(dst)
		if p.Consumer >= 0 {
			owned[p.Consumer] = append(owned[p.Consumer], p.ID)
		}
		pending.n++
	}
	pending.end(dst)
	dst = appendLength(dst, uint64(len(g.Consumers)))
	for i := range g.Consumers {
		dst = appendLength(g.Consumers[i].appendTo(dst, encoding), uint64(len(owned[i])))
		for _, id := range owned[i] {
			dst = appendRawID(dst, id)
		}
	}
	if encoding >= typeStream5 {
		released := g.Released()
		dst = appendLength(dst, uint64(len(released)))
		for _, p := range released {
			dst = appendRawID(dst, p.ID)
		}
	}
	return dst
}

// nodeWriter builds a node.
type nodeWriter struct {
	first   StreamID
	names   [][]byte // of the master entry
	entries int
	body    []byte // the entries, as elements of a listpack
	pieces  int    // their number
}

func (n *nodeWriter) isFull() bool { return n.entries == nodeEntries || len(n.body) > nodeBytes }

// add adds an entry. The first one is also the master entry.
func (n *nodeWriter) add(e StreamEntry) {
	if n.entries == 0 {
		n.first = e.ID
		n.names = n.names[:0]
		for i := 0; i < len(e.Fields); i += 2 {
			n.names = append(n.names, bytes.Clone(e.Fields[i]))
		}
	}
	n.entries++
	same := len(e.Fields) == 2*len(n.names)
	for i := 0; same && i < len(n.names); i++ {
		same = bytes.Equal(n.names[i], e.Fields[2*i])
	}
	before := n.pieces
	flags := 0
	if same {
		flags = entrySameName
	}
	n.int(int64(flags))
	n.int(int64(e.ID.Time - n.first.Time))
	n.int(int64(e.ID.Number - n.first.Number))
	if !same {
		n.int(int64(len(e.Fields) / 2))
	}
	for i, b := range e.Fields {
		if !same || i%2 == 1 {
			n.body = appendPackText(n.body, b)
			n.pieces++
		}
	}
	n.int(int64(n.pieces - before))
}

func (n *nodeWriter) int(i int64) {
	n.body = appendPackNumber(n.body, i)
	n.pieces++
}

// appendTo appends the node and starts the next one.
func (n *nodeWriter) appendTo(dst []byte) []byte {
	dst = appendRawID(append(dst, 16), n.first)
	master := appendPackNumber(nil, int64(n.entries))
	master = appendPackNumber(master, 0)
	master = appendPackNumber(master, int64(len(n.names)))
	for _, name := range n.names {
		master = appendPackText(master, name)
	}
	master = appendPackNumber(master, 0)
	size := 6 + len(master) + len(n.body) + 1
	dst = appendLength(dst, uint64(size))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(size))
	dst = binary.LittleEndian.AppendUint16(dst, uint16(min(4+len(n.names)+n.pieces, math.MaxUint16)))
	dst = append(append(append(dst, master...), n.body...), packEnd)
	n.entries, n.pieces, n.body = 0, 0, n.body[:0]
	return dst
}

// appendPackNumber appends an integer as an element of a listpack.
func appendPackNumber(dst []byte, n int64) []byte {
	start := len(dst)
	switch {
	case n >= 0 && n < 1<<7:
		dst = append(dst, byte(n))
	case n >= -1<<12 && n < 1<<12:
		dst = append(dst, 0xc0|byte(n>>8)&0x1f, byte(n))
	case n == int64(int32(n)):
		dst = binary.LittleEndian.AppendUint32(append(dst, 0xf3), uint32(n))
	default:
		dst = binary.LittleEndian.AppendUint64(append(dst, 0xf4), uint64(n))
	}
	return appendBackLength(dst, len(dst)-start)
}

// appendPackText appends a text as an element of a listpack.
func appendPackText(dst, b []byte) []byte {
	start := len(dst)
	switch {
	case len(b) < 1<<6:
		dst = append(dst, 0x80|byte(len(b)))
	case len(b) < 1<<12:
		dst = append(dst, 0xe0|byte(len(b)>>8), byte(len(b)))
	default:
		dst = binary.LittleEndian.AppendUint32(append(dst, 0xf0), uint32(len(b)))
	}
	dst = append(dst, b...)
	return appendBackLength(dst, len(dst)-start)
}

// appendBackLength appends the length of the content before it, which a reader decodes from the last byte on. All bytes
// but the first have the highest bit set.
func appendBackLength(dst []byte, n int) []byte {
	size := backSize(n, true)
	for i := size - 1; i >= 0; i-- {
		b := byte(n >> (7 * i) & 0x7f)
		if i < size-1 {
			b |= 0x80
		}
		dst = append(dst, b)
	}
	return dst
}
