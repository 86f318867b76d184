package slot

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/unicode15"
)

// Bounds of Families.
const (
	MaxFamilies = 1024
	// MinFamily and MaxFamily bound the bytes of one prefix.
	MinFamily, MaxFamily = 3, 128
)

// Families are prefixes whose keys the cluster keeps together by itself, in every database. Each has the slot of the Keyspace with its
// prefix. A key belongs to the longest one that it has, unless it has a {tag} or belongs to a keyspace that the operator keeps together.
//
// Families are immutable, and nil has none.
type Families struct {
	prefixes []string // ascending
	encoded  string
	// starts has a bit for the first bytes of each prefix, so that most other keys need no search in root.
	starts [1 << 8]uint64
	root   branch
}

// branch is a node of a radix tree of prefixes.
type branch struct {
	label    string // the bytes after those of the parent
	next     string // the first byte of each child
	children []branch
	family   bool // a prefix ends here
	slot     uint16
}

// CheckFamily returns an error if a prefix cannot be a family.
func CheckFamily(prefix string) error {
	if len(prefix) < MinFamily || len(prefix) > MaxFamily || !utf8.ValidString(prefix) || strings.Contains(prefix, "{") {
		return unicode15.Errorf("the family %.140q: want %d to %d bytes of UTF-8, without {", prefix, MinFamily, MaxFamily)
	}
	return nil
}

// NewFamilies returns the families with these prefixes, in any order.
func NewFamilies(prefixes []string) (*Families, error) {
	prefixes = slices.Compact(slices.Sorted(slices.Values(prefixes)))
	if len(prefixes) > MaxFamilies {
		return nil, fmt.Errorf("%d families: want at most %d", len(prefixes), MaxFamilies)
	}
	encoded := binary.AppendUvarint(nil, uint64(len(prefixes)))
	for _, p := range prefixes {
		if err := CheckFamily(p); err != nil {
			return nil, err
		}
		encoded = codec.AppendBlob(encoded, []byte(p))
	}
	return shared(prefixes, encoded), nil
}

// recent holds the latest Families, so that the tablets of a node share them.
var recent struct {
	list [4]atomic.Pointer[Families]
	next atomic.Uint32
}

// shared returns the families with valid prefixes in their order.
func shared(prefixes []string, encoded []byte) *Families {
	if len(prefixes) == 0 {
		return nil
	}
	for i := range recent.list {
		if f := recent.list[i].Load(); f != nil && f.encoded == string(encoded) {
			return f
		}
	}
	f := &Families{prefixes: prefixes, encoded: string(encoded), root: newBranch(prefixes, 0)}
	for _, p := range prefixes {
		word, bit := start(p[0], p[1], p[2])
		f.starts[word] |= bit
	}
	recent.list[recent.next.Add(1)%uint32(len(recent.list))].Store(f)
	return f
}

// start returns the position in Families.starts for the first bytes of a key.
func start(a, b, c byte) (word uint8, bit uint64) {
	h := (uint32(a)<<16 | uint32(b)<<8 | uint32(c)) * 0x9e3779b1
	return uint8(h >> 24), 1 << (h >> 18 & 63)
}

// newBranch returns the tree of ascending prefixes, without their first bytes up to from, in which they agree.
func newBranch(prefixes []string, from int) branch {
	first, last, end := prefixes[0], prefixes[len(prefixes)-1], from
	for end < len(first) && first[end] == last[end] {
		end++
	}
	b := branch{label: first[from:end]}
	if len(first) == end {
		b.family, b.slot, prefixes = true, Keyspace{Prefix: first}.Slot(), prefixes[1:]
	}
	for len(prefixes) > 0 {
		n := 1
		for n < len(prefixes) && prefixes[n][end] == prefixes[0][end] {
			n++
		}
		b.next, b.children = b.next+prefixes[0][end:end+1], append(b.children, newBranch(prefixes[:n], end))
		prefixes = prefixes[n:]
	}
	return b
}

// find returns the slot of a key's family and the length of its prefix, which is 0 if the key belongs to none.
func (f *Families) find(key []byte) (slot uint16, length int) {
	if f == nil || len(key) < MinFamily {
		return 0, 0
	}
	if word, bit := start(key[0], key[1], key[2]); f.starts[word]&bit == 0 {
		return 0, 0
	}
	for b, at := &f.root, 0; ; {
		end := at + len(b.label)
		if end > len(key) || string(key[at:end]) != b.label {
			break
		}
		if at = end; b.family {
			slot, length = b.slot, at
		}
		if at == len(key) || b.next == "" {
			break
		}
		i := strings.IndexByte(b.next, key[at])
		if i < 0 {
			break
		}
		b = &b.children[i]
	}
	if length > 0 && len(tag(key)) < len(key) {
		return 0, 0
	}
	return slot, length
}

// Prefixes returns the prefixes in ascending order. The caller must not modify them.
func (f *Families) Prefixes() []string {
	if f == nil {
		return nil
	}
	return f.prefixes
}

// Has reports whether exactly this prefix is a family.
func (f *Families) Has(prefix string) bool {
	_, found := slices.BinarySearch(f.Prefixes(), prefix)
	return found
}

// Equal reports whether both have the same prefixes.
func (f *Families) Equal(o *Families) bool { return slices.Equal(f.Prefixes(), o.Prefixes()) }

// With returns the families after some were added and others removed.
func (f *Families) With(added, removed []string) (*Families, error) {
	return NewFamilies(slices.DeleteFunc(slices.Concat(f.Prefixes(), added), func(p string) bool { return slices.Contains(removed, p) }))
}

// MarshalJSON implements json.Marshaler, with an array of the prefixes.
func (f *Families) MarshalJSON() ([]byte, error) { return json.Marshal(f.prefixes) }

// UnmarshalJSON implements json.Unmarshaler.
func (f *Families) UnmarshalJSON(b []byte) error {
	var prefixes []string
	if err := json.Unmarshal(b, &prefixes); err != nil {
		return err
	}
	decoded, err := NewFamilies(prefixes)
	if err != nil {
		return err
	}
	if decoded == nil || !slices.Equal(decoded.prefixes, prefixes) {
		return fmt.Errorf("%d families: want some, each once and in order", len(prefixes))
	}
	*f = *decoded
	return nil
}

// append appends their number (uvarint), then each prefix (length as uvarint, bytes).
func (f *Families) append(dst []byte) []byte {
	if f == nil {
		return append(dst, 0)
	}
	return append(dst, f.encoded...)
}

// decodeFamilies decodes the output of append.
func decodeFamilies(r *codec.Reader) *Families {
	var prefixes []string
	for n := r.Count(1 + MinFamily); n > 0 && len(prefixes) <= MaxFamilies; n-- {
		prefixes = append(prefixes, string(r.Blob()))
	}
	f, err := NewFamilies(prefixes)
	if err != nil || !slices.Equal(f.Prefixes(), prefixes) {
		r.Fail()
		return nil
	}
	return f
}
