package resp

import (
	"bytes"
	"strings"
	"testing"
)

// readCommands reads n commands, and returns the largest buffer that they have needed.
func readCommands(t *testing.T, r *Reader, n int) (largest int) {
	t.Helper()
	for n > 0 {
		_, ok, err := r.Next()
		if ok {
			n--
		} else if err == nil {
			err = r.Fill()
		}
		if err != nil {
			t.Fatal(err)
		}
		largest = max(largest, r.BufferSize())
	}
	return largest
}

// Thousands of clients with pipelines take no more memory than the pool has, and idle ones leave half of it to others.
func TestReadersShareAPool(t *testing.T) {
	const limit, commands = 1 << 20, 40
	pipeline := strings.Repeat("*2\r\n$4\r\nECHO\r\n$1000\r\n"+strings.Repeat("v", 1000)+"\r\n", commands)
	pool := NewPool(limit)
	reader := func(input string) *Reader {
		r := NewReader(strings.NewReader(input), Limits{})
		r.Pool = pool
		return r
	}
	var all []*Reader
	taken := func() (sum int) {
		for _, r := range all {
			sum += r.BufferSize() - minBuffer
		}
		return sum
	}
	for range 200 {
		all = append(all, reader(pipeline))
		readCommands(t, all[len(all)-1], commands)
	}
	if got := taken(); got < limit || got > limit+maxIdle {
		t.Errorf("busy readers have %d bytes of a pool of %d", got, limit)
	}

	long := reader("*1\r\n$20000\r\n" + strings.Repeat("v", 20_000) + "\r\n" + strings.Repeat("v", 20_000) + "\r\n")
	readCommands(t, long, 2) // a single command needs no pool
	long.Release()

	widened := func() int {
		source := strings.NewReader(pipeline)
		r := NewReader(source, Limits{})
		r.Pool, r.Waiting = pool, source.Len
		defer r.Release()
		if err := r.Fill(); err != nil || !r.Narrow() {
			t.Fatalf("a new reader is not narrow for a pipeline: %v", err)
		}
		r.Widen()
		read := r.Buffered()
		readCommands(t, r, commands)
		return read
	}
	if got := widened(); got != minBuffer {
		t.Errorf("without room in the pool, Widen has read %d bytes", got)
	}

	for _, r := range all {
		_ = r.Fill() // waits for the next pipeline, and finds the end
	}
	if got := taken(); got > limit/2 {
		t.Errorf("idle readers keep %d bytes of a pool of %d", got, limit)
	}
	if got := widened(); got != len(pipeline) {
		t.Errorf("beside idle readers, Widen has read %d bytes of %d", got, len(pipeline))
	}
	for _, r := range all {
		r.Release()
	}
	if used := pool.used.Load(); used != 0 {
		t.Errorf("%d bytes are in use without a reader", used)
	}
}

// A Reader whose read is put off keeps a command that has begun, and otherwise no memory.
func TestAWaitingReaderLendsItsBuffer(t *testing.T) {
	var sources [2]bytes.Buffer
	var readers [2]*Reader
	for i := range readers {
		readers[i] = NewReader(&sources[i], Limits{})
		readers[i].Later = func(int) bool { return sources[i].Len() == 0 }
	}
	for _, step := range []struct {
		reader   int
		in, want string
		size     int
	}{
		{0, "", "", 0},
		{0, "GET a\r\n", "GET a", 0},
		{1, "*2\r\n$3\r\nGET\r\n$1\r\n", "", minBuffer},
		{0, "SET c d\r\n", "SET c d", 0},
		{1, "b\r\n", "GET b", 0},
	} {
		r, got := readers[step.reader], ""
		sources[step.reader].WriteString(step.in)
		err := r.Fill()
		for ; err == nil; err = r.Fill() {
			if cmd, ok, _ := r.Next(); ok {
				got = string(bytes.Join(cmd.Args, []byte(" ")))
			}
		}
		if err != ErrLater || got != step.want || r.BufferSize() != step.size {
			t.Errorf("after %q: %q, %v, a buffer of %d bytes; want %q and %d", step.in, got, err, r.BufferSize(), step.want, step.size)
		}
	}
}
