package rdb_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
	"pgregory.net/rapid"
)

var update = flag.Bool("update", false, "write the values into testdata/payloads.txt instead of comparing them")

const limit = 1 << 20

// describe returns a value as text. The order of sets, sorted sets and hashes does not matter.
func describe(v *rdb.Value) string {
	var lines []string
	switch v.Kind {
	case rdb.String:
		lines = append(lines, short(v.Text()))
	case rdb.List, rdb.Set:
		for b := range v.Elements() {
			lines = append(lines, short(b))
		}
	case rdb.SortedSet:
		for b, score := range v.Members() {
			lines = append(lines, fmt.Sprintf("%s %v", short(b), score))
		}
	case rdb.Hash:
		for f := range v.Fields() {
			line := short(f.Name) + ": " + short(f.Value)
			if f.ExpireAt != 0 {
				line += fmt.Sprintf(" until %d", f.ExpireAt)
			}
			lines = append(lines, line)
		}
	}
	if v.Kind != rdb.List {
		slices.Sort(lines)
	}
	if v.Kind == rdb.Stream {
		lines = describeStream(v)
	}
	return fmt.Sprintf("  kind %d, length %d\n  ", v.Kind, v.Len) + strings.Join(lines, "\n  ") + "\n"
}

func describeStream(v *rdb.Value) (lines []string) {
	for e := range v.Entries() {
		line := fmt.Sprintf("%d-%d", e.ID.Time, e.ID.Number)
		for _, b := range e.Fields {
			line += " " + short(b)
		}
		lines = append(lines, line)
	}
	s := v.Stream()
	lines = append(lines, fmt.Sprintf("last %v, deleted %v, %d added", s.Last, s.Deleted, s.Added))
	for _, g := range s.Groups {
		lines = append(lines, fmt.Sprintf("group %s: last %v, %d read", g.Name, g.Last, g.Read))
		for _, c := range g.Consumers {
			lines = append(lines, fmt.Sprintf("  consumer %s: seen %d, active %d", c.Name, c.Seen, c.Active))
		}
		for _, p := range g.Pending {
			lines = append(lines, fmt.Sprintf("  pending %v: consumer %d, %d, %d times", p.ID, p.Consumer, p.Delivered, p.Deliveries))
		}
	}
	return lines
}

func short(b []byte) string {
	if len(b) > 40 {
		return strconv.Quote(string(b[:40])) + fmt.Sprintf("... (%d bytes)", len(b))
	}
	return strconv.Quote(string(b))
}

// payload is a value that a server has written.
type payload struct {
	name, quoted string
	bytes        []byte
	want         string
}

// payloads returns those in testdata/payloads.txt. Each has a line with the server, the key and the quoted payload,
// followed by the indented value.
func payloads(t testing.TB) (list []payload) {
	t.Helper()
	text, err := os.ReadFile("testdata/payloads.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "  ") {
			list[len(list)-1].want += line
			continue
		}
		name, quoted, _ := strings.Cut(strings.TrimSpace(line), " \"")
		quoted = `"` + quoted
		raw, err := strconv.Unquote(quoted)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		list = append(list, payload{name: name, quoted: quoted, bytes: []byte(raw)})
	}
	return list
}

// Values that Redis 6.2 to 8.8 and Valkey 9 have written can be restored.
func TestPayloadsOfServers(t *testing.T) {
	var out strings.Builder
	for _, p := range payloads(t) {
		v, err := rdb.Parse(p.bytes, limit)
		if err != nil {
			t.Errorf("%s: %v", p.name, err)
			continue
		}
		got := describe(v)
		if !*update && got != p.want {
			t.Errorf("%s:\n%swant\n%s", p.name, got, p.want)
		}
		out.WriteString(p.name + " " + p.quoted + "\n" + got)
		again, err := rdb.Parse(write(v), limit)
		if err != nil || describeWritten(again) != describeWritten(v) {
			t.Errorf("%s is written as another value: %v\n%s", p.name, err, describe(again))
		}
	}
	if *update {
		if err := os.WriteFile("testdata/payloads.txt", []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// templateHashes are the forms in which Redis 8.10 dumps a hash with a template. Each has f = v and g = 5.
var templateHashes = []string{
	"\x1f\x01\x02\x01f\x01g\x01v\xc0\x05",
	"\x1d\x00\x0d\x0d\x00\x00\x00\x02\x00\x81f\x02\x81g\x02\xff" + "\x0e\x0e\x00\x00\x00\x03\x00\x07\x01\x81v\x02\x05\x01\xff",
}

func TestPayloadsOfVersion15(t *testing.T) {
	for _, body := range templateHashes {
		sealed := rdb.Seal([]byte(body + "\x0f\x00"))
		for _, payload := range [][]byte{sealed, append([]byte(body+"\x0f\x00"), make([]byte, 8)...)} {
			v, err := rdb.Parse(payload, limit)
			if err != nil {
				t.Fatalf("%q: %v", payload, err)
			}
			got := ""
			for f := range v.Fields() {
				got += fmt.Sprintf("%s=%s ", f.Name, f.Value)
			}
			if _, err := rdb.ParseUpTo(rdb.Redis88, payload, limit, nil); got != "f=v g=5 " || !errors.Is(err, rdb.ErrChecksum) {
				t.Errorf("%q has %s; up to version 14: %v", payload, got, err)
			}
		}
		for _, wrong := range []string{body + "\x0e\x00", body[:len(body)-2] + "\x0f\x00"} {
			if _, err := rdb.Parse(rdb.Seal([]byte(wrong)), limit); !errors.Is(err, rdb.ErrFormat) {
				t.Errorf("%q: %v", wrong, err)
			}
		}
	}
}

// The keys of newer servers can be restored, but no type is read that may have another meaning there.
func TestPayloadsOfNewerVersions(t *testing.T) {
	const set, hashOfValkey = "\x02\x01\x01m", "\x16\x01\x01f\x01v\xff\xff\xff\xff\xff\xff\xff\xff"
	const hashOfRedis = "\x18\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x01f\x01v"
	for body, versions := range map[string][]byte{
		set: {16, 17, 18, 81, 82}, set + "x": nil, hashOfValkey: {81}, hashOfRedis: {16, 17}, templateHashes[0]: {16, 17},
		"\x23\x01\x00\x00\x00\x00\x00\x00\x00\x01\x01\x01m": nil, // a set with a member that expires
	} {
		for _, version := range []byte{16, 17, 18, 81, 82} {
			payload := rdb.Seal(append([]byte(body), version, 0))
			if _, err := rdb.Parse(payload, limit); (err == nil) != bytes.Contains(versions, []byte{version}) {
				t.Errorf("%q: %v", payload, err)
			}
			if _, err := rdb.ParseUpTo(rdb.Redis810, payload, limit, nil); !errors.Is(err, rdb.ErrChecksum) {
				t.Errorf("%q up to version 15: %v", payload, err)
			}
		}
	}
}

// describeWritten describes what a payload of version 10, which this package writes, can express of a value: each pending entry has
// a consumer, and it does not tell when a consumer was active.
func describeWritten(v *rdb.Value) string {
	if s := v.Stream(); s != nil {
		for i := range s.Groups {
			g := &s.Groups[i]
			*g = g.Owned()
			for j := range g.Consumers {
				g.Consumers[j].Active = g.Consumers[j].Seen
			}
		}
	}
	return describe(v)
}

// write returns the payload of a value.
func write(v *rdb.Value) []byte {
	switch v.Kind {
	case rdb.String:
		return rdb.AppendString(nil, v.Text())
	case rdb.List:
		return rdb.AppendList(nil, v.Elements())
	case rdb.Set:
		return rdb.AppendSet(nil, v.Elements())
	case rdb.SortedSet:
		return rdb.AppendSortedSet(nil, v.Members())
	case rdb.Hash:
		expires := false
		for f := range v.Fields() {
			expires = expires || f.ExpireAt != 0
		}
		return rdb.AppendHash(nil, expires, v.Fields())
	}
	return rdb.AppendStream(nil, v.Stream(), v.Entries())
}

// Redis 8.8 stores an element of 16383 bytes in another way than earlier versions.
func TestElementsAtTheLimitOfALength(t *testing.T) {
	for _, length := range []string{"\x00\xff\xff", "\x7f\xff"} { // of Redis 7.0 and 8.8
		element := "\xf0\xfa\x3f\x00\x00" + strings.Repeat("x", 16378) + length
		size := 6 + len(element) + 2 + 1
		list := binary.LittleEndian.AppendUint32(nil, uint32(size))
		list = append(append(list, 2, 0), element+"\x07\x01\xff"...)
		payload := binary.BigEndian.AppendUint32([]byte{20, 0x80}, uint32(size)) // a set
		v, err := rdb.Parse(rdb.Seal(append(append(payload, list...), 11, 0)), limit)
		if err != nil || v.Len != 2 {
			t.Errorf("with the length %x: %v", length, err)
		}
	}
}

// A payload with any damaged byte is refused.
func TestDamageIsNoticed(t *testing.T) {
	for _, p := range payloads(t) {
		for i := range min(len(p.bytes), 200) {
			damaged := bytes.Clone(p.bytes)
			damaged[i] ^= 4
			if _, err := rdb.Parse(damaged, limit); !errors.Is(err, rdb.ErrChecksum) {
				t.Fatalf("%s with another byte %d: %v", p.name, i, err)
			}
		}
	}
	for _, b := range [][]byte{nil, make([]byte, 9), make([]byte, 10)} {
		if _, err := rdb.Parse(b, limit); !errors.Is(err, rdb.ErrChecksum) {
			t.Errorf("%q: %v", b, err)
		}
	}
}

// A short compressed text cannot make a replica allocate gigabytes.
func TestTheLimitCountsUncompressedBytes(t *testing.T) {
	for _, p := range payloads(t) {
		if p.name != "redis-6.2 compressed" {
			continue
		}
		if _, err := rdb.Parse(p.bytes, 403); err != nil {
			t.Error(err)
		}
		if _, err := rdb.Parse(p.bytes, 402); !errors.Is(err, rdb.ErrTooLarge) {
			t.Errorf("a text of 403 bytes where 402 are allowed: %v", err)
		}
	}
}

// Values of all sizes and bytes are read as they were written.
func TestValuesComeBack(t *testing.T) {
	texts := rapid.SliceOfN(rapid.OneOf(
		rapid.SliceOfN(rapid.Byte(), 0, 100),
		rapid.Custom(func(t *rapid.T) []byte { return strconv.AppendInt(nil, rapid.Int64().Draw(t, "n"), 10) }),
		rapid.Custom(func(t *rapid.T) []byte { return make([]byte, rapid.IntRange(0, 20_000).Draw(t, "n")) }),
	), 1, 20)
	rapid.Check(t, func(t *rapid.T) {
		list := texts.Draw(t, "texts")
		check := func(payload []byte, got func(v *rdb.Value) [][]byte) {
			v, err := rdb.Parse(payload, limit)
			if err != nil || v.Len != len(list) {
				t.Fatalf("%v: %v", v, err)
			}
			if back := got(v); !slices.EqualFunc(back, list, bytes.Equal) {
				t.Fatalf("%q came back as %q", list, back)
			}
		}
		all := slices.Values(list)
		elements := func(v *rdb.Value) (got [][]byte) {
			for b := range v.Elements() {
				got = append(got, bytes.Clone(b))
			}
			return got
		}
		check(rdb.AppendList(nil, all), elements)
		check(rdb.AppendSet(nil, all), elements)
		check(rdb.AppendSortedSet(nil, func(yield func([]byte, float64) bool) {
			for i, b := range list {
				if !yield(b, math.Sqrt(float64(i))) {
					return
				}
			}
		}), func(v *rdb.Value) (got [][]byte) {
			for b, score := range v.Members() {
				if score != math.Sqrt(float64(len(got))) {
					t.Fatalf("%v is the score of element %d", score, len(got))
				}
				got = append(got, bytes.Clone(b))
			}
			return got
		})
		expires := rapid.Bool().Draw(t, "expires")
		check(rdb.AppendHash(nil, expires, func(yield func(rdb.Field) bool) {
			for i, b := range list {
				f := rdb.Field{Name: b, Value: b}
				if expires {
					f.ExpireAt = int64(i)
				}
				if !yield(f) {
					return
				}
			}
		}), func(v *rdb.Value) (got [][]byte) {
			for f := range v.Fields() {
				if !bytes.Equal(f.Name, f.Value) || expires && f.ExpireAt != int64(len(got)) {
					t.Fatalf("field %d is %v", len(got), f)
				}
				got = append(got, bytes.Clone(f.Name))
			}
			return got
		})
		check(rdb.AppendStream(nil, &rdb.StreamInfo{}, func(yield func(rdb.StreamEntry) bool) {
			for i, b := range list {
				e := rdb.StreamEntry{ID: rdb.StreamID{Time: uint64(i), Number: uint64(7 * (20 - i))}, Fields: [][]byte{[]byte("f"), b}}
				if i%3 == 2 {
					e.Fields = append(e.Fields, b, b)
				}
				if !yield(e) {
					return
				}
			}
		}), func(v *rdb.Value) (got [][]byte) {
			for e := range v.Entries() {
				if int(e.ID.Time) != len(got) || int(e.ID.Number) != 7*(20-len(got)) {
					t.Fatalf("entry %d has the id %v", len(got), e.ID)
				}
				got = append(got, bytes.Clone(e.Fields[len(e.Fields)-1]))
			}
			return got
		})
	})
}

// Elements can be read one by one; a caller that stops early gets no more of them.
func TestIterationEndsEarly(t *testing.T) {
	for _, p := range payloads(t) {
		v, err := rdb.Parse(p.bytes, limit)
		if err != nil {
			t.Fatal(err)
		}
		for range v.Elements() {
			break
		}
		for range v.Members() {
			break
		}
		for range v.Fields() {
			break
		}
		for range v.Entries() {
			break
		}
	}
}

// FuzzParse checks that Parse returns an error or a value within the limit, and that such a value can be written and read
// again. It never panics, because a panic would end every replica.
func FuzzParse(f *testing.F) {
	for _, p := range payloads(f) {
		f.Add(p.bytes[:len(p.bytes)-10], p.bytes[len(p.bytes)-10])
	}
	for _, body := range templateHashes {
		f.Add([]byte(body), byte(rdb.Redis810))
	}
	f.Fuzz(func(t *testing.T, body []byte, version byte) {
		payload := rdb.Seal(append(bytes.Clone(body), version, 0))
		v, err := rdb.Parse(payload, 1<<16)
		if err != nil {
			return
		}
		want := describeWritten(v)
		again, err := rdb.Parse(write(v), 1<<20)
		if err != nil {
			t.Fatalf("%v\n%s", err, want)
		}
		if got := describeWritten(again); got != want {
			t.Fatalf("%s became %s", want, got)
		}
	})
}
