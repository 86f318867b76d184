package shard

import "encoding/binary"

// occurrence is one occurrence of a word or a tag in a document.
type occurrence struct {
	// spot holds the position of a word in its field, and the field's ordinal in its lowest bits: see textFields. It is 0 for a tag.
	spot     uint64
	document uint32
}

// list holds the occurrences of one word, in the order of their documents, fields and positions. Each is the difference to the document
// before it, and then the spot unless the word is a tag. Both are uvarints.
type list struct {
	data []byte
	last uint32 // the document of the last occurrence
}

// with returns the list with a further occurrence.
func (l list) with(o occurrence, hasSpots bool) list {
	data := binary.AppendUvarint(l.data, uint64(o.document-l.last))
	if hasSpots {
		data = binary.AppendUvarint(data, o.spot)
	}
	return list{data, o.document}
}

// cursor reads a list.
type cursor struct {
	data     []byte
	document uint32
	// end is the first document that the reader does not know. The list may have grown since its View was made.
	end      uint32
	hasSpots bool
	// Unless mixed is nil, the cursor skips those of its documents that have another language.
	language language
	mixed    *documents
}

// read returns the next occurrences, as many as fit into a buffer. It returns none at the end.
func (c *cursor) read(buffer []occurrence) []occurrence {
	data, document, at, n := c.data, c.document, 0, 0
	for n < len(buffer) && at < len(data) {
		var difference, spot uint64
		difference, at = uvarintAt(data, at)
		if document += uint32(difference); document >= c.end {
			at = len(data)
			break
		}
		if c.hasSpots {
			spot, at = uvarintAt(data, at)
		}
		if c.mixed == nil || c.mixed.traits[document].language == c.language {
			buffer[n] = occurrence{spot, document}
			n++
		}
	}
	c.data, c.document = data[at:], document
	return buffer[:n]
}

// uvarintAt returns the number at an offset, and the offset after it. Unlike binary.Uvarint it checks nothing, and so is faster.
func uvarintAt(data []byte, at int) (n uint64, next int) {
	for shift := 0; ; shift += 7 {
		b := data[at]
		at++
		if n |= uint64(b&0x7f) << (shift & 63); b < 0x80 {
			return n, at
		}
	}
}

// head is the entry of a word in its dictionary. Most words and all unique tags occur once, and need no list. So a head is 0 for a word
// without an occurrence, or onlyOccurrence with a spot and a document, or else the index of a list plus 1.
type head uint64

const (
	onlyOccurrence head = 1 << 63
	// maxOnlySpot is the highest spot that fits into a head.
	maxOnlySpot = 1<<31 - 1
)

func headOf(only occurrence) head { return onlyOccurrence | head(only.spot)<<32 | head(only.document) }

func (h head) only() occurrence { return occurrence{uint64(h>>32) & maxOnlySpot, uint32(h)} }

func (h head) hasList() bool { return h != 0 && h < onlyOccurrence }
