package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// Limits of a Config.
const (
	maxClients  = 100_000
	maxPipeline = 10_000
	maxSize     = 512 << 20
	maxBatch    = 1 << 30
	maxKeys     = 1_000_000_000_000 // a key has twelve digits
)

// Distribution determines how often each key is used.
type Distribution string

const (
	// Uniform uses all keys equally often.
	Uniform Distribution = "uniform"
	// Zipf uses the k-th most popular key in proportion to 1/k^1.01. The popular keys are spread over the whole range.
	Zipf Distribution = "zipf"
)

// Config describes the load. Each field names its default, which a zero value selects.
type Config struct {
	// Addrs are the addresses of the servers, host:port; connections are distributed over them. At least one is
	// required.
	Addrs []string
	// User and Password authenticate every connection; both are empty without authentication.
	User, Password string
	// Database is the number of the database that has the keys.
	Database int
	// Clients is the number of connections (50).
	Clients int
	// Pipeline is the number of operations that a connection sends in one batch (1).
	Pipeline int
	// Transactions sends each batch as a transaction, between MULTI and EXEC.
	Transactions bool
	// Command replaces GET and SET. In its arguments, __rand_int__ stands for the number of a random key, with twelve
	// digits, and __data__ for a value.
	Command []string
	// Then is a command that follows each batch. It does not count as an operation, but its errors are counted.
	// The latency of the batch's operations lasts until its reply.
	Then []string
	// Level is the level of reads: each connection begins with QUORD.LEVEL. "" does not send it.
	Level string
	// Requests is the total number of operations, and Duration the length of the load. It ends at the first limit that
	// is reached. Without either, Requests is 100,000.
	Requests int64
	Duration time.Duration
	// Gets and Sets are the ratio of the operations (1:1 if both are 0).
	Gets, Sets int
	// MinSize and MaxSize bound the size of values in bytes, which is uniformly distributed (100 if both are 0).
	MinSize, MaxSize int
	// Keys is the number of different keys (100,000).
	Keys uint64
	// Distribution is the distribution of keys (Uniform).
	Distribution Distribution
	// Rate is the number of operations per second over all connections; 0 means as fast as possible.
	Rate float64
	// Prefill sets every key before the load starts.
	Prefill bool
	// Timeout is the maximum time that a connection waits for replies before it counts the operations as failed (10 s).
	// It also limits reconnecting.
	Timeout time.Duration
	// PIDs are server processes on this machine. The report includes their CPU time per operation.
	PIDs []int
	// Seed determines the stream of operations (1).
	Seed uint64

	// Dial connects to a server (net.Dialer).
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Progress, if set, is called about once a second. Calls do not overlap.
	Progress func(Progress)
}

// Progress is the progress of a run.
type Progress struct {
	// Phase is "prefill" or "load".
	Phase string
	// Done of Total operations have been answered. Total is 0 if only Duration limits the load.
	Done, Total int64
	// Elapsed is the time since the start of the phase.
	Elapsed time.Duration
	// PerSecond is the rate since the previous call.
	PerSecond float64
}

// withDefaults returns c with defaults for its zero fields.
func (c Config) withDefaults() Config {
	def := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	def(&c.Clients, 50)
	def(&c.Pipeline, 1)
	if c.Requests == 0 && c.Duration == 0 {
		c.Requests = 100_000
	}
	if c.Gets == 0 && c.Sets == 0 {
		c.Gets, c.Sets = 1, 1
	}
	if c.MinSize == 0 && c.MaxSize == 0 {
		c.MinSize, c.MaxSize = 100, 100
	}
	if c.Keys == 0 {
		c.Keys = 100_000
	}
	if c.Distribution == "" {
		c.Distribution = Uniform
	}
	if c.Timeout == 0 {
		c.Timeout = 10 * time.Second
	}
	if c.Seed == 0 {
		c.Seed = 1
	}
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		}
	}
	return c
}

// Validate returns an error that names all invalid values and the allowed ones.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(len(c.Addrs) > 0, "addrs: want at least one server")
	for _, a := range c.Addrs {
		_, _, err := net.SplitHostPort(a)
		check(err == nil, "addrs %q: want host:port", a)
	}
	check(c.Clients >= 0 && c.Clients <= maxClients, "clients %d: want 1 to %d", c.Clients, maxClients)
	check(c.Pipeline >= 0 && c.Pipeline <= maxPipeline, "pipeline %d: want 1 to %d", c.Pipeline, maxPipeline)
	check(c.Requests >= 0, "requests %d: want 1 or more", c.Requests)
	check(c.Duration >= 0, "duration %s: want more than 0", c.Duration)
	check(c.Gets >= 0 && c.Sets >= 0 && c.Gets <= 1e6 && c.Sets <= 1e6, "mix %d:%d: want two numbers from 0 to 1000000", c.Gets, c.Sets)
	check(c.MinSize >= 0 && c.MinSize <= c.MaxSize && c.MaxSize <= maxSize, "size %d-%d: want sizes from 0 to %d bytes, the smaller first", c.MinSize, c.MaxSize, maxSize)
	check(int64(c.MaxSize)*int64(max(c.Pipeline, 1)) <= maxBatch, "size %d, pipeline %d: one batch would be larger than %d bytes", c.MaxSize, c.Pipeline, maxBatch)
	check(c.Keys <= maxKeys, "keys %d: want 1 to %d", c.Keys, uint64(maxKeys))
	check(c.Distribution == "" || c.Distribution == Uniform || c.Distribution == Zipf, "distribution %q: want %s or %s", c.Distribution, Uniform, Zipf)
	check(len(c.Command) == 0 || !c.Prefill && !c.Transactions, "command %q: want no prefill and no transactions with it", strings.Join(c.Command, " "))
	check(c.Rate >= 0 && c.Rate <= 1e9, "rate %g: want 0 to 1e9 operations per second", c.Rate)
	check(c.Timeout >= 0, "timeout %s: want more than 0", c.Timeout)
	return errors.Join(errs...)
}
