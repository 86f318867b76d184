package coordinator

import (
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/txn"
)

// A script has got TIME, and then uses a key that is not fetched yet. It runs again if another script may have written that key with a
// later TIME.
func TestTimeExceedsThatOfFetchedKeys(t *testing.T) {
	const before, later = 5000, 5007
	for _, c := range []struct {
		name                           string
		answered, exists, asked, again bool
	}{
		{name: "the first answer", asked: true, again: true},
		{name: "a later round", answered: true, exists: true, asked: true, again: true},
		{name: "a new key in a later round", answered: true, asked: true},
		{name: "a script without TIME", answered: true, exists: true},
	} {
		f := newFetched(slot.Uniform(4), nil, false)
		d := f.key(txn.Key{Name: "k"})
		learn := func(wants []txn.Want, a *txn.Answer) {
			if err := f.learn(d.part, wants, a, new(cache)); err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
		}
		if c.answered {
			learn(nil, &txn.Answer{Micros: before})
		}
		e := evaluation{data: f, items: []item{{parts: []*part{d.part}, microsBefore: before, micros: before}}}
		if c.asked {
			e.items[0].micros++
		}
		var found txn.Found
		if c.exists {
			found.Record = &record.Record{}
		}
		learn([]txn.Want{{Kind: txn.Record, Key: d.key}}, &txn.Answer{Micros: later, Found: []txn.Found{found}})
		if again := e.firstEarly(1) == 0; again != c.again {
			t.Errorf("%s: the script runs again: %v", c.name, again)
		}
		if got := e.microsBefore(0); c.again && got != later {
			t.Errorf("%s: the next run continues after %d, want %d", c.name, got, later)
		}
	}
}
