package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// omittingReader leaves out all values that a store may.
type omittingReader struct {
	kv.Reader
	omitted int
}

func (r *omittingReader) ScanKeys(lower, upper []byte, fn func(key, value []byte) bool) error {
	return r.Scan(lower, upper, func(key, value []byte) bool {
		if ListedWithoutValue(key, value) {
			value = nil
			r.omitted++
		}
		return fn(key, value)
	})
}

// SCAN needs no value of a key without an expiry, and still hides expired keys and other types.
func TestScanWithoutValues(t *testing.T) {
	m := newMeteredTablet(t)
	for _, line := range []string{"SET lasting v", "SET expired v PX 5", "SET later v EX 100", "SADD members v"} {
		m.do(commandOf(line))
	}
	for _, c := range []struct {
		line, keys string
		omitted    int
	}{{"_scan 0", "lasting later members", 2}, {"_scan 0 type string", "lasting later", 0}} {
		store := &omittingReader{Reader: m.store}
		replies, _ := NewData(slot.All).Read(&ReadContext{State: store, Time: someTime + 10}, []request.Command{commandOf(c.line)}, nil)
		for _, key := range []string{"lasting", "expired", "later", "members"} {
			if strings.Contains(string(replies[0]), key) != strings.Contains(c.keys, key) || store.omitted != c.omitted {
				t.Errorf("%s: %q with %d omitted values", c.line, replies[0], store.omitted)
			}
		}
	}
}
