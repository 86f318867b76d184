// Package scratch is a private Redis server in a temporary directory: one tablet without a log, a network or a clock.
//
// The command line uses it to turn the commands of an append-only file into keys, and to make each key and each element
// occur once in an RDB file, and to replay a cluster's history. Its memory does not grow with the number of keys.
//
// No key expires here, as in a Redis that loads its files: a later command may extend an expiry that has passed by now.
// For that, the time stands at the beginning of 1970.
//
// Concurrency: only one goroutine may use a Server.
package scratch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/tempdir"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// Databases is the number of databases of a Server.
const Databases = record.Databases

const (
	// epoch is the time of the server in milliseconds since 1970.
	epoch = 1
	// maxValue is the largest string of Redis.
	maxValue = 512 << 20
	// The changes go to the store when they have this number or size.
	maxPendingChanges = 1000
	maxPendingBytes   = 1 << 20
	// bufferBytes is the size of the store's cache, and of the changes that it collects.
	bufferBytes = 16 << 20
)

// Server executes commands.
type Server struct {
	dir     *tempdir.Dir
	store   *store.Store
	data    *statemachine.Data
	state   statemachine.State
	applier *statemachine.Applier
	index   uint64

	queue  []request.Command // of Replay
	queued int               // their bytes
	spoilage
}

// Open returns an empty server in the directory for temporary files.
func Open() (*Server, error) { return open(bufferBytes, -1) }

func open(buffer, valueCache int64) (*Server, error) {
	dir, err := tempdir.Scratch("quord-scratch-")
	if err != nil {
		return nil, err
	}
	all := slot.Range{End: slot.Count}
	s := &Server{dir: dir, data: statemachine.NewData(all), state: statemachine.NewState(all, epoch)}
	s.store, err = store.Open(store.Config{Dir: dir.Path, CacheBytes: buffer, CheckpointBytes: buffer, ValueCacheBytes: valueCache})
	if err != nil {
		return nil, errors.Join(err, dir.Remove())
	}
	s.state.RaiseFormat(format.Newest)
	s.applier = statemachine.NewApplier(0, s.data, s.store, &s.state, nil, nil)
	s.applier.Accepted = true
	return s, nil
}

// IsFull reports whether an error of a server means that its disk is full.
func IsFull(err error) bool { return errors.Is(err, kv.ErrNoSpace) }

// Close removes the server's directory.
func (s *Server) Close() error { return errors.Join(s.store.Close(), s.dir.Remove()) }

// Ask executes commands in a database, and returns their replies as in RESP2: string, int64, nil, []any or error. MULTI
// and EXEC do nothing, because no other client exists.
func (s *Server) Ask(ctx context.Context, database int, commands [][]any) ([]any, error) {
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	}
	replies := make([]any, len(commands))
	for i, command := range commands {
		var err error
		if replies[i], err = s.run(database, command); err != nil {
			return nil, s.explain(err)
		}
	}
	return replies, nil
}

// Indexes returns the definitions of the indexes.
func (s *Server) Indexes(ctx context.Context) (*catalog.Catalog, error) {
	replies, err := s.Ask(ctx, 0, [][]any{{"_indexes"}})
	if err != nil {
		return nil, err
	}
	encoded, _ := replies[0].(string) // Decode refuses ""
	return catalog.Decode([]byte(encoded))
}

func (s *Server) explain(err error) error {
	return fmt.Errorf("the temporary store in %s (TMPDIR chooses its place): %w", s.dir.Path, err)
}

// bytesOf returns a copy of a word, which the applier may keep.
func bytesOf(word any) []byte {
	switch word := word.(type) {
	case string:
		return []byte(word)
	case []byte:
		return append([]byte{}, word...)
	}
	return fmt.Append(nil, word)
}

// own has the internal commands that stand for commands of a node's front end.
var own = map[string]string{"flushall": "_clearall", "flushdb": "_clear", "swapdb": "_swap", "scan": "_scan"}

// translate returns the command that a tablet executes for a client's, or nil if it has no effect.
func translate(args [][]byte) [][]byte {
	name, sub := strings.ToLower(string(args[0])), ""
	if len(args) > 1 && (name == "function" || name == "script") {
		sub = strings.ToLower(string(args[1]))
	}
	switch {
	case name == "multi" || name == "exec" || name == "script" && sub != "load":
		return nil
	case name == "script":
		return append([][]byte{[]byte("_loadscript")}, args[2:]...)
	case name == "function" && sub == "list":
		args[0] = []byte("_functionread")
	case name == "function":
		args[0] = []byte("_function")
	case strings.HasPrefix(name, "ft."): // the commands that change definitions; no index has content here
		return append([][]byte{[]byte("_index")}, args...)
	case name == "flushall" || name == "flushdb":
		return [][]byte{[]byte(own[name])}
	case own[name] != "":
		args[0] = []byte(own[name])
	}
	return args
}

// timeOf returns the time at which a command is executed. Only the times of deliveries in streams need a real one.
func timeOf(c *request.Command) int64 {
	if at, timed := deliveryTime(c); timed {
		return at
	}
	if c.Spec.Name == "xclaim" || c.Spec.Name == "xpending" {
		return time.Now().UnixMilli()
	}
	return epoch
}

// deliveryTime returns the TIME of an XCLAIM. The stream had not expired by then.
func deliveryTime(c *request.Command) (at int64, timed bool) {
	for i := 5; c.Spec.Name == "xclaim" && i+1 < len(c.Args); i++ {
		if at, err := strconv.ParseInt(string(c.Args[i+1]), 10, 64); err == nil && bytes.EqualFold(c.Args[i], []byte("time")) {
			return at, true
		}
	}
	return 0, false
}

// refusal returns an error reply.
func refusal(format string, args ...any) error {
	return keycopy.ReplyError("ERR " + fmt.Sprintf(format, args...))
}

func (s *Server) execute(database int, args [][]byte) (any, error) {
	if database >= Databases {
		return refusal("the database %d is beyond the %d of a cluster", database, Databases), nil
	}
	if args = translate(args); args == nil {
		return "OK", nil
	}
	c := newCommand(args)
	c.Database = uint8(database)
	if c.Spec == nil || c.Spec.Eval == nil {
		return refusal("unknown command %.64q", args[0]), nil
	}
	execute := s.read
	if c.Spec.IsWrite() {
		execute = s.write
	}
	replies, err := execute(c, timeOf(&c))
	if err != nil {
		return nil, err
	}
	if len(replies) != 1 {
		return refusal("%.64q was not executed", args[0]), nil
	}
	reply, downgradeErr := resp.Downgrade(nil, replies[0])
	v, _, parseErr := resp.Parse(reply)
	if downgradeErr != nil || parseErr != nil {
		return refusal("%.64q has the reply %.64q", args[0], replies[0]), nil
	}
	return plain(v), nil
}

func (s *Server) write(c request.Command, now int64) ([][]byte, error) {
	return s.apply([]request.Command{c}, now, 0)
}

// apply executes writes as one entry, which may end before the last write. memory is that of a command in bytes, or 0 for the default.
func (s *Server) apply(commands []request.Command, now int64, memory uint64) ([][]byte, error) {
	s.index++
	s.state.Time = now
	result, err := s.applier.Apply(s.index, &statemachine.Entry{
		Kind: statemachine.Write, ID: statemachine.RequestID{Boot: 1, Number: s.index, Low: s.index},
		Time: now, Seed: s.index, MaxValue: maxValue, Memory: memory >> 20, Commands: commands,
	}, true)
	if err == nil && (s.applier.PendingChanges() >= maxPendingChanges || s.applier.PendingBytes() >= maxPendingBytes) {
		err = s.flush()
	}
	return result.Replies, err
}

func (s *Server) read(c request.Command, now int64) ([][]byte, error) {
	if err := s.flush(); err != nil {
		return nil, err
	}
	r := statemachine.ReadContext{
		State: s.store, Time: now, MaxValue: maxValue,
		Databases: s.state.Databases, Sizes: &s.state.Sizes, Removed: s.state.Removed, Swaps: s.state.Swaps,
	}
	replies, _ := s.data.Read(&r, []request.Command{c}, nil)
	return replies, r.Corruption
}

// flush writes the pending changes to the store, without fsync.
func (s *Server) flush() error {
	ops, err := s.applier.Flush(nil)
	if err != nil || len(ops) == 0 {
		return err
	}
	pending, err := s.store.Apply(&kv.Write{State: ops}, false)
	if err != nil {
		return err
	}
	return pending.Wait()
}

func plain(v resp.Value) any {
	switch v.Kind {
	case '_':
		return nil
	case '-':
		return keycopy.ReplyError(v.Text)
	case ':':
		n, _ := v.Int()
		return n
	case '*':
		all := make([]any, len(v.Elems))
		for i := range all {
			all[i] = plain(v.Elems[i])
		}
		return all
	}
	return string(v.Text)
}
