package deployment

import (
	"reflect"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
)

// The lines of Redis 3 to 8 and of Valkey are understood.
func TestParseNodes(t *testing.T) {
	got, err := parseNodes("a :7000@17000 myself,master - 0 0 12 connected 0-2 9 [1->-b] [7-<-b]\n" +
		"b ::1:7001@17001,db2,shard-id=x master,fail? - 0 0 3 connected\n" +
		"c 10.0.0.3:7002 slave a 0 0 12 connected\n")
	want := []node{
		{id: "a", epoch: "12", port: "7000", flags: []string{"myself", "master"}, slots: []int{0, 1, 2, 9}, migrating: []int{1}, importing: []int{7}},
		{id: "b", epoch: "3", ip: "::1", name: "db2", port: "7001", flags: []string{"master", "fail?"}},
		{id: "c", epoch: "12", ip: "10.0.0.3", port: "7002", flags: []string{"slave"}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v\nwant %+v", got, err, want)
	}
}

// Each slot of a parsed line exists.
func FuzzParseNodes(f *testing.F) {
	f.Fuzz(func(t *testing.T, text string) {
		nodes, _ := parseNodes(text)
		for _, n := range nodes {
			for _, s := range slices.Concat(n.slots, n.importing, n.migrating) {
				if s < 0 || s >= slot.Count {
					t.Fatalf("%q has the slot %d", text, s)
				}
			}
		}
	})
}

// A transaction goes to the master of its key as a whole.
func TestUnits(t *testing.T) {
	commands := [][]any{{"GET", "a"}, {"MULTI"}, {"DEL", "b"}, {"SADD", "b", "m"}, {"EXEC"}, {"MEMORY", "USAGE", "c"}, {"TIME"}}
	var got []any
	for _, u := range units(commands, make([]any, len(commands))) {
		got = append(got, u.key, len(u.commands))
	}
	if want := []any{"a", 1, "b", 4, "c", 1, "", 1}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
