package document

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// testPlace is that of the document in most tests.
var testPlace = shard.Place{Key: "key", Slot: 7}

// testView is an eval.Placed whose keys are all in the slot of the testPlace.
type testView struct {
	memview.View
	slot       uint16
	gets, held int
}

func (v *testView) LookIn(slot uint16) { v.slot = slot }

func (v *testView) SetTouching(bool) {}

func (v *testView) ScanKeys([]byte, uint16, uint64, func(uint16, uint64, []byte, *eval.LazyRecord) bool) {
}

func (v *testView) Hold(bytes int) { v.held += bytes }

func (v *testView) Get(key []byte) (record.Record, bool) {
	if v.gets++; v.slot != testPlace.Slot {
		return record.Record{}, false
	}
	return v.View.Get(key)
}

// do executes a command that must succeed.
func (v *testView) do(t testing.TB, words ...string) *testView {
	t.Helper()
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	if reply := command.Evaluate(&v.View, command.Lookup(args[0]), args, nil); reply[0] == '-' {
		t.Fatalf("%.200q: %s", words, reply)
	}
	return v
}

func withHash(t testing.TB, fields ...string) *testView {
	t.Helper()
	return new(testView).do(t, append([]string{"HSET", testPlace.Key}, fields...)...)
}

func withJSON(t testing.TB, text string) *testView {
	t.Helper()
	return new(testView).do(t, "JSON.SET", testPlace.Key, "$", text)
}

func newIndex(t testing.TB, definition string) *schema.Index {
	t.Helper()
	x, err := schema.Parse("index", strings.Fields(definition))
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func float32Blob(numbers ...float32) string {
	var blob []byte
	for _, n := range numbers {
		blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(n))
	}
	return string(blob)
}
