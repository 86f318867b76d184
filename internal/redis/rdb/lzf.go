package rdb

// maxExpansion is an upper bound for the length of a text in relation to its compressed form (LZF): 3 bytes stand for at
// most 264.
const maxExpansion = 88

// decompress decompresses LZF into dst, and reports whether src is valid and exactly as long as dst asks for.
//
// src consists of literals and references. A literal is its length minus 1 (below 32), then its bytes. A reference
// repeats earlier output: its first 3 bits are the length minus 2, or 7 if another byte is to be added to it; the other
// 13 bits are the distance minus 1.
func decompress(dst, src []byte) bool {
	out := 0
	for len(src) > 0 {
		first := int(src[0])
		src = src[1:]
		if first < 32 {
			n := first + 1
			if n > len(src) || n > len(dst)-out {
				return false
			}
			out += copy(dst[out:], src[:n])
			src = src[n:]
			continue
		}
		n := first>>5 + 2
		if n == 9 {
			if len(src) == 0 {
				return false
			}
			n += int(src[0])
			src = src[1:]
		}
		if len(src) == 0 {
			return false
		}
		from := out - (first&0x1f<<8 | int(src[0])) - 1
		src = src[1:]
		if from < 0 || n > len(dst)-out {
			return false
		}
		for end := out + n; out < end; { // the repeated part may include its own beginning
			out += copy(dst[out:end], dst[from:out])
		}
	}
	return out == len(dst)
}
