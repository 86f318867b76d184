// Package storetest is a test suite for implementations of kv.Store. All implementations pass the same tests, so that
// results with one are valid for the others.
//
// It tests the contract of package kv, and compares random histories with crashes against a model, which is the
// simplest possible store. It does not depend on an implementation: a Harness opens the store and cuts its power.
package storetest

import (
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Harness is one disk under test, with an open store.
type Harness interface {
	// Store returns the open store.
	Store() kv.Store
	// Crash cuts the power and reopens the store with all durable data, and as little else as possible.
	Crash(t testing.TB)
	// Exact reports whether a crash always loses everything that was not synced.
	Exact() bool
	// Reopen closes the store and opens it again.
	Reopen(t testing.TB)
	// Fail makes every later sync of the disk fail.
	Fail()
	// MarkBad makes the part of the disk unreadable that holds the value of key. The value must be longer than a sector.
	// MarkBad also removes it from caches.
	MarkBad(t testing.TB, key, value string)
	// Close ends the harness. It ignores errors of a failed store.
	Close()
}

// Run runs the suite. open returns a store on a new, empty disk.
func Run(t *testing.T, open func(t testing.TB) Harness) {
	for _, c := range []struct {
		name string
		test func(t *testing.T, h Harness)
	}{
		{"Get", testGet},
		{"Scan", testScan},
		{"Snapshot", testSnapshot},
		{"DeleteRange", testDeleteRange},
		{"OrderWithinAWrite", testOrderWithinAWrite},
		{"WritesAreReused", testWritesAreReused},
		{"Log", testLog},
		{"LogIsLarge", testLogIsLarge},
		{"LogOrderWithinAnOp", testLogOrderWithinAnOp},
		{"LogRefusals", testLogRefusals},
		{"EntriesLimits", testEntriesLimits},
		{"Groups", testGroups},
		{"Durability", testDurability},
		{"Derived", testDerived},
		{"DerivedRefusals", testDerivedRefusals},
		{"Ingest", testIngest},
		{"IngestRefusals", testIngestRefusals},
		{"EmptySync", testEmptySync},
		{"FailedSync", testFailedSync},
		{"Closed", testClosed},
		{"BadSector", testBadSector},
		{"ReadersSeeNoOlderValue", testReadersSeeNoOlderValue},
		{"ReadersSeeWholeWrites", testReadersSeeWholeWrites},
		{"ReadersSeeWholeLogs", testReadersSeeWholeLogs},
		{"ViewsAreOvertaken", testViewsAreOvertaken},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := open(t)
			defer h.Close()
			c.test(t, h)
		})
	}
	t.Run("Model", func(t *testing.T) { testModel(t, open) })
}
