package rdb_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
)

func modulePayload(name string) []byte {
	w := rdb.BeginModule(nil, name, 4)
	w.Unsigned(1 << 40)
	w.Double(0.01)
	w.Text([]byte("bits"))
	return w.End()
}

func TestAModulesValueIsReadAsItWasWritten(t *testing.T) {
	v, err := rdb.Parse(modulePayload(rdb.BloomType), 100)
	if err != nil || v.Kind != rdb.Bloom {
		t.Fatal(v, err)
	}
	m := v.Module()
	if m.Version != 4 || m.Unsigned() != 1<<40 || m.Double() != 0.01 || m.Done() || string(m.Text()) != "bits" || !m.Done() {
		t.Error("the items differ")
	}
	if m = v.Module(); m.Text() != nil || !m.Failed() {
		t.Error("an integer was read as a text")
	}
	if _, err := rdb.Parse(modulePayload(rdb.BloomType), 3); !errors.Is(err, rdb.ErrTooLarge) {
		t.Errorf("a value above the limit: %v", err)
	}
	if _, err := rdb.Parse(modulePayload("TSDB-TYPE"), 100); !errors.Is(err, rdb.ErrFormat) {
		t.Errorf("an unknown module: %v", err)
	}
}

func TestAFileReturnsAModulesValueAsAPayload(t *testing.T) {
	var file bytes.Buffer
	w, want := rdb.NewFileWriter(&file, rdb.Common), modulePayload(rdb.JSONType)
	w.Payload(rdb.Record{Key: []byte("series")}, modulePayload("TSDB-TYPE"))
	w.Payload(rdb.Record{Key: []byte("document")}, want)
	closed := w.Close()
	f, err := rdb.OpenFile(&file)
	if err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	if r, err := f.Next(); err != nil || r.Kind != 0 || r.Module != "TSDB-TYPE" {
		t.Fatal(r, err)
	}
	if r, err := f.Next(); err != nil || r.Kind != rdb.JSON {
		t.Fatal(r, err)
	}
	var got []byte
	err = f.Value(rdb.Parts{Element: func(payload []byte) bool { got = bytes.Clone(payload); return true }})
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("%q, %v, want %q", got, err, want)
	}
}
