package resp

import (
	"sync"
	"sync/atomic"
)

// Pool bounds the memory with which many Readers read pipelines: the part of each buffer between minBuffer and maxIdle. When it is used
// up, a Reader takes its pipeline in pieces of minBuffer, and the rest waits in the source. A buffer still grows for a single long command.
//
// While more than half of the pool is in use, a Reader returns its part before it waits for the next pipeline. So idle connections keep
// at most half. Any goroutine may use a Pool. A nil Pool has no bound.
type Pool struct {
	limit int64
	used  atomic.Int64
}

// NewPool returns a Pool of limit bytes.
func NewPool(limit int64) *Pool { return &Pool{limit: limit} }

// Pipelines returns how many Readers can have their largest part beside the idle ones.
func (p *Pool) Pipelines() int { return int(p.limit / 2 / maxIdle) }

func (p *Pool) usedUp() bool { return p != nil && p.used.Load() >= p.limit }

func (p *Pool) short() bool { return p != nil && p.used.Load() > p.limit/2 }

// resized counts the change of a buffer's size.
func (p *Pool) resized(from, to int) {
	part := func(size int) int { return min(max(size, minBuffer), maxIdle) }
	if p != nil {
		p.used.Add(int64(part(to) - part(from)))
	}
}

// wideBuffers passes buffers from one pipeline to the next, when thousands of connections take turns.
var wideBuffers = sync.Pool{New: func() any { return new([maxIdle]byte) }}

// wideBuffer returns a buffer of at least size bytes, with any content.
func wideBuffer(size int) []byte {
	if size <= maxIdle/4 {
		return make([]byte, size)
	}
	return wideBuffers.Get().(*[maxIdle]byte)[:]
}

// memory holds a Reader's buffers for short commands. Readers that wait for their next command share it.
type memory struct {
	buf   []byte
	argv  [][]byte
	spans []span
}

var spareMemory = sync.Pool{New: func() any { return &memory{buf: make([]byte, minBuffer)} }}

// lendMemory gives the smallest buffer away, unless a command has begun. It follows makeRoom.
func (r *Reader) lendMemory() {
	if len(r.buf) > minBuffer || r.Partial() {
		return
	}
	if m := r.shell; m != nil && r.buf != nil {
		m.buf, m.argv, m.spans = r.buf, r.argv, r.spans
		spareMemory.Put(m)
	}
	r.shell, r.buf, r.argv, r.spans = nil, nil, nil, nil
}

// borrowMemory gives a Reader without a buffer the smallest one.
func (r *Reader) borrowMemory() {
	if r.buf != nil {
		return
	}
	m := spareMemory.Get().(*memory)
	r.shell, r.buf = m, m.buf
	if r.argv == nil && r.spans == nil {
		r.argv, r.spans = m.argv, m.spans[:0]
	}
	*m = memory{}
}
