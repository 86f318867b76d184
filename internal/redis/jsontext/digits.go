package jsontext

import (
	"encoding/binary"
	"math/bits"
)

// These functions take eight digits at a time, because an array of floats consists of little else.

// eachByte repeats a byte in a word when it is multiplied by it.
const eachByte = 0x0101010101010101

func isDigit(c byte) bool { return c-'0' < 10 }

// countDigits returns the number of digits at the beginning of b.
func countDigits(b []byte) (n int) {
	for ; len(b)-n >= 8; n += 8 {
		// A byte that is no digit gets its highest bit from the sum or from the difference. Digits carry nothing to the next byte.
		word := binary.LittleEndian.Uint64(b[n:])
		if others := ((word + eachByte*(0x7f-'9')) | (word - eachByte*'0')) & (eachByte * 0x80); others != 0 {
			return n + bits.TrailingZeros64(others)/8
		}
	}
	for n < len(b) && isDigit(b[n]) {
		n++
	}
	return n
}

// appendDigits returns the number that has the digits of n, and then those of text. It must fit into 64 bits.
func appendDigits(n uint64, text []byte) uint64 {
	for ; len(text) >= 8; text = text[8:] {
		ones := binary.LittleEndian.Uint64(text) - eachByte*'0'
		pairs := (10*ones + ones>>8) & 0x00ff00ff00ff00ff
		fours := (100*pairs + pairs>>16) & 0x0000ffff0000ffff
		n = 1e8*n + (1e4*fours+fours>>32)&0xffffffff
	}
	for _, c := range text {
		n = 10*n + uint64(c-'0')
	}
	return n
}
