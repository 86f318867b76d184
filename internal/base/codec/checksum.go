package codec

import (
	"encoding/binary"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC32C of b.
func Checksum(b []byte) uint32 { return crc32.Update(0, castagnoli, b) }

// UpdateChecksum returns the CRC32C of a byte string with the checksum sum, followed by b.
func UpdateChecksum(sum uint32, b []byte) uint32 { return crc32.Update(sum, castagnoli, b) }

// KeyedChecksum returns the CRC32C of key and value. With the key, a value that is stored under a wrong key is
// detected.
func KeyedChecksum(key, value []byte) uint32 { return UpdateChecksum(Checksum(key), value) }

// CutChecksum splits value from the checksum that follows it (4 bytes, big endian), and reports whether the checksum is
// the KeyedChecksum of key and value.
func CutChecksum(key, b []byte) (value []byte, ok bool) {
	n := len(b) - 4
	if n < 0 || binary.BigEndian.Uint32(b[n:]) != KeyedChecksum(key, b[:n]) {
		return nil, false
	}
	return b[:n], true
}
