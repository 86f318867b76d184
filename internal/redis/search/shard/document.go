package shard

import (
	"encoding/binary"
	"math"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// Place identifies a document. After a recovery, one key may be in two slots.
type Place struct {
	Key  string
	Slot uint16
}

// slotBytes is the length of the slot that follows the key in an encoded Place.
const slotBytes = 2

func appendPlace(dst []byte, at Place) []byte {
	return binary.BigEndian.AppendUint16(append(dst, at.Key...), at.Slot)
}

func keyOf(place []byte) []byte { return place[:len(place)-slotBytes] }

func slotOf(place []byte) uint16 { return binary.BigEndian.Uint16(place[len(place)-slotBytes:]) }

func placeOf(place []byte) Place { return Place{string(keyOf(place)), slotOf(place)} }

// Excluded is the Failure of a hash that the index's FILTER rejects, and that has a field with an expiry. It is not counted. The shard keeps
// it because it may pass once that field has expired.
const Excluded = "excluded"

// TooLarge is the Failure of a document that exceeds Shard.Limit.
const TooLarge = "the document alone needs more than --search-memory"

// NoRoom is the Failure of a large document that has made room for the others.
const NoRoom = "the document is above 4 MiB, and the indexes need more than --search-memory with it"

// Document holds the indexed values of one key.
type Document struct {
	Place
	// ExpireAt is the expiry of the key. No field of a hash expires before FieldsExpireAt. Both are 0 for never.
	ExpireAt, FieldsExpireAt int64
	// Failure, unless it is empty, says why the document cannot be indexed. Then it is counted, and matches no query.
	Failure string
	// Score counts only if the index has a ScoreField, and Language only if it has a LanguageField.
	Score    float64
	Language string
	// Fields has an element for each field of the index, unless there is a Failure.
	Fields []Values
}

// Values are the values of one field of a document.
type Values struct {
	// Present is false if the document lacks the field. An empty JSON array is present, and has no values.
	Present bool
	// Texts are the values of a TEXT or TAG field, before they are split.
	Texts [][]byte
	// Numbers are the values of a NUMERIC field, none of which is NaN. For a VECTOR field they are the finite components of its vectors.
	Numbers []float64
	// Points are the values of a GEO field. They are valid.
	Points []geo.Point
}

// fingerprint returns a digest of all that a shard keeps of a document, besides its place and its expiries.
func (d *Document) fingerprint() xxh3.Uint128 {
	var h xxh3.Hasher
	var room [512]byte
	pending := room[:0]
	flush := func() {
		_, _ = h.Write(pending) // it never fails
		pending = room[:0]
	}
	number := func(n uint64) {
		if len(pending) == len(room) {
			flush()
		}
		pending = binary.LittleEndian.AppendUint64(pending, n)
	}
	number(xxh3.HashString(d.Failure))
	number(math.Float64bits(d.Score))
	number(xxh3.HashString(d.Language))
	for i := range d.Fields {
		v := &d.Fields[i]
		if !v.Present {
			number(math.MaxUint64)
			continue
		}
		number(uint64(len(v.Texts) + len(v.Numbers) + len(v.Points)))
		for _, t := range v.Texts {
			digest := xxh3.Hash128(t)
			number(digest.Hi)
			number(digest.Lo)
		}
		for _, n := range v.Numbers {
			number(math.Float64bits(n))
		}
		for _, p := range v.Points {
			number(geo.Encode(p))
		}
	}
	flush()
	return h.Sum128()
}

// Size returns about how many bytes the document adds to a shard of an index.
func (d *Document) Size(x *schema.Index) int {
	const documentBytes, valueBytes = 64, 12
	size := documentBytes + len(d.Key) + len(d.Failure)
	for i := range d.Fields {
		v := &d.Fields[i]
		for _, t := range v.Texts {
			size += valueBytes + len(t)
		}
		if x.Fields[i].Type == schema.Vector {
			size += len(v.Numbers)
		} else {
			size += valueBytes * (len(v.Numbers) + len(v.Points))
		}
	}
	return size
}
