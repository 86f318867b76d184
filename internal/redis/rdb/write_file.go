package rdb

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"io"
	"math"
)

// Dialect is a version of the file format. Redis and Valkey write expiries of fields in different ways, and neither loads the other's.
type Dialect uint8

// The dialects.
const (
	// Common is version 10, which Redis 7 and Valkey load. It has no expiries of fields.
	Common Dialect = iota
	// OfRedis is version 12, for Redis 7.4 and later.
	OfRedis
	// OfValkey is version 80, for Valkey 9 and later.
	OfValkey
)

// FileWriter writes an RDB file. The caller gives it each key once, and each element of a key once.
type FileWriter struct {
	dialect  Dialect
	w        io.Writer
	buffer   []byte
	sum      uint64 // the checksum of the bytes before buffer
	database int
	err      error
}

// NewFileWriter begins a file.
func NewFileWriter(w io.Writer, d Dialect) *FileWriter {
	header := fmt.Appendf(nil, "REDIS%04d", writtenVersion)
	switch d {
	case OfRedis:
		header = fmt.Appendf(nil, "REDIS%04d", expiryVersion)
	case OfValkey:
		header = fmt.Appendf(nil, "VALKEY%03d", firstValkey)
	}
	return &FileWriter{dialect: d, w: w, buffer: header, database: -1}
}

// Aux writes an auxiliary field.
func (f *FileWriter) Aux(name, value string) {
	f.write(appendText(appendText(append(f.buffer, recordAux), []byte(name)), []byte(value)))
}

// Aux returns the value of one of the auxiliary fields with which a file begins, or "" if these bytes of the file lack it.
func Aux(b []byte, wanted string) string {
	if !IsFile(b) {
		return ""
	}
	for r := (reader{b: b[headerSize:], left: 2 * len(b)}); len(r.b) > 0 && r.b[0] == recordAux; {
		r.b = r.b[1:]
		name, value := string(r.name()), string(r.name())
		if r.err != nil {
			break
		}
		if name == wanted {
			return value
		}
	}
	return ""
}

// Library writes a library of functions.
func (f *FileWriter) Library(code []byte) { f.write(appendText(append(f.buffer, typeLibrary), code)) }

// Payload writes a key with the value in a payload of this package.
func (f *FileWriter) Payload(key Record, payload []byte) {
	f.write(append(f.appendKey(key, payload[0]), payload[1:len(payload)-footerSize]...))
}

// String writes a key with a string.
func (f *FileWriter) String(key Record, value []byte) {
	f.write(appendText(f.appendKey(key, typeString), value))
}

// Begin writes the key of a list, set, hash or sorted set. The caller then writes length elements: a Text for each, two
// for a field, and a Text and a Score for a member of a sorted set.
func (f *FileWriter) Begin(key Record, length int64) {
	encoding := [...]byte{List: typeList, Set: typeSet, Hash: typeHash, SortedSet: typeSortedSet}[key.Kind]
	f.write(appendLength(f.appendKey(key, encoding), uint64(length)))
}

// BeginExpiring writes the key of a hash whose fields may expire. The dialect must not be Common. The caller then writes length times
// a Field.
func (f *FileWriter) BeginExpiring(key Record, length int64) {
	if f.dialect == OfValkey {
		f.write(appendLength(f.appendKey(key, typeHashValkey), uint64(length)))
		return
	}
	b := binary.LittleEndian.AppendUint64(f.appendKey(key, typeHashExpiring), 0) // expiries count from 0
	f.write(appendLength(b, uint64(length)))
}

// Field writes a field of a hash after BeginExpiring.
func (f *FileWriter) Field(field Field) {
	if f.dialect == OfValkey {
		b := appendText(appendText(f.buffer, field.Name), field.Value)
		f.write(binary.LittleEndian.AppendUint64(b, uint64(cmp.Or(field.ExpireAt, -1))))
		return
	}
	f.write(appendExpiringField(f.buffer, field))
}

// Text writes a part of an element.
func (f *FileWriter) Text(text []byte) { f.write(appendText(f.buffer, text)) }

// Score writes the score of a member.
func (f *FileWriter) Score(score float64) {
	f.write(binary.LittleEndian.AppendUint64(f.buffer, math.Float64bits(score)))
}

// Err returns the first error of writing.
func (f *FileWriter) Err() error { return f.err }

// Close ends the file, and returns the first error of writing.
func (f *FileWriter) Close() error {
	f.buffer = append(f.buffer, recordEnd)
	f.flush()
	f.buffer = binary.LittleEndian.AppendUint64(f.buffer, f.sum)
	f.flush()
	return f.err
}

func (f *FileWriter) appendKey(key Record, encoding byte) []byte {
	b := f.buffer
	if key.Database != f.database {
		f.database = key.Database
		b = appendLength(append(b, recordDatabase), uint64(key.Database))
	}
	if key.ExpireAt > 0 {
		b = binary.LittleEndian.AppendUint64(append(b, recordExpiryMs), uint64(key.ExpireAt))
	}
	return appendText(append(b, encoding), key.Key)
}

// write takes the buffer with more bytes.
func (f *FileWriter) write(buffer []byte) {
	if f.buffer = buffer; len(buffer) >= readAhead {
		f.flush()
	}
}

func (f *FileWriter) flush() {
	f.sum = ^crc64.Update(^f.sum, jones, f.buffer)
	if f.err == nil {
		_, f.err = f.w.Write(f.buffer)
	}
	f.buffer = f.buffer[:0]
}
