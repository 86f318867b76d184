package shard

const (
	// leastWaste is the least size of the dead documents for which a compaction is worth its fixed costs, while memory is plentiful.
	leastWaste = 16 << 10
	// A compaction needs a share of dead documents from leastDead to mostDead, by their sizes. With mostDead, the compactions together
	// take no longer than the changes before them.
	leastDead, mostDead = 1.0 / 32, 1.0 / 2
)

// Wasteful reports whether Compact is worth its time. free is the share of the node's memory for shards that is free, and the dead
// documents may take the same share of the shard. So the less memory is left, the earlier shards are compacted.
func (s *Shard) Wasteful(free float64) bool {
	small := s.deadSize < leastWaste && s.deadSize < s.totalSize
	return s.deadSize > 0 && float64(s.deadSize) >= min(max(free, leastDead), mostDead)*float64(s.totalSize) && (!small || free < leastDead)
}

// Waste estimates the bytes that Compact would free. It is 0 unless the shard is Wasteful without free memory.
func (s *Shard) Waste() int64 {
	if !s.Wasteful(0) {
		return 0
	}
	return int64(float64(s.bytes) * float64(s.deadSize) / float64(s.totalSize))
}

// renumbering holds for each document its new number plus 1, or 0 if it is left behind.
type renumbering []uint32

func (r renumbering) of(old uint32) (document uint32, kept bool) { return r[old] - 1, r[old] != 0 }

// Compact returns a new shard with the present documents of the chosen slots. They keep their marks of Doubt. s does not change.
func (s *Shard) Compact(keep func(slot uint16) bool) *Shard {
	next, numbers := New(s.index), make(renumbering, s.places.len())
	next.Means, next.Limit = s.Means, s.Limit
	for old := range s.present {
		if place := s.places.at(old); keep(slotOf(place)) {
			next.add(&entry{place, s.fingerprints[old], s.sizes[old], s.lengths[old], s.peaks[old], s.expiries.of(old), s.reason(old), s.traitsOf(old)})
			numbers[old] = uint32(next.places.len())
			if document := numbers[old] - 1; s.doubted.has(old) {
				next.doubted = next.doubted.covering(document)
				next.doubted.add(document)
			}
		}
	}
	if next.places.len() == 0 {
		return next
	}
	next.prepare()
	numbers.copyWords(next.words, s.words, &next.documents)
	for i := range s.fields {
		from, to := &s.fields[i], &next.fields[i]
		to.values, to.missing = numbers.column(&from.values), numbers.column(&from.missing)
		numbers.copyWords(to.tags, from.tags, &next.documents)
		if from.vectors != nil {
			to.vectors = from.vectors.Compact(numbers.of)
		}
	}
	next.measure()
	return next
}

// column returns the rows of the kept documents.
func (r renumbering) column(from *column) (to column) {
	for row, old := range from.documents {
		switch document, kept := r.of(old); {
		case !kept:
		case len(from.numbers) > 0:
			to.addNumber(document, from.numbers[row])
		case from.texts.len() > 0:
			to.addText(document, from.texts.at(uint32(row)))
		default:
			to.documents = append(to.documents, document)
		}
	}
	return to
}

// copyWords adds the occurrences in the kept documents to an empty dictionary. from may be nil.
func (r renumbering) copyWords(to, from *dictionary, next *documents) {
	source := from.lexicon(len(r))
	var buffer [batchSize]occurrence
	var room [onlyBytes]byte
	for word := range uint32(source.words.len()) {
		c := source.open(word, room[:])
		number, added := uint32(0), false
		for batch := c.read(buffer[:]); len(batch) > 0; batch = c.read(buffer[:]) {
			for _, o := range batch {
				document, kept := r.of(o.document)
				if !kept {
					continue
				}
				if !added {
					number, added = to.number(source.words.at(word)), true
				}
				to.stem(number, next.traitsOf(document).language)
				to.note(number, occurrence{o.spot, document})
			}
		}
	}
}
