package rdb_test

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// indexesIn returns the names in a module's data without a key. Its items are numbers, "D" for a double, or texts, in which "!" is a null byte.
func indexesIn(t *testing.T, module string, items ...string) []string {
	t.Helper()
	w := rdb.BeginModule(nil, module, 1)
	for _, item := range items {
		if n, err := strconv.ParseInt(item, 10, 64); err == nil {
			w.Unsigned(uint64(n))
		} else if item == "D" {
			w.Double(1)
		} else {
			w.Text([]byte(strings.ReplaceAll(item, "!", "\x00")))
		}
	}
	payload := w.End()
	f, err := rdb.OpenFile(bytes.NewReader(slices.Concat([]byte("REDIS0011\xf7"), payload[1:len(payload)-10], []byte("\x00\x01k\x01v"))))
	if err != nil {
		t.Fatal(err)
	}
	data, err := f.Next()
	if key, err2 := f.Next(); err != nil || err2 != nil || data.Module != module || string(key.Key) != "k" {
		t.Fatalf("the records are %+v and %+v: %v, %v", data, key, err, err2)
	}
	return data.Indexes
}

// An import names the indexes that the user has to create again, and no fields, prefixes, stop words or aliases.
func TestNamesOfIndexes(t *testing.T) {
	const (
		text, number, tag = "title! 0 1 0 -1 0 D ", "age! 1 $.age! 2 1 0 ", "city! 0 8 0 -1 6 , "
		vector            = "v! 0 16 0 -1 3072 2 1 0 0 768 2 0 16 200 10 D "
		plainRule         = "HASH! 1 user:! 0 0 0 0 D 0 "
		fullRule          = "JSON! 2 a:! b:! 0 1 lang! 0 1 payload! D 0 0 "
	)
	indexes := []string{
		"first! 83 3 " + number + tag + text + plainRule + "-1000 0 ",
		"with:aliases! 91 3 " + text + number + number + fullRule + "2 the of -1000 2 live! old! ",
		"synonyms! 339 2 " + tag + number + plainRule + "2 car! 1 g! auto! 2 g! h! 0 0 ",
		"vectors! 83 2 " + vector + number + fullRule + "-1 1 near! ",
	}
	for range indexes {
		var want []string
		for _, index := range indexes {
			want = append(want, index[:strings.Index(index, "!")])
		}
		if got := indexesIn(t, "ft_index0", strings.Fields("1 4 "+strings.Join(indexes, ""))...); !slices.Equal(got, want) {
			t.Errorf("RediSearch has %q, want %q", got, want)
		}
		indexes = append(indexes[1:], indexes[0])
	}
	valkey := []string{
		"2", "65536", "3", "\x08\x01\x10\x02\x1a\x07\x0a\x03one\x18\x01", "\x08\x01\x12\x02\x0a\x00", "\x0a\x03abc", "", "\x08\x02\x1a\x03\x0a\x01v",
		"\x08\x01\x1a\x05\x0a\x03two", "\x08\x01\x1a\x05\x0a\x09cut",
	}
	if got := indexesIn(t, "Vk-Search", valkey...); !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("valkey-search has %q", got)
	}
	if got := slices.Concat(indexesIn(t, "ft_index0", "1", "0"), indexesIn(t, "scdtype00", valkey...)); got != nil {
		t.Errorf("data without indexes has %q", got)
	}
}
