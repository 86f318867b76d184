package record_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/quorddb/quord/internal/redis/record"
)

// A flipped bit in a value leaves the record well-formed, so only the checksum keeps it from a client.
func TestADamagedValueIsNotServed(t *testing.T) {
	key := record.AppendKey(nil, 0, 7, []byte("key"))
	r := record.Record{Version: 1, Value: []byte("value")}
	stored := r.Append(nil, key)
	stored[bytes.Index(stored, r.Value)] ^= 1
	if got, err := record.Decode(key, stored); !errors.Is(err, record.ErrChecksum) {
		t.Errorf("a damaged value is served: %q, %v", got.Value, err)
	}
}
