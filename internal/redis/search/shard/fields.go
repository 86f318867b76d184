package shard

import (
	"math"
	"math/bits"
	"slices"

	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// textGap is the difference between the positions of the last word of one text of a field and the first word of the next, as in Redis.
const textGap = 100

// textFields describes the indexed TEXT fields, which have ordinals from 0. It never changes.
type textFields struct {
	ordinals []uint32 // by the position of a field
	// bits is the number of the bits of an ordinal in a spot.
	bits int
	// An occurrence counts as so many words, by ordinal. It has the stemWeights if only its stem matches, which are 0 with NOSTEM.
	weights, stemWeights []uint32
}

func newTextFields(x *schema.Index) *textFields {
	const stemShare = 0.2 // as in Redis, which also rounds down
	t := &textFields{ordinals: make([]uint32, len(x.Fields))}
	for i := range x.Fields {
		f := &x.Fields[i]
		if f.Type != schema.Text || f.NoIndex {
			continue
		}
		stemWeight := max(uint32(f.Weight*stemShare), 1)
		if f.NoStem {
			stemWeight = 0
		}
		t.ordinals[i], t.bits = uint32(len(t.weights)), bits.Len(uint(len(t.weights)))
		t.weights, t.stemWeights = append(t.weights, max(uint32(f.Weight), 1)), append(t.stemWeights, stemWeight)
	}
	return t
}

func (t *textFields) ordinalOf(spot uint64) uint32 { return uint32(spot) & (1<<(t.bits&31) - 1) }

// metrics translates the metrics of a definition.
var metrics = [...]scan.Metric{schema.L2: scan.L2, schema.IP: scan.IP, schema.Cosine: scan.Cosine}

// prepare makes the empty structures of the fields, before the first document.
func (s *Shard) prepare() {
	x := s.index
	s.splitter, s.textFields, s.fields = text.NewSplitter(x), newTextFields(x), make([]field, len(x.Fields))
	s.words = &dictionary{hasSpots: true}
	for i := range x.Fields {
		switch f := &x.Fields[i]; {
		case f.NoIndex:
		case f.Type == schema.Text && !f.NoStem && s.words.stemmers == nil:
			s.words.stemmers = newStemmers(x)
		case f.Type == schema.Tag:
			s.fields[i].tags = &dictionary{}
		case f.Type == schema.Vector:
			s.fields[i].vectors = scan.New(f.Vector.Dimensions, metrics[f.Vector.Metric])
			s.fields[i].vectors.Means = s.Means
		}
	}
}

// growth watches the memory that a new document takes. Numbers and points need no watch: package document counts more for them.
type growth struct {
	before   int64 // Shard.Bytes without the document
	values   int
	exceeded bool
}

// fits counts a word, a tag or a vector. It reports whether the document is still within the Limit, with extra bytes beside the shard.
func (s *Shard) fits(g *growth, extra int64) bool {
	const measureEvery = 256
	if g.values++; g.values%measureEvery == 0 && s.Limit > 0 {
		s.measure()
		g.exceeded = g.exceeded || s.bytes-g.before+extra > s.Limit
	}
	return !g.exceeded
}

// addFields adds the values of a new document, and returns its length: the number of its words, each with the weight of its field. It also
// returns the result of tally.peak. It stops, and fits is false, once the document exceeds the Limit.
func (s *Shard) addFields(document uint32, in language, fields []Values) (_, peak uint32, fits bool) {
	var length uint64
	var room [256]uint64
	words, g := tally(room[:0]), growth{before: s.bytes}
	for i := 0; i < len(fields) && !g.exceeded; i++ {
		f, to, v := &s.index.Fields[i], &s.fields[i], &fields[i]
		if !v.Present {
			if f.IndexMissing {
				to.missing.documents = append(to.missing.documents, document)
			}
			continue
		}
		if len(v.Texts) > 0 && HasValues(f) {
			var room [64]byte
			to.values.addText(document, text.AppendSortValue(room[:0], f, v.Texts[0]))
		}
		switch {
		case f.Type == schema.Numeric && HasValues(f):
			for _, n := range v.Numbers {
				to.values.addNumber(document, n)
			}
		case f.NoIndex:
		case f.Type == schema.Text:
			before := g.values
			words = s.addWords(words, &g, document, in, i, v.Texts)
			length += uint64(g.values-before) * uint64(s.textFields.weights[s.textFields.ordinals[i]])
		case f.Type == schema.Tag:
			s.addTags(&g, document, i, v.Texts)
		case f.Type == schema.Geo:
			for _, p := range v.Points {
				to.values.addNumber(document, float64(geo.Encode(p)))
			}
		case f.Type == schema.Vector:
			to.values.documents = append(to.values.documents, document)
			for vector := range slices.Chunk(v.Numbers, f.Vector.Dimensions) {
				to.vectors.Add(document, vector)
				if !s.fits(&g, 0) {
					break
				}
			}
		}
	}
	return uint32(min(length, math.MaxUint32)), words.peak(), !g.exceeded
}

// addWords adds the texts of a TEXT field, and returns the tally with their words.
func (s *Shard) addWords(words tally, g *growth, document uint32, in language, field int, values [][]byte) tally {
	ordinal := s.textFields.ordinals[field]
	var first, position uint64
	for _, value := range values {
		for i, word := range s.splitter.Words(&s.index.Fields[field], value) {
			position = first + uint64(i)
			number := s.words.number(word)
			s.words.stem(number, in)
			s.words.note(number, occurrence{position<<s.textFields.bits | uint64(ordinal), document})
			words = words.with(number, s.textFields.weights[ordinal])
			if !s.fits(g, bytesOf(words)) {
				return words
			}
		}
		first = position + textGap
	}
	return words
}

func (s *Shard) addTags(g *growth, document uint32, field int, values [][]byte) {
	tags := s.fields[field].tags
	for _, value := range values {
		for tag := range s.splitter.Tags(&s.index.Fields[field], value) {
			tags.note(tags.number(tag), occurrence{document: document})
			if !s.fits(g, 0) {
				return
			}
		}
	}
}
