//go:build soak

package e2e

import (
	"slices"
	"testing"
	"time"
)

// TestLargeDataIsCopied holds with three nodes, the longest values of fullData, and collections above readBytes.
func TestFullDataIsCopied(t *testing.T) {
	data := fullData
	data.elements, data.members = readBytes/90, readBytes/90 // an element has about 95 bytes
	copyLargeData(t, data, 3)
}

// A standby knows the messages of idempotent producers also in a stream that is too large for DUMP.
func TestAStandbyOfAHugeStream(t *testing.T) {
	const dumpedBytes = 64 << 20 // up to this size, a copy sends DUMP
	source, standby := newSite(t, "--request-timeout", "60s"), newSite(t, "--request-timeout", "60s")
	ctx, q := within(t, 10*time.Minute, "the standby"), queue{name: "orders", bytes: dumpedBytes + dumpedBytes/8, produced: true}
	q.work(ctx, t, source.db, 0)
	source.archive(ctx, t)
	standby.startFollower(ctx, t, source)
	expect(ctx, t, standby.Node, 0, "It has the keys as of", "standby", "promote")
	want := readData(ctx, t, source.db)
	want.compare(ctx, t, "the standby", standby.db)
	if !slices.Contains(want[`0 "orders"`], "iids-tracked: 101") {
		t.Error("the source has forgotten messages")
	}
}
