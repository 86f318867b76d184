package rdb

import "encoding/binary"

// Seal appends the checksum.
func Seal(b []byte) []byte { return binary.LittleEndian.AppendUint64(b, checksum(b)) }
