package shard

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// HasValues reports whether Search.Value knows the values of a field. It knows numbers, and the sort values of TEXT and TAG fields.
func HasValues(f *schema.Field) bool {
	if f.Type == schema.Numeric {
		return f.Sortable || !f.NoIndex
	}
	return f.Sortable && (f.Type == schema.Text || f.Type == schema.Tag)
}

// column holds values in rows, in the order of their documents. A document may have no row, or several. A column is only appended to, so
// a copy of it never changes.
type column struct {
	documents []uint32
	// At most one of these has an element for each row. The other one is empty.
	numbers []float64
	texts   texts
}

func (c *column) addNumber(document uint32, n float64) {
	c.documents, c.numbers = append(c.documents, document), append(c.numbers, n)
}

func (c *column) addText(document uint32, text []byte) {
	c.documents = append(c.documents, document)
	c.texts.add(text)
}

func (c *column) bytes() int64 { return bytesOf(c.documents) + bytesOf(c.numbers) + c.texts.bytes() }

// seek returns the first row with a document number of at least document. It is fast if that row is close to the row near.
func seek(documents []uint32, near int, document uint32) (row int) {
	low, high := near, near
	for step := 1; low > 0 && documents[low-1] >= document; step *= 2 {
		low, high = max(low-step, 0), low
	}
	for step := 1; high < len(documents) && documents[high] < document; step *= 2 {
		low, high = high+1, min(high+step, len(documents))
	}
	row, _ = slices.BinarySearch(documents[low:high], document)
	return low + row
}

// field holds a shard's data for one field, except the words of a TEXT field.
type field struct {
	// values has the numbers of a NUMERIC field, the cells of a GEO field (see geo.Encode), or the sort values of a TEXT or TAG field.
	// For a VECTOR field it has only the documents.
	values column
	// missing has the documents that lack a field with INDEXMISSING.
	missing column
	tags    *dictionary
	vectors *scan.Set
}

func (f *field) vectorBytes() int64 {
	if f.vectors == nil {
		return 0
	}
	return f.vectors.Bytes()
}

func (f *field) bytes() int64 {
	return f.values.bytes() + f.missing.bytes() + f.tags.bytes() + f.vectorBytes()
}

// fieldView is a field at one moment.
type fieldView struct {
	values  column
	missing []uint32
	tags    lexicon
	vectors scan.View
}

func (f *field) view(documents int) fieldView {
	v := fieldView{values: f.values, missing: f.missing.documents, tags: f.tags.lexicon(documents)}
	if f.vectors != nil {
		v.vectors = f.vectors.View()
	}
	return v
}
