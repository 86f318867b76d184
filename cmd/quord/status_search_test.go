package main

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
)

// An operator sees which index fails or is being built, and no name can drive the terminal.
func TestTheStatusShowsEachIndex(t *testing.T) {
	s := &admin.Search{
		Bytes: 90 << 20, Fullest: admin.SearchMemory{ID: "0cfcd5a1ff", Bytes: 32 << 20, LimitBytes: 128 << 20}, Missing: []string{"d47367caff"},
		Indexes: []admin.Index{
			{Name: "books", Documents: 1200, Failures: 3, Counted: 100, Bytes: 3 << 20},
			{Name: "\x1b[2J\t", Documents: 40, Counted: 25, Bytes: 1536, Building: 5, BuiltPercent: 37},
			{Name: "large", UnfitLeaders: 2, UnfitFollowers: 4, NeededBytes: 1 << 30},
			{Name: "tight", Documents: 7, Counted: 100, UnfitFollowers: 1, NeededBytes: 1 << 20, Building: 1, BuiltPercent: 80},
			{Name: "away", Documents: 7, Counted: 50},
		},
	}
	var out strings.Builder
	printSearch(&out, s)
	want := `search   90.0 MiB of indexes on all nodes; the fullest, 0cfcd5a1, uses 32.0 MiB of its --search-memory of 128.0 MiB

the indexes, without the parts on 1 node that did not answer, such as d47367ca
INDEX        DOCUMENTS    NOT INDEXED  MEMORY   STATE
books        1200         3            3.0 MiB  ready
"\x1b[2J\t"  at least 40  0            1.5 KiB  being built, 37 % done
large        at least 0   0            0 B      searches fail: no memory at 2 leaders, needs about 1.0 GiB more
tight        7            0            0 B      no memory at 1 follower, needs about 1.0 MiB more; being built, 80 % done
away         at least 7   0            0 B      not all leaders have answered
`
	if err := indexTable(&out, s); err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, &out)
	}
}
