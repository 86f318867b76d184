package parts

import (
	"fmt"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/slot"
)

// With another slot, a Redis Cluster would refuse the RENAME, and Quord would copy the value within the memory of one command.
func TestAStagingNameHasTheSlotOfItsKey(t *testing.T) {
	long := strings.Repeat("k", maxStagingName-3)
	keys := []string{"", "{", "}", "{}", "{}{a}", "a{b", "}{", "{tag}x", "\x00\xff", long + "kkk", "{a}" + long, long + "{a}"}
	for i := range slot.Count {
		keys = append(keys, fmt.Sprint("user:", i))
	}
	for _, key := range keys {
		name := StagingName(key)
		if slot.Of([]byte(name)) != slot.Of([]byte(key)) || name == key || len(name) > maxStagingName || !strings.HasPrefix(name, key[:min(len(key), 60_000)]) {
			t.Fatalf("the key %.30q has the staging name %.60q", key, name)
		}
	}
}

// In the keyspace "orders:", the parts of the key "orders" would get another slot, be evicted, or be refused by a ledger.
func TestAStagingNameCompletesNoPrefix(t *testing.T) {
	name := StagingName("orders")
	if next := rune(name[len("orders")]); !unicode.IsControl(next) || unicode.IsSpace(next) || next == 0 || !utf8.ValidString(name) {
		t.Errorf("the staging name is %q", name)
	}
}
