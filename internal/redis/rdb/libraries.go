package rdb

import "encoding/binary"

// typeLibrary precedes each library in the payload of FUNCTION DUMP.
const typeLibrary = 245

// AppendLibraries appends the payload of FUNCTION DUMP, with the texts of some libraries.
func AppendLibraries(dst []byte, texts [][]byte) []byte {
	start := len(dst)
	for _, t := range texts {
		dst = appendText(append(dst, typeLibrary), t)
	}
	return seal(dst, start, writtenVersion)
}

// shortestLibrary is the length of the first line, without which a text is no library.
const shortestLibrary = len("#!lua name=a\n")

// ParseLibraries returns the texts of the libraries in a payload. limit is the maximum size in bytes of all of them. The list ends with
// the first text that is too short for a library, because a payload has room for millions of those.
func ParseLibraries(payload []byte, limit int) (texts [][]byte, err error) {
	n := len(payload) - footerSize
	if n < 0 || checksum(payload[:n+2]) != binary.LittleEndian.Uint64(payload[n+2:]) {
		return nil, ErrChecksum
	}
	r := reader{b: payload[:n], left: limit}
	ended := false
	for len(r.b) > 0 && r.err == nil {
		if r.take(1)[0] != typeLibrary {
			return nil, ErrFormat
		}
		var t text
		r.text(&t)
		if !ended {
			texts, ended = append(texts, t.bytes), len(t.bytes) < shortestLibrary
		}
	}
	return texts, r.err
}
