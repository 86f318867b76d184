package redisfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// The types and properties that Quord lacks cost no other key, and each of their keys is named.
func TestFilesOfTheNewestServers(t *testing.T) {
	const (
		end      = "\x00\x01z\x011\xff\x00\x00\x00\x00\x00\x00\x00\x00" // the string z, and no checksum
		earliest = "\x01\x00\x00\x00\x00\x00\x00\x00"
		// The members a, b and c: one without an expiry, one that has expired, and one that expires in the far future.
		set    = "\x23\x01s" + earliest + "\x03" + "\x00\x01a" + "\x01\x01b" + "\x81\x00\x00\x10\x00\x00\x00\x00\x00\x01c"
		packed = "\x22\x01p" + earliest + "\x19\x19\x00\x00\x00\x04\x00" + "\x81a\x02\x00\x01" + "\x81c\x02\xf4\x00\x00\x00\x00\x00\x10\x00\x00\x09" + "\xff"
	)
	for file, want := range map[string]string{
		"REDIS0017" + set + end:                                "s without the expiries of its members; s=[a c]; z=[1]",
		"REDIS0017" + packed + end:                             "p without the expiries of its members; p=[a c]; z=[1]",
		"REDIS0017\xf1\x00\x01k\x01v" + end:                    "k without its protection from eviction; k=[v]; z=[1]",
		"REDIS0017\x21\x01b\x08\x02xy" + "\x24\x01g\x07" + end: "b refused; g refused; z=[1]",
		"VALKEY081\x17\x01h\x01\x02/a\x01\x01f\x01v" + end:     "h refused; z=[1]",
		"REDIS0017" + set + end + story("del s", ""):           "z=[1]",
		"REDIS0017" + set + end + story("sadd s d", ""):        "s without the expiries of its members; s=[a c d]; z=[1]",
		story("set k v; bless set k no-evict", ""):             "k without its protection from eviction; k=[v]",
		story("set k v; bless set k x; bless clear k x", ""):   "k=[v]",
		story("sadd s a; spexpireat s 9 members 1 a", ""):      "s refused",
		story("zadd a 1 m; zadd b 2 n; zmovemember a b m", ""): "a refused; b refused",
		story("set a 1; set b 2; bitroarop or a b", ""):        "a refused; b=[2]",
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		d, err := Open(t.Context(), path)
		if err != nil {
			t.Fatalf("%q: %v", file, err)
		}
		var got []string
		err = d.Each(t.Context(), Visitor{
			Dropped: func(_ int, name string, p keycopy.Property) { got = append(got, name+" without "+string(p)) },
			Key: func(k *keycopy.Key) error {
				if k.Refused != nil {
					got = append(got, k.Name+" refused")
					return nil
				}
				got = append(got, fmt.Sprint(k.Name, "=", slices.Sorted(slices.Values(k.Elements))))
				return nil
			},
		})
		slices.Sort(got)
		if closed := d.Close(); err != nil || closed != nil || strings.Join(got, "; ") != want {
			t.Errorf("%q: %q, %v, %v; want %s", file, got, err, closed, want)
		}
	}
}
