package hyperloglog

import "encoding/binary"

// runAt decodes the run that begins b: n registers with a value, in size bytes. n is 0 if the run is cut off.
func runAt(b []byte) (value uint8, n, size int) {
	switch {
	case b[0]&0x80 != 0:
		return b[0]>>2&31 + 1, int(b[0]&3) + 1, 1
	case b[0]&0x40 == 0:
		return 0, int(b[0]) + 1, 1
	case len(b) > 1:
		return 0, int(b[0]&63)<<8 | int(b[1]) + 1, 2
	}
	return 0, 0, 1
}

// appendRun appends n registers with a value of at most highestSparse.
func appendRun(dst []byte, value uint8, n int) []byte {
	switch {
	case value > 0:
		for ; n > 0; n -= 4 {
			dst = append(dst, 0x80|(value-1)<<2|byte(min(n, 4)-1))
		}
	case n > 64:
		dst = append(dst, 0x40|byte((n-1)>>8), byte(n-1))
	case n > 0:
		dst = append(dst, byte(n-1))
	}
	return dst
}

// seek returns the position in a sparse value of the run that holds a register, and the run's first register. It also stops at the end,
// and at a run that is cut off.
func seek(b []byte, register int) (at, first int) {
	for at = header; at < len(b); {
		if n, ok := eightRuns(b[at:]); ok && first+n <= register {
			at, first = at+8, first+n
			continue
		}
		for end := min(at+8, len(b)); at < end; {
			_, n, size := runAt(b[at:])
			if n == 0 || first+n > register {
				return at, first
			}
			at, first = at+size, first+n
		}
	}
	return at, first
}

// eightRuns returns the number of registers in the first eight runs of b. ok is false unless each of them has one byte.
func eightRuns(b []byte) (n int, ok bool) {
	if len(b) < 8 {
		return 0, false
	}
	const ones, evenBytes = 0x0101010101010101, 0x00ff00ff00ff00ff
	x := binary.LittleEndian.Uint64(b)
	zeros := ^x >> 7 & ones // 1 in each byte that is a run of zeros
	lengths := x & (ones*3 | zeros*63)
	pairs := lengths&evenBytes + lengths>>8&evenBytes
	return int(pairs*0x0001000100010001>>48) + 8, x>>6&zeros == 0
}

// runWriter appends runs, and joins neighbours with the same value.
type runWriter struct {
	out   []byte
	value uint8
	n     int // registers with value that are not in out yet
}

func (w *runWriter) add(value uint8, n int) {
	if n > 0 && value != w.value {
		w.out, w.value, w.n = w.bytes(), value, 0
	}
	w.n += n
}

func (w *runWriter) bytes() []byte { return appendRun(w.out, w.value, w.n) }

// raiseSparse returns a copy of a valid sparse value in which a register has a higher value, or nil if it is that high already. The
// neighbouring runs are written anew, so that they are joined as Registers.Append joins them.
func raiseSparse(b []byte, register int, value uint8) []byte {
	start, first := seek(b, max(register-1, 0))
	at := start
	old, n, size := runAt(b[at:])
	var w runWriter
	if first+n == register {
		w.value, w.n = old, n
		at, first = at+size, register
		old, n, size = runAt(b[at:])
	}
	if old >= value {
		return nil
	}
	w.out = append(appendHeader(make([]byte, 0, len(b)+4), sparse), b[header:start]...)
	w.add(old, register-first)
	w.add(value, 1)
	w.add(old, first+n-register-1)
	for at += size; at < len(b); at += size {
		if old, n, size = runAt(b[at:]); old != w.value {
			break
		}
		w.add(old, n)
	}
	return append(w.bytes(), b[at:]...)
}
