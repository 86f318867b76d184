// Package slot maps keys to hash slots exactly as Redis Cluster does, and slots to tablets.
//
// The slot of a key is CRC16/XMODEM modulo 16384, computed over the key's {tag} if it has one, and otherwise over the
// whole key (Redis Cluster specification, "Keys hash tags"). A tablet consists of all slots with a common prefix, in
// binary, and its number is its first slot. A Map tells the tablet of a slot; nothing else may compute it.
//
// The keys of some keyspaces are kept together in one slot. A Layout tells which these are, and with
// them the slot of every key.
//
// The package is pure. A Map may be shared.
package slot

import "bytes"

// Count is the number of slots.
const Count = 16384

// Of returns the slot of key.
func Of(key []byte) uint16 { return crc16(tag(key)) % Count }

// tag returns the hash tag of key: the bytes between the first '{' and the next '}'. It returns the whole key if there
// is no such pair or the tag would be empty.
func tag(key []byte) []byte {
	open := bytes.IndexByte(key, '{')
	if open < 0 {
		return key
	}
	n := bytes.IndexByte(key[open+1:], '}')
	if n <= 0 {
		return key
	}
	return key[open+1 : open+1+n]
}

// ValidTablets reports whether a cluster can begin with n tablets: n must be a power of two from 1 to Count.
func ValidTablets(n int) bool { return n >= 1 && n <= Count && n&(n-1) == 0 }

func crc16(b []byte) uint16 {
	var crc uint16
	for _, c := range b {
		crc = crc<<8 ^ crcTable[byte(crc>>8)^c]
	}
	return crc
}

// crcTable is CRC16/XMODEM: polynomial 0x1021, initial value 0, not reflected.
var crcTable = func() (t [256]uint16) {
	for i := range t {
		crc := uint16(i) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
		t[i] = crc
	}
	return t
}()
