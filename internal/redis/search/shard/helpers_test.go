package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

func newRand() *rand.Rand { return rand.New(rand.NewPCG(seed.Rand.Uint64(), 0)) }

func newIndex(t testing.TB, definition string) *schema.Index {
	t.Helper()
	x, err := schema.Parse("index", strings.Fields(definition))
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func parse(t testing.TB, x *schema.Index, text string, params map[string]string) *query.Query {
	t.Helper()
	q, err := query.Parse(text, x, query.Options{Dialect: 2, Params: params})
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return q
}

func textValues(texts ...string) Values {
	v := Values{Present: true}
	for _, text := range texts {
		v.Texts = append(v.Texts, []byte(text))
	}
	return v
}

func numberValues(numbers ...float64) Values { return Values{Present: true, Numbers: numbers} }

func newDocument(key string, fields ...Values) *Document {
	return &Document{Place: Place{Key: key}, Fields: fields}
}

// testHost has the vectors of some documents, and notes what a search reports.
type testHost struct {
	documents                           map[Place]*Document
	spent, longest, held, peak, vectors int
	// Spend and Hold panic once spent exceeds a limit other than 0.
	limit int
}

func (h *testHost) Spend(nanoseconds int) int {
	h.spent, h.longest = h.spent+nanoseconds, max(h.longest, nanoseconds)
	h.Hold(0)
	return h.spent
}

func (h *testHost) Hold(bytes int) {
	h.held += bytes
	if h.peak = max(h.peak, h.held); h.limit > 0 && h.spent > h.limit {
		panic("too slow")
	}
}

func (h *testHost) Vector(at Place, field int) []float64 {
	h.vectors++
	return h.documents[at].Fields[field].Numbers
}

// found returns the sorted keys that match a query at a time.
func found(t testing.TB, v *View, text string, now int64) string {
	t.Helper()
	s := v.Search(&testHost{}, now)
	var keys []string
	for document := range s.Match(parse(t, v.index, text, nil)).All {
		keys = append(keys, string(s.Key(document)))
	}
	slices.Sort(keys)
	return strings.Join(keys, " ")
}

const passagesDefinition = "SCHEMA text TEXT kind TAG n NUMERIC"

// passages returns documents of 60 words with a tag and a number. The frequencies of the words follow Zipf's law, like those of real ones.
func passages(n int) []*Document {
	r := newRand()
	zipf := rand.NewZipf(r, 1.1, 8, 30_000)
	documents := make([]*Document, n)
	for i := range documents {
		words := make([]string, 60)
		for j := range words {
			words[j] = wordOfRank(zipf.Uint64())
		}
		documents[i] = newDocument(fmt.Sprintf("passage:%d", i),
			textValues(strings.Join(words, " ")), textValues(fmt.Sprint("kind", i%20)), numberValues(float64(i)))
	}
	return documents
}

func wordOfRank(rank uint64) string { return fmt.Sprintf("w%dx", rank) }

func fill(x *schema.Index, documents []*Document) *Shard {
	s := New(x)
	for _, d := range documents {
		s.Put(d)
	}
	return s
}

func byScore(m *Matches) Order {
	return Order{By: []SortValue{{func(document uint32) Value { return NumberValue(m.ScoreOf(document)) }, true}}}
}
