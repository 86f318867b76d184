package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"iter"
	"math"
	"strconv"
)

// Errors of Parse.
var (
	// ErrChecksum is returned if the payload is no payload, is damaged, or was written by a newer version.
	ErrChecksum = errors.New("rdb: the version or the checksum of a payload is wrong")
	// ErrFormat is returned if the value is malformed, or has a type that the package does not know.
	ErrFormat = errors.New("rdb: a value is malformed")
	// ErrTooLarge is returned if the value is longer than the limit.
	ErrTooLarge = errors.New("rdb: a value is too large")
)

// Kind is the type of a value.
type Kind uint8

// The kinds of values.
const (
	String Kind = iota + 1
	List
	Set
	SortedSet
	Hash
	Stream
	JSON  // of a module, see module.go
	Bloom // of a module, like the following
	Cuckoo
	CountMin
	TopK
)

// The types in the first byte of a payload.
const (
	typeString         = 0
	typeList           = 1
	typeSet            = 2
	typeSortedSetText  = 3 // with scores as text
	typeHash           = 4
	typeSortedSet      = 5
	typeModule         = 7
	typeListZiplist    = 10
	typeSetIntset      = 11
	typeSortedZiplist  = 12
	typeHashZiplist    = 13
	typeListZiplists   = 14
	typeStream1        = 15
	typeHashListpack   = 16
	typeSortedListpack = 17
	typeListNodes      = 18
	typeStream2        = 19
	typeSetListpack    = 20
	typeStream3        = 21
	typeHashValkey     = 22 // with expiries; of Valkey
	typeHashExpiring   = 24 // with expiries
	typeHashPackExpiry = 25 // with expiries, in a listpack
	typeStream4        = 26
	typeStream5        = 27

	typeHashTemplatePack = 29 // these four: template.go
	typeHashSharedPack   = 30
	typeHashTemplate     = 31
	typeHashShared       = 32
)

// kinds maps the types to the kinds of values; 0 means an unknown type.
var kinds = [...]Kind{
	typeString: String,
	typeList:   List, typeListZiplist: List, typeListZiplists: List, typeListNodes: List,
	typeSet: Set, typeSetIntset: Set, typeSetListpack: Set,
	typeSortedSetText: SortedSet, typeSortedSet: SortedSet, typeSortedZiplist: SortedSet, typeSortedListpack: SortedSet,
	typeHash: Hash, typeHashZiplist: Hash, typeHashListpack: Hash, typeHashValkey: Hash, typeHashExpiring: Hash,
	typeHashPackExpiry: Hash, typeHashTemplatePack: Hash, typeHashSharedPack: Hash, typeHashTemplate: Hash, typeHashShared: Hash,
	typeStream1: Stream, typeStream2: Stream, typeStream3: Stream, typeStream4: Stream, typeStream5: Stream,
}

// Versions of the format.
const (
	writtenVersion = 10 // Redis 7.0
	expiryVersion  = 12 // Redis 7.4, for hashes with expiring fields
	Redis88        = 14
	Redis810       = 15 // adds templates
	Redis812       = 17 // adds types that the package lacks
	firstValkey    = 80 // Valkey 9.0; earlier versions of Valkey use numbers of Redis
	valkey92       = 81
)

// lastKnownType returns the highest type that has the package's meaning in a version. ok is false if a reader of the versions up
// to newestRedis refuses the version.
func lastKnownType(version, newestRedis uint16) (last byte, ok bool) {
	switch {
	case version <= newestRedis || version == firstValkey:
		return math.MaxUint8, true
	case newestRedis < Redis812:
		return 0, false
	case version == valkey92:
		return typeHashValkey, true
	}
	return typeStream3, true // Redis and Valkey have never changed the meaning of these
}

// footerSize is the size of the version and the checksum.
const footerSize = 2 + 8

// jones is the table of CRC-64/Jones. Redis inverts neither the start value nor the result, so checksum undoes that.
var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

func checksum(b []byte) uint64 { return ^crc64.Update(math.MaxUint64, jones, b) }

// Value is the value in a payload. It refers to the payload, which must not be modified.
type Value struct {
	Kind Kind
	// Len is the number of elements; the length in bytes for a string.
	Len int

	encoding byte
	body     []byte
	limit    int
	longest  int
	text     []byte
	stream   *StreamInfo
}

// Parse checks a payload and returns its value. limit is the maximum size in bytes of all texts in it, uncompressed.
// Elements may occur several times in a set, a sorted set or a hash; then the last one counts.
func Parse(payload []byte, limit int) (*Value, error) {
	return ParseUpTo(Redis812, payload, limit, nil)
}

// ParseUpTo is like Parse, but knows the versions of Redis up to newestRedis. Below Redis812, it refuses all later versions, and those
// after Valkey 9.0. Unless hold is nil, it is told of the memory for the fields of a stream's entry before that is taken, and may panic.
func ParseUpTo(newestRedis uint16, payload []byte, limit int, hold func(bytes int)) (*Value, error) {
	n := len(payload) - footerSize
	if n < 1 {
		return nil, ErrChecksum
	}
	version, sum := binary.LittleEndian.Uint16(payload[n:]), binary.LittleEndian.Uint64(payload[n+2:])
	hasTemplates := version >= Redis810 && version <= Redis812
	omitted := hasTemplates && sum == 0 // in append-only files
	if !omitted && sum != checksum(payload[:n+2]) {
		return nil, ErrChecksum
	}
	valkey := version >= firstValkey
	last, ok := lastKnownType(version, newestRedis)
	if !ok {
		return nil, ErrChecksum
	}
	v := &Value{encoding: payload[0], body: payload[1:n], limit: limit}
	if int(v.encoding) < len(kinds) {
		v.Kind = kinds[v.encoding]
	}
	if v.encoding == typeModule {
		v.Kind = ModuleKindOf(payload)
	}
	if v.Kind == 0 || v.encoding > last || v.encoding == typeHashValkey && !valkey || v.encoding >= typeHashTemplatePack && !hasTemplates {
		return nil, ErrFormat
	}
	r := v.reader()
	r.hold = hold
	switch v.Kind {
	case String:
		var t text
		r.text(&t)
		v.text, v.Len = t.bytes, len(t.bytes)
	case List, Set:
		r.elements(v.encoding, func([]byte) bool { v.Len++; return true })
	case SortedSet:
		r.members(v.encoding, func([]byte, float64) bool { v.Len++; return true })
	case Hash:
		r.fields(v.encoding, func(Field) bool { v.Len++; return true })
	case Stream:
		r.entries(func(StreamEntry) bool { v.Len++; return true })
		v.stream = r.streamInfo(v.encoding)
	case JSON, Bloom, Cuckoo, CountMin, TopK:
		for r.number(); r.moduleItem(nil); {
			v.Len++
		}
	}
	switch {
	case r.err != nil:
		return nil, r.err
	case len(r.b) > 0 || v.Len == 0 && v.Kind != String && v.Kind != Stream:
		return nil, ErrFormat
	}
	v.longest = r.longest
	return v, nil
}

func (v *Value) reader() *reader { return &reader{b: v.body, left: v.limit} }

// HasElementAbove reports whether an element, or a field with its value, may take more than n bytes.
func (v *Value) HasElementAbove(n int) bool {
	if v.encoding == typeModule { // its type divides the items
		return false
	}
	if v.Kind == Hash && 2*v.longest > n {
		for f := range v.Fields() {
			if len(f.Name)+len(f.Value) > n {
				return true
			}
		}
	}
	return v.longest > n
}

// Text returns the value of a string.
func (v *Value) Text() []byte { return v.text }

// Elements yields the elements of a list in order, or the members of a set. They are valid until the next step.
func (v *Value) Elements() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) { v.reader().elements(v.encoding, yield) }
}

// Members yields the members of a sorted set with their scores, in no particular order. They are valid until the next step.
func (v *Value) Members() iter.Seq2[[]byte, float64] {
	return func(yield func([]byte, float64) bool) { v.reader().members(v.encoding, yield) }
}

// Field is a field of a hash.
type Field struct {
	Name, Value []byte
	// ExpireAt is its expiry in milliseconds since 1970; 0 means never.
	ExpireAt int64
}

// Fields yields the fields of a hash. They are valid until the next step.
func (v *Value) Fields() iter.Seq[Field] {
	return func(yield func(Field) bool) { v.reader().fields(v.encoding, yield) }
}

// elements decodes a list or a set until yield returns false.
func (r *reader) elements(encoding byte, yield func([]byte) bool) {
	var node, t text
	// each yields the elements of a pack, and reports whether to go on.
	each := func(p pack) bool {
		for p.read(&t) {
			if !yield(t.bytes) {
				return false
			}
		}
		if p.bad {
			r.fail(ErrFormat)
		}
		return r.err == nil
	}
	switch encoding {
	case typeList, typeSet:
		for range r.count(1) {
			r.text(&t)
			if r.err != nil || !yield(t.bytes) {
				return
			}
		}
	case typeSetIntset:
		r.text(&node)
		each(newIntset(node.bytes))
	case typeSetListpack:
		r.text(&node)
		each(newListpack(node.bytes))
	case typeListZiplist:
		r.text(&node)
		each(newZiplist(node.bytes))
	case typeListZiplists:
		for range r.count(1) {
			r.text(&node)
			if !each(newZiplist(node.bytes)) {
				return
			}
		}
	case typeListNodes:
		for range r.count(2) {
			container := r.number()
			r.text(&node)
			switch {
			case r.err != nil:
				return
			case container == plainNode:
				if !yield(node.bytes) {
					return
				}
			case container != packedNode:
				r.fail(ErrFormat)
				return
			case !each(newListpack(node.bytes)):
				return
			}
		}
	}
}

// Containers of the nodes of a list.
const (
	plainNode  = 1 // one element
	packedNode = 2 // a listpack
)

// members decodes a sorted set until yield returns false.
func (r *reader) members(encoding byte, yield func([]byte, float64) bool) {
	var node, member, t text
	switch encoding {
	case typeSortedSet, typeSortedSetText:
		for range r.count(2) {
			r.text(&member)
			var score float64
			if encoding == typeSortedSet {
				score = math.Float64frombits(r.uint64())
			} else {
				score = r.scoreText()
			}
			if math.IsNaN(score) {
				r.fail(ErrFormat)
			}
			if r.err != nil || !yield(member.bytes, score) {
				return
			}
		}
	default:
		r.text(&node)
		p := newListpack(node.bytes)
		if encoding == typeSortedZiplist {
			p = newZiplist(node.bytes)
		}
		for p.read(&member) {
			if !p.read(&t) {
				r.fail(ErrFormat)
				return
			}
			score := float64(t.number)
			if !t.isNumber {
				score = r.parseScore(t.bytes)
			}
			if math.IsNaN(score) {
				r.fail(ErrFormat)
			}
			if r.err != nil {
				return
			}
			if !yield(member.bytes, score) {
				return
			}
		}
		if p.bad {
			r.fail(ErrFormat)
		}
	}
}

// scoreText decodes a score as text with a length of one byte. The largest lengths stand for infinity and NaN.
func (r *reader) scoreText() float64 {
	n := r.take(1)
	if n == nil {
		return 0
	}
	switch n[0] {
	case 255:
		return math.Inf(-1)
	case 254:
		return math.Inf(1)
	case 253:
		return math.NaN()
	}
	return r.parseScore(r.take(int(n[0])))
}

func (r *reader) parseScore(b []byte) float64 {
	score, err := strconv.ParseFloat(string(b), 64)
	if err != nil {
		r.fail(ErrFormat)
	}
	return score
}

// fields decodes a hash until yield returns false.
func (r *reader) fields(encoding byte, yield func(Field) bool) {
	var node, name, value, t text
	switch encoding {
	case typeHashTemplatePack, typeHashSharedPack, typeHashTemplate, typeHashShared:
		r.templateFields(encoding, yield)
	case typeHash, typeHashValkey, typeHashExpiring:
		var earliest int64
		if encoding == typeHashExpiring {
			earliest = int64(r.uint64())
		}
		for range r.count(2) {
			var at int64
			if encoding == typeHashExpiring {
				if after := int64(r.number()); after != 0 {
					at = earliest + after - 1
				}
			}
			r.text(&name)
			r.text(&value)
			if encoding == typeHashValkey {
				if at = int64(r.uint64()); at == -1 {
					at = 0
				}
			}
			if at < 0 {
				r.fail(ErrFormat)
			}
			if r.err != nil || !yield(Field{name.bytes, value.bytes, at}) {
				return
			}
		}
	default:
		if encoding == typeHashPackExpiry {
			r.uint64() // the earliest expiry, which the fields repeat
		}
		r.text(&node)
		p := newListpack(node.bytes)
		if encoding == typeHashZiplist {
			p = newZiplist(node.bytes)
		}
		for p.read(&name) {
			f := Field{Name: name.bytes}
			ok := p.read(&value)
			f.Value = value.bytes
			if encoding == typeHashPackExpiry && ok {
				ok = p.read(&t) && t.isNumber && t.number >= 0
				f.ExpireAt = t.number
			}
			if !ok {
				r.fail(ErrFormat)
				return
			}
			if !yield(f) {
				return
			}
		}
		if p.bad {
			r.fail(ErrFormat)
		}
	}
}

// StringLen returns the length of the string in a payload, or 0 if it holds another kind of value. It checks nothing else.
func StringLen(payload []byte) int {
	if len(payload) <= footerSize || payload[0] != typeString {
		return 0
	}
	r := reader{b: payload[1 : len(payload)-footerSize]}
	n, form := r.length()
	if form && n == compressedText {
		r.number()
		n = r.number()
	}
	return int(min(n, math.MaxInt32))
}
