//go:build !race

// These tests open a journal once for each of its bytes, on one goroutine. The race detector would take ten minutes and find nothing,
// so `make purego` runs them.

package journal_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/storage/store/journal"
)

// With any flipped bit, either all durable records are replayed or Open reports the damage. The last sync is the
// exception that the package comment describes.
func TestFlippedBits(t *testing.T) {
	const durable = 60
	mem := synced(t, durable+1) // the last record proves that the others were durable
	names, err := mem.List("journal")
	if err != nil || len(names) < 5 {
		t.Fatalf("%v, %v: too few files for this test", names, err)
	}
	refused := 0
	for _, name := range names {
		path := "journal/" + name
		whole := content(t, mem, path)
		for _, at := range positions(whole) {
			damaged := bytes.Clone(whole)
			damaged[at] ^= 1 << (at % 8)
			store(t, mem, path, damaged)
			again, last, err := read(mem, 0)
			switch {
			case errors.Is(err, journal.ErrDamaged):
				refused++
				if !strings.Contains(err.Error(), "journal") {
					t.Fatalf("%v does not contain the place", err)
				}
			case err != nil:
				t.Fatalf("%s, byte %d: %v", name, at, err)
			case last < durable:
				t.Fatalf("%s, byte %d: the journal ends at %d without a word", name, at, last)
			default:
				if err := again.Close(); err != nil {
					t.Fatal(err)
				}
			}
		}
		store(t, mem, path, whole)
	}
	if refused == 0 {
		t.Fatal("no damage was noticed at all")
	}
}

// Damage in a file whose records are all released does not prevent the replay of later records.
func TestDamageInWhatWasReleased(t *testing.T) {
	mem := synced(t, 60)
	const after = 40
	names := files(t, mem)
	opened := 0
	for _, name := range names {
		path := "journal/" + name
		whole := content(t, mem, path)
		for _, at := range positions(whole) {
			damaged := bytes.Clone(whole)
			damaged[at] ^= 1 << (at % 8)
			store(t, mem, path, damaged)
			again, last, err := read(mem, after)
			if err == nil && last < 59 {
				t.Fatalf("%s, byte %d: the journal ends at %d without a word", name, at, last)
			}
			if err != nil && name == names[0] {
				t.Fatalf("%s, byte %d: %v", name, at, err)
			}
			if err == nil {
				opened++
				if err := again.Close(); err != nil {
					t.Fatal(err)
				}
			}
		}
		store(t, mem, path, whole)
	}
	if opened == 0 {
		t.Fatal("it was never opened")
	}
}

// positions returns the offsets in a file at which the tests flip a bit. Of the long runs of zeros around the trailer it takes a sample.
func positions(file []byte) (list []int) {
	zeros := 0
	for at, b := range file {
		if zeros++; b != 0 {
			zeros = 0
		}
		if zeros <= 64 || at%61 == 0 {
			list = append(list, at)
		}
	}
	return list
}
