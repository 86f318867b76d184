package journal

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

const (
	magic        = "QRDJRNL1"
	headerLen    = 32
	recordHead   = 24
	alignment    = 8
	maxPayload   = 1<<31 - 1
	crcOfRecord  = 4 // offset of the CRC in a record; it covers everything from numberAt on
	numberAt     = 8
	crcOfHeader  = headerLen - 4
	firstAt      = 16
	fileNumberAt = 8
)

func encodeHeader(file, first uint64) []byte {
	b := make([]byte, headerLen)
	copy(b, magic)
	binary.LittleEndian.PutUint64(b[fileNumberAt:], file)
	binary.LittleEndian.PutUint64(b[firstAt:], first)
	binary.LittleEndian.PutUint32(b[crcOfHeader:], codec.Checksum(b[:crcOfHeader]))
	return b
}

// validHeader reports whether b starts with a valid header for this file number.
func validHeader(b []byte, file uint64) bool {
	return len(b) >= headerLen && string(b[:len(magic)]) == magic &&
		binary.LittleEndian.Uint64(b[fileNumberAt:]) == file &&
		binary.LittleEndian.Uint32(b[crcOfHeader:]) == codec.Checksum(b[:crcOfHeader])
}

// seed returns the initial value of the CRCs in a file. A client can choose the bytes of a payload, and a reused file
// still has earlier payloads behind its end. Without the secret, they could pass for records.
func seed(file uint64, secret uint32) uint32 {
	return codec.Checksum(binary.LittleEndian.AppendUint64(nil, file)) ^ secret
}

// finish fills in the head of the record that starts at start, and pads it. seal adds the CRC later, when the file of
// the record is known.
func finish(b []byte, start int, number uint64) []byte {
	payload := len(b) - start - recordHead
	binary.LittleEndian.PutUint32(b[start:], uint32(payload))
	binary.LittleEndian.PutUint64(b[start+numberAt:], number)
	for len(b)%alignment != 0 {
		b = append(b, 0)
	}
	return b
}

// seal completes the records in b for a file with this seed.
func seal(b []byte, seed uint32, durable uint64) {
	for len(b) > 0 {
		payload := int(binary.LittleEndian.Uint32(b))
		binary.LittleEndian.PutUint64(b[numberAt+8:], durable)
		sum := codec.UpdateChecksum(seed, b[numberAt:recordHead+payload])
		binary.LittleEndian.PutUint32(b[crcOfRecord:], sum)
		b = b[padded(payload):]
	}
}

// padded returns the size of a record with a payload of this size.
func padded(payload int) int {
	return (recordHead + payload + alignment - 1) / alignment * alignment
}

type record struct {
	number, durable uint64
	payload         []byte
	size            int // including head and padding
}

// decode decodes the record at the start of b. seed is that of its file.
func decode(b []byte, seed uint32) (r record, ok bool) {
	if len(b) < recordHead {
		return r, false
	}
	payload := int(binary.LittleEndian.Uint32(b))
	if payload > maxPayload || payload > len(b)-recordHead {
		return r, false
	}
	if binary.LittleEndian.Uint32(b[crcOfRecord:]) != codec.UpdateChecksum(seed, b[numberAt:recordHead+payload]) {
		return r, false
	}
	r = record{
		number: binary.LittleEndian.Uint64(b[numberAt:]), durable: binary.LittleEndian.Uint64(b[numberAt+8:]),
		payload: b[recordHead : recordHead+payload], size: min(padded(payload), len(b)),
	}
	return r, r.number > 0
}
