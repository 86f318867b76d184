package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// An RDB file consists of
//
//	"REDIS" and 4 digits, or "VALKEY" and 3 digits: the version
//	records, each beginning with one of the bytes below, or with the type of a value: key as text, value as in a payload
//	recordEnd, and from version 5 on the CRC-64/Jones of everything before (8 bytes, little endian; 0 if it is switched off)
const (
	recordRAMIdle    = 107 // of Redis Enterprise: a number
	recordSlotOfKeys = 121 // of Redis Enterprise: a number
	recordProtected  = 241 // of Redis: the next key is never evicted
	recordTemplate   = 242 // template.go
	recordKeyData    = 243 // of modules, for the next key: a count; for each a class (4 bytes) and data
	recordSlotImport = 243 // in Valkey: a name, a count, and for each range its first and last slot
	recordSlot       = 244 // three numbers
	recordModule     = 247 // data of a module that belongs to no key
	recordIdle       = 248 // a number
	recordFrequency  = 249 // a byte
	recordAux        = 250 // two texts
	recordSizes      = 251 // two numbers
	recordExpiryMs   = 252 // of the next key, 8 bytes
	recordExpiry     = 253 // the same in seconds, 4 bytes
	recordDatabase   = 254 // of the next keys, a number
	recordEnd        = 255

	typeHashZipmap = 9 // occurs only in files

	headerSize      = 9
	checksumVersion = 5
	// templateOverhead is about the memory of a template besides its names.
	templateOverhead = 64
)

// ErrFileChecksum is returned at the end of a file that is damaged.
var ErrFileChecksum = errors.New("the checksum of the RDB file is wrong")

// IsFile reports whether some bytes are the beginning of an RDB file.
func IsFile(b []byte) bool { return fileVersion(b) > 0 }

func fileVersion(b []byte) int {
	if len(b) < headerSize {
		return 0
	}
	digits, ok := bytes.CutPrefix(b[:headerSize], []byte("REDIS"))
	if !ok {
		digits, ok = bytes.CutPrefix(digits, []byte("VALKEY"))
	}
	version, err := strconv.Atoi(string(digits))
	if !ok || err != nil {
		return 0
	}
	return version
}

// File reads an RDB file. It holds one element of a value in memory at a time, and the consumer groups of a stream.
type File struct {
	r        reader
	version  int
	database int
	encoding byte   // of the value that comes next
	kind     Kind   // of the same
	module   uint64 // the number at its beginning, if it is that of a module
	preamble bool   // the file says that it begins an append-only file
	names    int    // bytes of all templates

	server, release string // see Server
}

// Record is a key, a library of functions, data of a module, or an import of slots.
type Record struct {
	// Kind is that of a key's value. The caller must read the value with File.Value. It is 0 for other records.
	Kind     Kind
	Database int
	Key      []byte // nil if the record has no key
	ExpireAt int64  // in milliseconds since 1970; 0 means never
	// Module is the name of the type of a module's data. File skips the data, unless it has a Kind.
	Module string
	// Indexes has the names of the search indexes that were found in a module's data without a key.
	Indexes []string
	// Lacking is the name of a key's type if Quord lacks it, such as "array". File skips the value.
	Lacking string
	// Protected is set for a key that BLESS of Redis 8.12 protects from eviction.
	Protected bool
	// ModuleData is set if modules have attached data to the key, which File skips.
	ModuleData bool
	// Library is the code of a library.
	Library []byte
	// Import is nil in all other records.
	Import *SlotImport
}

// SlotImport is a move of slots to the node of Valkey that has written the file. The file may have some of their keys.
type SlotImport struct {
	Name string
	// Ranges has the first and the last slot of each range.
	Ranges [][2]uint64
}

// clusterSlots is the number of slots in Redis Cluster.
const clusterSlots = 16384

// Add adds a range. It returns false if that is impossible.
func (s *SlotImport) Add(first, last uint64) bool {
	if first > last || last >= clusterSlots || len(s.Ranges) == clusterSlots {
		return false
	}
	s.Ranges = append(s.Ranges, [2]uint64{first, last})
	return true
}

func (r *reader) slotImport() *SlotImport {
	s := &SlotImport{Name: string(r.name())}
	for n := r.count(2); n > 0 && r.err == nil; n-- {
		added := s.Add(r.number(), r.number())
		if !added && r.err == nil {
			r.fail(ErrFormat)
		}
	}
	return s
}

// OpenFile reads the beginning of a file.
func OpenFile(src io.Reader) (*File, error) {
	f := &File{r: reader{source: &source{r: src}, templates: map[uint64]template{}}}
	if f.version = fileVersion(f.r.take(headerSize)); f.version <= 0 {
		return nil, errors.New("not an RDB file")
	}
	return f, nil
}

// Next returns the next record. After the last one, it verifies the checksum and returns io.EOF.
func (f *File) Next() (Record, error) {
	r := &f.r
	var next Record
	for r.err == nil {
		r.left = maxStreamed
		b := r.take(1)
		if b == nil {
			break
		}
		if b[0] == recordSlotImport && f.version >= firstValkey {
			return Record{Import: r.slotImport()}, f.failure()
		}
		if b[0] == recordProtected && f.version < firstValkey {
			next.Protected = true
			continue
		}
		switch b[0] {
		case recordEnd:
			return Record{}, f.end()
		case recordDatabase:
			f.database = int(min(r.number(), 1<<30))
		case recordExpiryMs:
			next.ExpireAt = max(int64(r.uint64()), 1)
		case recordExpiry:
			next.ExpireAt = max(1000*int64(uint32(le(r.takeOrZeros(4)))), 1)
		case recordSlot:
			_, _, _ = r.number(), r.number(), r.number() // a slot and its sizes, which only help Redis to allocate
		case recordSizes:
			_, _ = r.number(), r.number() // the same sizes for a database
		case recordAux:
			name, value := string(r.name()), string(r.name())
			f.preamble = f.preamble || (name == "aof-preamble" || name == "aof-base") && value == "1"
			if name == "valkey-ver" || name == "redis-ver" && f.server == "" {
				f.server, f.release = strings.TrimSuffix(name, "-ver"), value
			}
		case recordIdle, recordRAMIdle, recordSlotOfKeys:
			r.number()
		case recordFrequency:
			r.take(1)
		case recordTemplate:
			id, names := r.number(), r.plainTemplate()
			if r.templates[id], f.names = names, f.names+len(names)+templateOverhead; f.names > maxStreamed {
				r.fail(ErrTooLarge)
			}
		case recordKeyData:
			for n := r.count(1); n > 0 && r.err == nil; n-- {
				r.take(4)
				r.skipModuleData()
			}
			next.ModuleData = true
		case typeLibrary:
			return Record{Library: r.name()}, f.failure()
		case recordModule:
			next = Record{Module: moduleName(r.number())}
			next.Indexes = r.indexNames(next.Module)
			return next, f.failure()
		default:
			return f.key(b[0], next)
		}
	}
	return Record{}, f.failure()
}

// key reads the key of a record that begins with the type of a value.
func (f *File) key(encoding byte, next Record) (Record, error) {
	lacking := lackingOfRedis[encoding]
	if f.version >= firstValkey {
		lacking = lackingOfValkey[encoding]
	}
	next.Lacking = lacking.name
	switch f.encoding = encoding; {
	case encoding == typeHashZipmap:
		next.Kind = Hash
	case encoding == typeHashValkey && f.version < firstValkey, encoding > typeHashValkey && f.version >= firstValkey:
		// Redis and Valkey give these numbers different meanings.
	case encoding == typeSetPackExpiry || encoding == typeSetExpiring:
		next.Kind = Set
	case int(encoding) < len(kinds):
		next.Kind = kinds[encoding]
	}
	if next.Kind == 0 && encoding != typeModule && next.Lacking == "" {
		return Record{}, fmt.Errorf("unknown type %d at byte %d of an RDB file of version %d", encoding, f.offset()-1, f.version)
	}
	f.kind = next.Kind
	next.Database, next.Key = f.database, append([]byte{}, f.r.name()...)
	if encoding == typeModule {
		f.module = f.r.number()
		next.Module = moduleName(f.module)
		if next.Kind = ModuleKind(next.Module); next.Kind == 0 {
			f.r.skipModuleData()
		}
	}
	if lacking.skip != nil {
		lacking.skip(&f.r)
	}
	return next, f.failure()
}

// Parts has the functions that take the parts of a value. The bytes are valid only during a call. After one has returned
// false, the File is unusable.
type Parts struct {
	Element func([]byte) bool // a string, an element of a list or a set, or the payload of a module's value
	Member  func([]byte, float64) bool
	Field   func(Field) bool
	Entry   func(StreamEntry) bool
	Stream  func(*StreamInfo) bool // after the entries
	// Expiring takes the members of a set that have an expiry, in milliseconds since 1970.
	Expiring func(member []byte, at int64) bool
	// Long takes the next bytes of a string of more than 48 MiB. If it is nil, Element gets the whole string.
	Long func(length, offset int, b []byte) bool
}

// Value reads the value of the latest record.
func (f *File) Value(p Parts) error {
	r, goOn := &f.r, true
	took := func(ok bool) bool {
		r.left, goOn = maxStreamed, ok
		return ok
	}
	switch kind := f.kind; {
	case f.encoding == typeHashZipmap:
		r.zipmap(p.Field)
	case f.encoding == typeSetPackExpiry || f.encoding == typeSetExpiring:
		r.expiringMembers(f.encoding, func(member []byte, at int64) bool {
			if at == 0 {
				return took(p.Element(member))
			}
			return took(p.Expiring(member, at))
		})
	case f.encoding == typeModule:
		if payload := r.modulePayload(f.module); r.err == nil && payload == nil {
			return ErrLargeModule
		} else if r.err == nil {
			p.Element(payload)
		}
	case kind == String:
		r.wholeOrLong(p)
	case kind == List || kind == Set:
		r.elements(f.encoding, func(e []byte) bool { return took(p.Element(e)) })
	case kind == SortedSet:
		r.members(f.encoding, func(m []byte, score float64) bool { return took(p.Member(m, score)) })
	case kind == Hash:
		r.fields(f.encoding, func(field Field) bool { return took(p.Field(field)) })
	case kind == Stream:
		r.entries(func(e StreamEntry) bool { return took(p.Entry(e)) })
		if !goOn {
			break
		}
		if info := r.streamInfo(f.encoding); r.err == nil {
			p.Stream(info)
		}
	}
	return f.failure()
}

// IsPreamble reports whether the file says that it is the beginning of an append-only file.
func (f *File) IsPreamble() bool { return f.preamble }

// Server returns "redis" or "valkey", and the version of the server that has written the file. Both are empty until the file says so.
func (f *File) Server() (name, version string) { return f.server, f.release }

// Rest returns the bytes after the end of the file. An append-only file has its commands there.
func (f *File) Rest() io.Reader { return io.MultiReader(bytes.NewReader(f.r.b), f.r.source.r) }

func (f *File) end() error {
	if f.version < checksumVersion {
		return io.EOF
	}
	sum := f.r.source.checksum(f.r.b)
	stored := f.r.uint64()
	switch {
	case f.r.err != nil:
		return f.failure()
	case stored != 0 && stored != sum:
		return ErrFileChecksum
	}
	return io.EOF
}

func (f *File) offset() int64 { return f.r.source.read - int64(len(f.r.b)) }

// failure explains the error of the reader, if it has one.
func (f *File) failure() error {
	switch err := f.r.err; {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the RDB file is cut off after %d bytes", f.offset())
	case errors.Is(err, ErrFormat):
		return fmt.Errorf("the RDB file is damaged before byte %d", f.offset())
	case errors.Is(err, ErrTooLarge):
		return fmt.Errorf("the RDB file is damaged before byte %d, or has an element of more than %d MiB", f.offset(), maxStreamed>>20)
	default:
		return err
	}
}

func (r *reader) takeOrZeros(n int) []byte {
	if b := r.take(n); b != nil {
		return b
	}
	return make([]byte, n)
}

// zipmap decodes a hash of Redis before 2.6. It is a text: a count (1 byte); for each field its length, the name, the
// length of the value, a number of unused bytes (1 byte), the value and those bytes; 255.
func (r *reader) zipmap(yield func(Field) bool) {
	z := reader{b: r.name()}
	length := func() int {
		n := z.takeOrZeros(1)[0]
		if n == 254 {
			return int(binary.LittleEndian.Uint32(z.takeOrZeros(4)))
		}
		return int(n)
	}
	z.take(1)
	for z.err == nil && !bytes.Equal(z.b, []byte{255}) {
		name := z.take(length())
		size, unused := length(), z.takeOrZeros(1)[0]
		value := z.take(size)
		if z.take(int(unused)); z.err == nil && !yield(Field{Name: name, Value: value}) {
			return
		}
	}
	if z.err != nil {
		r.fail(z.err)
	}
}
