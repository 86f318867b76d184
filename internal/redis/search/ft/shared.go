package ft

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"weak"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/query"
)

// Commands lets the client's session and all leaders on a node share the Call of a command, so that the node parses it once. It keeps no
// Command alive: one is found for as long as somebody holds it. The zero value is ready, and nil shares nothing.
type Commands struct {
	mu      sync.Mutex
	byHash  map[uint64]weak.Pointer[Command]
	sweepAt int // the size of the map at which its dead entries are removed
}

// Command is a command for one definition of an index.
type Command struct {
	definition *catalog.Definition
	args       [][]byte

	once sync.Once
	call *Call
	err  error
}

// Get returns the Command for some arguments, which must not change afterwards. It parses nothing.
func (all *Commands) Get(d *catalog.Definition, args [][]byte) *Command {
	if all == nil {
		return &Command{definition: d, args: args}
	}
	var hash uint64
	for _, arg := range args {
		hash = xxh3.HashSeed(arg, hash)
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if c := all.byHash[hash].Value(); c != nil && d.Equal(c.definition) && slices.EqualFunc(args, c.args, bytes.Equal) {
		return c
	}
	if len(all.byHash) >= all.sweepAt {
		const least = 256
		living := map[uint64]weak.Pointer[Command]{}
		maps.Copy(living, all.byHash)
		maps.DeleteFunc(living, func(_ uint64, p weak.Pointer[Command]) bool { return p.Value() == nil })
		all.byHash, all.sweepAt = living, 2*len(living)+least
	}
	c := &Command{definition: d, args: args}
	all.byHash[hash] = weak.Make(c)
	return c
}

// Parse is like the function Parse. Only the first call does the work.
func (c *Command) Parse() (*Call, error) {
	c.once.Do(func() {
		x, err := c.definition.Index()
		if c.err = err; err == nil {
			c.call, c.err = Parse(x, c.args)
		}
	})
	return c.call, c.err
}

// CallBytes estimates the memory of a command's Call, without parsing it. Each node of a query follows a space or a sign.
func CallBytes(args [][]byte) (size int) {
	const nodeBytes, perByte = 256, 4
	for i, arg := range args {
		size += perByte * len(arg)
		if !isQuery(args, i) {
			continue
		}
		nodes := 0
		for _, c := range arg[:min(len(arg), query.MaxLength)] {
			if c < 0x80 && c-'0' >= 10 && (c|0x20)-'a' >= 26 {
				nodes++
			}
		}
		size += nodeBytes * min(nodes, query.MaxNodes)
	}
	return size
}
