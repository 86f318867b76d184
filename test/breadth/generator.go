package breadth

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/workload"
)

// generator sends operations to a server, with a goroutine for each connection. It shares the processors with the server, so it skips
// over replies without decoding them.
type generator struct {
	keys        int
	connections []*connection
}

// connection is a client that speaks RESP2.
type connection struct {
	values
	socket net.Conn
	in     *bufio.Reader
	hot    *rand.Zipf
	serial *atomic.Int64

	out       []byte // commands that are not sent yet
	commands  int    // their number
	keepReply bool
	polls     bool // a reply may have found nothing
}

var letters = sync.OnceValue(func() []byte {
	b := make([]byte, maxLetters)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	for i := range b {
		b[i] = 'a' + b[i]%26
	}
	return b
})

func connect(ctx context.Context, s *server, connections int, set dataSet) (*generator, error) {
	g := &generator{keys: set.keys}
	s.turns++
	for i := range connections {
		socket, err := new(net.Dialer).DialContext(ctx, "tcp", s.addr)
		if err != nil {
			g.close()
			return nil, err
		}
		random := rand.New(rand.NewPCG(s.turns, uint64(i))) // repeating the writes of an earlier turn would change nothing
		g.connections = append(g.connections, &connection{
			values: values{elements: set.elements, random: random, letters: letters()},
			socket: socket, in: bufio.NewReaderSize(socket, 64<<10), hot: rand.NewZipf(random, 1.01, 1, uint64(set.keys-1)), serial: &s.serial, polls: set.polls,
		})
	}
	return g, nil
}

func (g *generator) close() {
	for _, c := range g.connections {
		c.socket.Close()
	}
}

// each calls fn for all connections at once, and returns one of the errors.
func (g *generator) each(fn func(i int, c *connection) error) error {
	errs := make([]error, len(g.connections))
	var all sync.WaitGroup
	for i, c := range g.connections {
		all.Go(func() { errs[i] = fn(i, c) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

// shortBatch is a number of bytes that a socket takes without waiting for the server.
const shortBatch = 16 << 10

// fill is like forEachKey on a few connections. The long commands of all would wait for each other until they time out.
func (g *generator) fill(operation string) error {
	few := generator{g.keys, g.connections[:min(len(g.connections), 8)]}
	return few.forEachKey(operation)
}

// forEachKey executes an operation once for each key.
func (g *generator) forEachKey(operation string) error {
	t, err := parseTemplate(operation)
	if err != nil || t.commands == nil {
		return err
	}
	return g.each(func(i int, c *connection) (err error) {
		c.keepReply = true
		for key := i; key < g.keys && err == nil; key += len(g.connections) {
			err = c.add(&t, key)
			if err == nil && len(c.out) > shortBatch {
				err = c.exchange()
			}
		}
		if err != nil {
			return err
		}
		return c.exchange()
	})
}

// run sends pipelines for a duration, at least one on each connection, and returns the number of operations.
func (g *generator) run(ctx context.Context, mix []part, pipeline int, duration time.Duration) (int64, error) {
	var choices []*template
	keepReply := false
	for _, p := range mix {
		t, err := parseTemplate(p.operation)
		if err != nil {
			return 0, err
		}
		choices, keepReply = append(choices, slices.Repeat([]*template{&t}, p.weight)...), keepReply || t.uses[lastReply]
	}
	var operations atomic.Int64
	end, n := time.Now().Add(duration), len(g.connections)
	err := g.each(func(i int, c *connection) error {
		c.keepReply = keepReply
		for more := true; more; more = time.Now().Before(end) && ctx.Err() == nil {
			for range pipeline {
				key := (c.random.IntN(max(g.keys/n, 1))*n + i) % g.keys
				if err := c.add(choices[c.random.IntN(len(choices))], key); err != nil {
					return err
				}
			}
			if err := c.exchange(); err != nil {
				return err
			}
			operations.Add(int64(pipeline))
		}
		return ctx.Err()
	})
	return operations.Load(), err
}

// repeat executes an operation so many times, in pipelines. The keys are random, or with inOrder each is used once.
func (g *generator) repeat(ctx context.Context, operation string, operations, pipeline int, inOrder bool) error {
	t, err := parseTemplate(operation)
	if err != nil {
		return err
	}
	var taken atomic.Int64
	return g.each(func(_ int, c *connection) error {
		for ctx.Err() == nil {
			first := int(taken.Add(int64(pipeline))) - pipeline
			if first >= operations {
				break
			}
			for n := first; n < min(first+pipeline, operations); n++ {
				key := n
				if !inOrder {
					key = c.random.IntN(g.keys)
				}
				if err := c.add(&t, key); err != nil {
					return err
				}
			}
			if err := c.exchange(); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

// steadily executes some operations in turn on random keys, at a rate a second, and returns the longest wait for a reply.
func (g *generator) steadily(ctx context.Context, operations []string, rate int, duration time.Duration) (time.Duration, error) {
	templates := make([]template, len(operations))
	for i, operation := range operations {
		var err error
		if templates[i], err = parseTemplate(operation); err != nil {
			return 0, err
		}
	}
	longest, begun := make([]time.Duration, len(g.connections)), time.Now()
	err := g.each(func(i int, c *connection) error {
		for n := 0; ; n++ {
			due := time.Duration(n*len(g.connections)+i) * time.Second / time.Duration(rate)
			if err := workload.Sleep(ctx, due-time.Since(begun)); err != nil || due >= duration {
				return err
			}
			sent := time.Now()
			if err := errors.Join(c.add(&templates[(n+i)%len(templates)], c.random.IntN(g.keys)), c.exchange()); err != nil {
				return err
			}
			longest[i] = max(longest[i], time.Since(sent))
		}
	})
	return slices.Max(longest), err
}

// add adds the commands of an operation to the pipeline.
func (c *connection) add(t *template, key int) error {
	c.numbers[ownKey], c.numbers[element] = int64(key), c.anyElement()
	if t.uses[hotKey] {
		c.numbers[hotKey] = int64(c.hot.Uint64())
	}
	if t.uses[newNumber] {
		c.numbers[newNumber] = int64(c.elements) + c.serial.Add(1)
	}
	for _, command := range t.commands {
		for more := true; more; more = command.scans && string(c.reply) != "0" {
			c.out, c.commands = c.appendCommand(c.out, command), c.commands+1
			if !command.wait {
				continue
			}
			if err := c.exchange(); err != nil {
				return err
			}
		}
	}
	return nil
}

// exchange sends the pipeline, and reads its replies. After an error the connection is closed.
func (c *connection) exchange() error {
	err := c.socket.SetDeadline(time.Now().Add(patience))
	var writer sync.WaitGroup
	var writeErr error
	write := func() { _, writeErr = c.socket.Write(c.out) }
	if len(c.out) <= shortBatch {
		write()
	} else {
		writer.Go(write) // the server may read no further until its first replies are read
	}
	for ; c.commands > 0 && err == nil; c.commands-- {
		err = c.skipReply()
	}
	if err != nil {
		c.socket.Close()
	}
	writer.Wait()
	c.out = c.out[:0]
	return cmp.Or(err, writeErr)
}

// errNothing is returned when a reply is null or an empty array. Finding nothing costs little, so the load would measure the wrong thing.
var errNothing = errors.New("a command has found nothing")

// skipReply reads one reply. An error within it, as in a transaction, is an error too.
func (c *connection) skipReply() error {
	keep := c.keepReply
	for left, first := int64(1), true; left > 0; left, first = left-1, false {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return err
		}
		if len(line) < 3 || line[0] == '-' {
			return fmt.Errorf("the server replies %q", line)
		}
		if line[0] != '*' && line[0] != '$' {
			continue
		}
		switch n, _ := resp.ParseInt(line[1 : len(line)-2]); {
		case first && !c.polls && (n < 0 || n == 0 && line[0] == '*'):
			return errNothing
		case n < 0:
		case line[0] == '*':
			left += n
		case keep:
			c.reply, keep = slices.Grow(c.reply[:0], int(n)+2)[:n], false
			_, err = io.ReadFull(c.in, c.reply[:n+2])
		default:
			_, err = c.in.Discard(int(n) + 2)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
