package rdb

import (
	"iter"
	"slices"
)

// A string of a file has up to 512 MiB, and is mostly a bitmap then. It is read and written without having all of it in memory.

const (
	// longString is the length above which a string goes to Parts.Long. No node takes a longer one by SET.
	longString = 48 << 20
	// These are the bounds of LZF: the length of a literal, and the length and the distance of a reference.
	maxLiteral, minReference, maxReference, maxDistance = 32, 3, 264, 8 << 10
)

// wholeOrLong reads the value of a string.
func (r *reader) wholeOrLong(p Parts) {
	r.long, r.passed = p.Long, false
	text := r.name()
	r.long = nil
	if r.err == nil && !r.passed {
		p.Element(text)
	}
}

// pass gives a text to r.long if it is long enough, and reports whether it is. stored is its size in the file.
func (r *reader) pass(stored, length uint64, compressed bool) bool {
	if r.long == nil || length <= longString || max(stored, length) > maxStreamed {
		return false
	}
	r.passed = true
	if compressed {
		r.passCompressed(int(stored), int(length))
		return true
	}
	for at := 0; at < int(length); at += readAhead {
		b := r.take(min(int(length)-at, readAhead))
		if r.err != nil || !r.long(int(length), at, b) {
			break
		}
	}
	return true
}

// passCompressed is like decompress, but keeps only the output that a reference can reach.
func (r *reader) passCompressed(stored, length int) {
	take := func(n int) []byte {
		stored -= n
		return r.takeOrZeros(n)
	}
	out := make([]byte, 0, maxDistance+readAhead+maxReference)
	at, kept := 0, 0 // out[kept:] is the text from at on
	for stored > 0 && r.err == nil {
		var ok bool
		out, ok = appendToken(out, take)
		end := at + len(out) - kept
		if !ok || stored < 0 || end > length {
			r.fail(ErrFormat)
		}
		if r.err != nil || end-at < readAhead && stored > 0 {
			continue
		}
		if !r.long(length, at, out[kept:]) {
			return
		}
		at, kept = end, min(len(out), maxDistance)
		out = append(out[:0], out[len(out)-kept:]...)
	}
	if at != length {
		r.fail(ErrFormat)
	}
}

// appendToken appends the output of the next literal or reference. ok is false if that refers to bytes before out.
func appendToken(out []byte, take func(n int) []byte) (_ []byte, ok bool) {
	first := int(take(1)[0])
	if first < maxLiteral {
		return append(out, take(first+1)...), true
	}
	n := first>>5 + 2
	if n == 9 {
		n += int(take(1)[0])
	}
	from := len(out) - (first&0x1f<<8 | int(take(1)[0])) - 1
	if from < 0 {
		return out, false
	}
	for end := len(out) + n; len(out) < end; { // the repeated part may include its own beginning
		out = append(out, out[from:min(len(out), from+end-len(out))]...)
	}
	return out, true
}

// Bitmap writes a key with a string. runs yields bytes with their offsets in ascending order, and all others are zeros. These are compressed.
// It goes through the runs twice, because the compressed size comes first.
func (f *FileWriter) Bitmap(key Record, length int, runs iter.Seq2[int, []byte]) {
	size := 0
	compressRuns(length, runs, func(b []byte) bool { size += len(b); return true })
	head := append(f.appendKey(key, typeString), special<<6|compressedText)
	f.write(appendLength(appendLength(head, uint64(size)), uint64(length)))
	compressRuns(length, runs, func(b []byte) bool { f.Bytes(b); return f.err == nil })
}

// compressRuns passes the LZF of a string to write, until that returns false.
func compressRuns(length int, runs iter.Seq2[int, []byte], write func([]byte) bool) {
	var b []byte
	end := 0
	for offset, run := range runs {
		b, end = appendZeros(b[:0], offset-end), offset+len(run)
		for literal := range slices.Chunk(run, maxLiteral) {
			b = append(append(b, byte(len(literal)-1)), literal...)
		}
		if !write(b) {
			return
		}
	}
	write(appendZeros(b[:0], length-end))
}

// appendZeros appends the LZF of some zeros: a literal, and references to the byte before.
func appendZeros(b []byte, zeros int) []byte {
	for left := zeros; left > 0; {
		n := min(left, maxReference)
		switch {
		case left == zeros || n < minReference:
			b, n = append(b, 0, 0), 1
		case n < 9:
			b = append(b, byte(n-2)<<5, 0)
		default:
			b = append(b, 7<<5, byte(n-9), 0)
		}
		left -= n
	}
	return b
}
