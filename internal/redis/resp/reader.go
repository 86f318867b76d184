package resp

import (
	"bytes"
	"errors"
	"io"
	"math"
)

const (
	// minBuffer is the buffer size of an idle connection, and maxIdle the maximum that a busy one keeps between bursts.
	minBuffer = 4 << 10
	maxIdle   = 64 << 10
	// maxPipeline is the maximum number of bytes read at once from a long pipeline.
	maxPipeline = 1 << 20
	// keepArgs is the maximum number of arguments for which an idle connection keeps memory. argSize is the memory per
	// argument, while its command arrives and when it is returned.
	keepArgs = 4096
	argSize  = 40
	// shrinkAfter is the number of consecutive Fills with a mostly unused buffer after which the buffer is halved.
	shrinkAfter = 64
)

// ErrMemory is returned by Fill when the Reader's Reserve function refused the memory for a command.
var ErrMemory = errors.New("resp: no memory left for requests")

// ErrLater is returned by Fill when the Reader's Later function has put off the read.
var ErrLater = errors.New("resp: the read is put off")

// Command is one command from a client.
type Command struct {
	// Args holds the name and the arguments. They alias the Reader's buffer and are valid until the next Fill.
	Args [][]byte
	// Oversize is 0, or the length of the longest skipped argument, at least 1, if the command was over the limits. Such a command
	// was skipped and has no Args. Limits.Exceeded names the limit.
	Oversize int
	// count and total are the number and the total length of the arguments of a skipped command.
	count, total int
	restore      bool // it was skipped for the payload of RESTORE
	// Size is the total length of Args in bytes.
	Size int
}

// Reader parses commands from a stream. Next parses buffered data and never blocks; Fill reads from the source once. A
// session can therefore process all commands of one read together, and they stay valid until the next Fill.
type Reader struct {
	// Reserve, if set, is called before the Reader allocates n bytes beyond the buffer of an idle connection, and with
	// a negative n when it releases them. If Reserve refuses the memory that a command needs, Fill returns ErrMemory
	// and the stream ends.
	Reserve func(n int) bool
	// Spare, if set, is called instead of Reserve for memory that the Reader can do without. It must not wait.
	Spare func(n int) bool
	// Waiting, if set, returns the number of bytes that the source has ready. The Reader calls it after a read that
	// filled a buffer of maxIdle bytes, and grows the buffer only for bytes that are ready.
	Waiting func() int
	// Later, if set, is called before each read of Fill, which returns ErrLater if it returns true. Between two commands, the Reader
	// then has no buffer until the next Fill, unless it keeps one for pipelines. enough is the number of bytes with which the read would
	// leave the Reader Narrow, or 0.
	Later func(enough int) bool
	// Pool, if set before the first Fill, is shared with other Readers.
	Pool *Pool

	src      io.Reader
	lim      Limits
	buf      []byte
	r, w     int // buf[r:w] has been read but not parsed yet
	reserved int // bytes granted by Reserve
	idle     int // consecutive Fills that used little of the buffer
	err      error

	abandoned bool    // the next Fill allocates a new buffer
	putOff    bool    // the latest Fill has made room, and returned ErrLater
	shell     *memory // empty; it has brought the buffer

	argv [][]byte // arguments of all commands since the last Fill

	// State of a partially received command. Its bytes start at buf[r].
	left    int  // number of missing arguments; 0: no command has begun
	off     int  // parse position, relative to r
	bulk    int  // length of the current argument; -1: its header has not been read
	skip    int  // bytes to skip before parsing continues (the rest of an oversize argument and its CRLF)
	over    int  // length of the longest skipped argument
	count   int  // number of all arguments
	total   int  // total length of the arguments so far
	kept    int  // total length of the kept arguments
	restore bool // see Command
	spans   []span
	need    int // number of bytes, relative to r, that the next step needs; 0: unknown
}

// span is the range of an argument, relative to r.
type span struct{ start, end int }

// NewReader returns a Reader of src.
func NewReader(src io.Reader, lim Limits) *Reader {
	return &Reader{src: src, lim: lim.withDefaults(), bulk: -1}
}

// SetLimits replaces the limits, beginning with the next header.
func (r *Reader) SetLimits(lim Limits) { r.lim = lim.withDefaults() }

// Buffered returns the number of bytes that have been read but not returned by Next.
func (r *Reader) Buffered() int { return r.w - r.r }

// Unread returns these bytes. They are valid until the next Fill.
func (r *Reader) Unread() []byte { return r.buf[r.r:r.w] }

// Partial reports whether an incomplete command has been received.
func (r *Reader) Partial() bool { return r.w > r.r || r.inCommand() || r.skip > 0 }

// BufferSize returns the size of the buffer in bytes.
func (r *Reader) BufferSize() int { return len(r.buf) }

// Abandon makes the next Fill allocate new memory, because another goroutine may still read the commands returned so
// far.
func (r *Reader) Abandon() { r.abandoned = true }

// Release returns all reserved memory. The Reader must not be used afterwards.
func (r *Reader) Release() {
	r.give(r.reserved)
	r.Pool.resized(len(r.buf), 0)
	r.buf, r.argv, r.spans = nil, nil, nil
	r.r, r.w = 0, 0
	r.err = io.ErrClosedPipe
}

// Next returns the next complete command in the buffer; ok is false if there is none. An error is a ProtocolError and
// final: later calls of Next and Fill return it too.
func (r *Reader) Next() (cmd Command, ok bool, err error) {
	if r.err != nil {
		return Command{}, false, r.err
	}
	for r.r < r.w || r.skip > 0 {
		if !r.dropSkipped() {
			return Command{}, false, nil
		}
		var done bool
		if !r.inCommand() && r.buf[r.r] != '*' {
			cmd, done, err = r.inline()
		} else {
			cmd, done, err = r.array()
		}
		if err != nil {
			r.err = err
			return Command{}, false, err
		}
		if !done {
			return Command{}, false, nil
		}
		if cmd.Args != nil || cmd.Oversize > 0 {
			return cmd, true, nil
		}
		// Empty lines and empty arrays are ignored.
	}
	return Command{}, false, nil
}

// dropSkipped discards buffered bytes of an oversize argument and reports whether none are left to skip.
func (r *Reader) dropSkipped() bool {
	n := min(r.skip, r.w-r.r)
	r.r += n
	r.skip -= n
	return r.skip == 0
}

// inCommand reports whether an array has begun and is incomplete.
func (r *Reader) inCommand() bool { return r.left > 0 || r.over > 0 }

// array continues to parse an array of bulk strings. For an empty array done is true and Args is nil.
func (r *Reader) array() (cmd Command, done bool, err error) {
	b := r.buf[r.r:r.w]
	if !r.inCommand() {
		n, used, err := header(b, r.lim.MaxInline, errMultibulkLine, errMultibulk)
		if err != nil || used == 0 {
			return Command{}, false, err
		}
		if n <= 0 {
			r.r += used
			return Command{}, true, nil
		}
		switch {
		case n > int64(r.lim.MaxArgs) && r.lim.Unauthenticated:
			return Command{}, false, errMultibulkNoAuth
		case n > math.MaxInt32:
			return Command{}, false, errMultibulk
		}
		r.left, r.off = int(n), used
		r.bulk, r.over, r.kept, r.need = -1, 0, 0, 0
		r.spans, r.count, r.total, r.restore = r.spans[:0], int(n), 0, false
		if r.count > r.lim.MaxArgs {
			r.over = 1
		}
	}
	for r.left > 0 {
		if r.bulk < 0 {
			if r.off >= len(b) {
				return Command{}, false, nil
			}
			if b[r.off] != '$' {
				return Command{}, false, errExpectedBulk(b[r.off])
			}
			n, used, err := header(b[r.off:], r.lim.MaxInline, errBulkLine, errBulk)
			if err != nil || used == 0 {
				return Command{}, false, err
			}
			if err := r.admit(n); err != nil {
				return Command{}, false, err
			}
			r.off += used
			r.total += int(n)
			if r.over > 0 || (n > int64(r.lim.MaxBulk) || r.kept+int(n) > r.lim.MaxCommand) && !r.fitsRestore(b, int(n)) {
				// The whole command is refused, so the Reader keeps none of its arguments.
				r.over = max(r.over, int(n))
				r.r += r.off
				r.off, r.kept, r.spans = 0, 0, r.spans[:0]
				r.skip = int(n) + 2
				r.left--
				if !r.dropSkipped() {
					return Command{}, false, nil
				}
				b = r.buf[r.r:r.w]
				continue
			}
			r.bulk = int(n)
			r.kept += r.bulk
		}
		end := r.off + r.bulk
		if end+2 > len(b) {
			r.need = end + 2
			return Command{}, false, nil
		}
		if b[end] != '\r' || b[end+1] != '\n' {
			return Command{}, false, errBulkEnd
		}
		r.spans = append(r.spans, span{r.off, end})
		r.off, r.bulk = end+2, -1
		r.left--
	}
	r.need = 0
	if over := r.over; over > 0 {
		r.over = 0
		return Command{Oversize: over, count: r.count, total: r.total, restore: r.restore}, true, nil
	}
	start := len(r.argv)
	for _, s := range r.spans {
		r.argv = append(r.argv, b[s.start:s.end:s.end])
	}
	r.r += r.off
	r.off = 0
	return Command{Args: r.argv[start:len(r.argv):len(r.argv)], Size: r.kept}, true, nil
}

// fitsRestore reports whether the command that begins b is RESTORE, and has room for its next argument of n bytes.
func (r *Reader) fitsRestore(b []byte, n int) bool {
	const payload = 3 // RESTORE key ttl payload
	if len(r.spans) < payload || !bytes.EqualFold(b[r.spans[0].start:r.spans[0].end], []byte("restore")) {
		return false
	}
	if r.restore = len(r.spans) == payload; r.restore {
		return n <= r.lim.MaxPayload
	}
	return n <= r.lim.MaxBulk && r.kept+n-(r.spans[payload].end-r.spans[payload].start) <= r.lim.MaxCommand
}

// admit checks the announced length of an argument.
func (r *Reader) admit(n int64) error {
	switch {
	case n < 0 || n > int64(r.lim.MaxSkip) && !r.lim.Unauthenticated:
		return errBulk
	case r.lim.Unauthenticated && n > int64(r.lim.MaxBulk):
		return errBulkNoAuth
	}
	return nil
}

// inline parses one line. For an empty line done is true and Args is nil.
func (r *Reader) inline() (cmd Command, done bool, err error) {
	b := r.buf[r.r:r.w]
	nl := bytes.IndexByte(b[:min(len(b), r.lim.MaxInline+1)], '\n')
	if nl < 0 {
		if len(b) > r.lim.MaxInline {
			return Command{}, false, errInline
		}
		return Command{}, false, nil
	}
	line := b[:nl]
	if nl > 0 && line[nl-1] == '\r' {
		line = line[:nl-1]
	}
	start := len(r.argv)
	argv, err := splitLine(r.argv, line)
	if err != nil {
		return Command{}, false, err
	}
	r.argv = argv
	r.r += nl + 1
	args := argv[start:len(argv):len(argv)]
	if len(args) == 0 {
		return Command{}, true, nil
	}
	if len(args) > r.lim.MaxArgs {
		return Command{}, false, errMultibulk
	}
	for _, a := range args {
		cmd.Size += len(a)
	}
	cmd.Args = args
	return cmd, true, nil
}

// header parses "*n\r\n" or "$n\r\n" at the start of b. used is 0 if the line is incomplete.
func header(b []byte, maxLine int, tooLong, invalid ProtocolError) (n int64, used int, err error) {
	// Fast path: nearly every header has one or two digits.
	if len(b) >= 4 && b[2] == '\r' && b[3] == '\n' && b[1]-'0' <= 9 {
		return int64(b[1] - '0'), 4, nil
	}
	if len(b) >= 5 && b[3] == '\r' && b[4] == '\n' && b[1]-'1' <= 8 && b[2]-'0' <= 9 {
		return int64(b[1]-'0')*10 + int64(b[2]-'0'), 5, nil
	}
	cr := bytes.IndexByte(b[:min(len(b), maxLine+1)], '\r')
	if cr < 0 {
		if len(b) > maxLine {
			return 0, 0, tooLong
		}
		return 0, 0, nil
	}
	if cr+1 >= len(b) {
		return 0, 0, nil
	}
	n, ok := ParseInt(b[1:cr])
	if !ok || b[cr+1] != '\n' {
		return 0, 0, invalid
	}
	return n, cr + 2, nil
}

// Fill reads once from the source and waits for at least one byte. It invalidates all commands that Next has returned.
// It returns the source's error, io.ErrUnexpectedEOF if the stream ends within a command, or ErrMemory.
func (r *Reader) Fill() error {
	if r.err != nil {
		return r.err
	}
	if !r.putOff {
		if r.err = r.makeRoom(); r.err != nil {
			return r.err
		}
	}
	if r.putOff = r.Later != nil && r.Later(r.enough()); r.putOff {
		r.lendMemory()
		return ErrLater
	}
	r.borrowMemory()
	for range 100 {
		n, err := r.src.Read(r.buf[r.w:])
		r.w += n
		if n > 0 {
			return nil
		}
		if err != nil {
			if err == io.EOF && (r.w > r.r || r.inCommand()) {
				err = io.ErrUnexpectedEOF
			}
			var timeout interface{ Timeout() bool }
			if !errors.As(err, &timeout) || !timeout.Timeout() { // the caller may continue after a timeout
				r.err = err
			}
			return err
		}
	}
	r.err = io.ErrNoProgress
	return r.err
}

// Narrow reports whether the last Fill has filled a buffer that may still grow for a pipeline.
func (r *Reader) Narrow() bool { return r.w == len(r.buf) && r.w < maxIdle && r.need <= r.w }

// enough returns the argument of Later.
func (r *Reader) enough() int {
	size := max(len(r.buf), minBuffer)
	if size >= maxIdle || r.need > size {
		return 0
	}
	return size - r.w
}

// Widen follows a Fill after which the Reader is Narrow, before Next. It adds the bytes that are Waiting, as far as the Pool allows.
// It keeps no error: the next Fill has the same one.
func (r *Reader) Widen() {
	waiting := r.Waiting()
	if waiting == 0 || r.Pool.usedUp() {
		return
	}
	buf := wideBuffer(min((r.w+waiting)/minBuffer*minBuffer+minBuffer, maxIdle))
	r.Pool.resized(len(r.buf), len(buf))
	copy(buf, r.buf)
	n, _ := r.src.Read(buf[r.w:])
	r.buf, r.w = buf, r.w+n
}

// freeBallast moves the unread bytes to the front of the buffer and ensures free space after them.
func (r *Reader) makeRoom() error {
	if cap(r.argv) > keepArgs {
		r.argv = nil
	}
	if r.left == 0 && cap(r.spans) > keepArgs {
		r.spans = nil
	}
	if r.abandoned {
		r.argv = nil
	}
	clear(r.argv)
	r.argv = r.argv[:0]

	unread := r.w - r.r
	size := len(r.buf)
	switch {
	case size == 0:
		return nil // see borrowMemory
	case r.need > size:
		// The buffer grows with the received bytes, to at most twice their size.
		size = max(size, min(r.need, max(2*unread, maxIdle)))
		r.idle = 0
	case size > minBuffer && r.w < size && unread == 0 && r.Pool.short():
		size = minBuffer
		r.idle = 0
	case r.w == size && size < maxIdle && unread < size && r.Pool.usedUp():
		r.idle = 0
	case unread == size, r.w == size && size < maxIdle:
		// The last read filled the buffer, so more data is probably waiting.
		size *= 2
		if unread < len(r.buf) {
			size = min(size, maxIdle)
		}
		r.idle = 0
	case r.w == size && unread <= maxIdle/2 && r.need <= maxIdle && r.Waiting != nil:
		size = r.pipelineSize(unread)
		r.idle = 0
	case size > maxIdle && unread <= maxIdle/2 && r.need <= maxIdle:
		size = maxIdle
	case size > minBuffer && r.w < size/4 && r.need == 0:
		r.idle++
		if r.idle >= shrinkAfter {
			size = max(size/2, minBuffer)
			r.idle = 0
		}
	default:
		r.idle = 0
	}
	// Many empty arguments take more memory than their bytes.
	if want := max(0, size-maxIdle) + argSize*max(0, len(r.spans)-keepArgs); want > r.reserved {
		if r.Reserve != nil && !r.Reserve(want-r.reserved) {
			return ErrMemory
		}
		r.reserved = want
	} else {
		r.give(r.reserved - want)
	}
	if size == len(r.buf) && !r.abandoned {
		if r.r > 0 {
			copy(r.buf, r.buf[r.r:r.w])
			r.r, r.w = 0, unread
		}
		return nil
	}
	abandoned := r.abandoned
	r.abandoned = false
	r.Pool.resized(len(r.buf), size)
	if size == minBuffer && unread == 0 {
		if len(r.buf) == maxIdle && !abandoned {
			wideBuffers.Put((*[maxIdle]byte)(r.buf))
		}
		r.buf, r.r, r.w = nil, 0, 0 // see borrowMemory
		return nil
	}
	buf := make([]byte, size)
	copy(buf, r.buf[r.r:r.w])
	r.buf, r.r, r.w = buf, 0, unread
	return nil
}

// pipelineSize returns the buffer size for the waiting data of a long pipeline. Larger batches cost less per command.
// If the memory is refused, it returns maxIdle.
func (r *Reader) pipelineSize(unread int) int {
	size := min(unread+r.Waiting(), maxPipeline)
	if size <= maxIdle {
		return maxIdle
	}
	if want := size - maxIdle; want > r.reserved {
		if r.Spare != nil && !r.Spare(want-r.reserved) {
			return maxIdle
		}
		r.reserved = want
	}
	return size
}

func (r *Reader) give(n int) {
	if n > 0 && r.Reserve != nil {
		r.Reserve(-n)
	}
	r.reserved -= n
}
