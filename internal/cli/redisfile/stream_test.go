package redisfile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

func TestStreamRefusesAWrongID(t *testing.T) {
	s := stream{key: rdb.Record{Key: []byte("events")}}
	if err := s.add([]string{"XADD", "7-3", "f", "v"}, 0); err != nil || s.entries[0].ID != (rdb.StreamID{Time: 7, Number: 3}) {
		t.Fatalf("entries %v, error %v", s.entries, err)
	}
	for _, words := range [][]string{
		{"XADD", "7-x", "f", "v"},
		{"XSETID", "7-x", "ENTRIESADDED", "1", "MAXDELETEDID", "0-0"},
		{"XGROUP", "CREATE", "g", "7-x"},
	} {
		if err := s.add(words, 0); err == nil || !strings.Contains(err.Error(), `key "events": "7-x"`) {
			t.Errorf("%v: got %v, want an error that names the key and the ID", words, err)
		}
	}
}

// A job that XNACK has released has no consumer. It must stay pending, or it is never delivered again.
func TestAReleasedJobStaysPending(t *testing.T) {
	id := func(ms byte) string {
		return "\x00\x00\x00\x00\x00\x00\x00" + string(ms) + "\x00\x00\x00\x00\x00\x00\x00\x01"
	}
	const never, once = "\x00\x00\x00\x00\x00\x00\x00\x00", "\xfc\xd1\xec\xb1\xa2\x01\x00\x00"
	// As Redis 8.8 writes a stream without entries, whose group g has 1-1 at the consumer w, and 2-1 released.
	file := "REDIS0014\x1b\x04jobs\x00\x00\x02\x01\x00\x00\x02\x01\x02" + "\x01\x01g\x02\x01\x02" +
		"\x02" + id(1) + once + "\x01" + id(2) + never + "\x03" + "\x01\x01w" + once + once + "\x01" + id(1) + "\x01" + id(2) +
		"\x40\x64\x40\x64\x00\x00\x00" + "\xff" + never
	var got []string
	_, err := new(Dump).readRDB(strings.NewReader(file), Visitor{Key: func(k *keycopy.Key) error {
		v, err := rdb.Parse([]byte(k.Elements[0]), len(file))
		if err != nil {
			return err
		}
		if released := v.Stream().Groups[0].Released(); len(released) != 1 || released[0].ID.Time != 2 {
			t.Errorf("the released entries are %v", released)
		}
		g := v.Stream().Plain().Groups[0] // for an older target
		for _, p := range g.Pending {
			got = append(got, fmt.Sprintf("%d %q %d %d", p.ID.Time, g.Consumers[p.Consumer].Name, p.Delivered, p.Deliveries))
		}
		return nil
	}})
	if want := []string{`1 "w" 1798281417212 1`, `2 "" 0 3`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("the pending entries are %q, want %q: %v", got, want, err)
	}
}

// Redis writes the XADD of an idempotent producer into its append-only file with the ID, and a duplicate without one.
func TestIdempotentProducersInAnAppendOnlyFile(t *testing.T) {
	r, err := newReplay()
	if err != nil {
		t.Fatal(err)
	}
	defer r.server.Close()
	r.dump = new(Dump)
	var file []byte
	for _, line := range []string{
		"xadd s idmp p a 1-0 f v", "xadd s idmp p a * f v", "xadd s maxlen = 0 idmpauto p 2-0 f v", "xadd s 3-0 idmp v", "xidmprecord s p b 1-0",
	} {
		file = resp.AppendArray(file, len(strings.Fields(line)))
		for word := range strings.FieldsSeq(line) {
			file = resp.AppendBulk(file, word)
		}
	}
	if err := r.execute(t.Context(), bytes.NewReader(file)); err != nil || len(r.refused) > 0 {
		t.Fatalf("%v; refused: %v", err, r.refused)
	}
	info, _, err := r.do(t.Context(), 0, "XINFO", "STREAM", "s")
	if got := fmt.Sprint(info); err != nil || !strings.Contains(got, "entries-added 3") || !strings.Contains(got, "iids-added 1") {
		t.Errorf("the stream is %s: %v", got, err)
	}
}

// A group has the count of read entries that it had in the server of the file. Otherwise its lag is wrong from then on.
func TestEntriesReadOfEachServer(t *testing.T) {
	changes := commands("XGROUP CREATE s a 0 ENTRIESREAD 7 MKSTREAM", "XADD s 1 f v", "XADD s 2 f v", "XGROUP CREATE s b 0",
		"XGROUP SETID s b 2 ENTRIESREAD 5", "XGROUP CREATE s c 1 ENTRIESREAD 1", "XGROUP CREATE s entriesread 9")
	for server, want := range map[string][]int64{
		preamble("redis-ver", "8.8.0", ""): {0, 2, 1, -1}, preamble("valkey-ver", "9.1.0", ""): {7, 5, 1, -1},
	} {
		v, err := rdb.Parse([]byte(replayed(t, server+changes)["s"].Elements[0]), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if groups := v.Stream().Groups; !slices.EqualFunc(groups, want, func(g rdb.Group, read int64) bool { return g.Read == read }) {
			t.Errorf("%q: the groups are %+v, want the counts %v", server, groups, want)
		}
	}
}
