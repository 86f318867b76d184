package redisfile

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
	streamtype "github.com/quorddb/quord/internal/redis/types/stream"
)

// maxRefused bounds the keys of a replay that cannot be copied.
const maxRefused = 1 << 20

// replay collects keys in a scratch server.
type replay struct {
	server  *scratch.Server
	writer  keycopy.Writer
	refused map[name]error    // keys whose value in the server may be wrong
	lost    map[name]error    // some of the streams that the server has without all messages of their producers
	rounded map[float64]bool  // see numbers.go
	dropped map[property]bool // of keys that were not deleted since. A renamed key keeps its first name here

	origin   origin
	arriving *arrivingSlots
	dump     *Dump // gets the indexes; nil for a Writer
	now      int64 // the time of loading, in milliseconds since 1970
	scripted bool  // a script has run

	noLongGet bool // see keycopy.Reader
}

type name struct {
	database int
	key      string
}

// property is a property of a key.
type property struct {
	name
	keycopy.Property
}

func newReplay() (*replay, error) {
	server, err := scratch.Open()
	if err != nil {
		return nil, err
	}
	r := &replay{server: server, refused: map[name]error{}, lost: map[name]error{}, rounded: map[float64]bool{}, now: time.Now().UnixMilli()}
	r.arriving, r.dropped = new(arrivingSlots), map[property]bool{}
	r.writer = keycopy.Writer{Ask: server.Ask, Refused: r.refuse, LostMessages: r.lose}
	r.writer.InPlace = func(string) bool { return true } // the server has no other clients
	return r, nil
}

func (r *replay) refuse(_ context.Context, database int, key string, reason error) error {
	if len(r.refused) >= maxRefused {
		return fmt.Errorf("more than %d keys cannot be copied, such as %.100q: %w", maxRefused, key, reason)
	}
	if r.refused[name{database, key}] == nil {
		r.refused[name{database, key}] = reason
	}
	return nil
}

func (r *replay) lose(database int, key string, reason error) {
	if len(r.lost) < maxRefused {
		r.lost[name{database, key}] = reason
	}
}

func (r *replay) drop(database int, key string, p keycopy.Property) {
	if len(r.dropped) < maxRefused {
		r.dropped[property{name{database, key}, p}] = true
	}
}

func (r *replay) in(database int) keycopy.Ask {
	return func(ctx context.Context, commands [][]any) ([]any, error) {
		return r.server.Ask(ctx, database, commands)
	}
}

// do executes a command. refusal is its error reply.
func (r *replay) do(ctx context.Context, database int, words ...any) (reply any, refusal, err error) {
	replies, err := r.server.Ask(ctx, database, [][]any{words})
	if err != nil {
		return nil, nil, err
	}
	refusal, _ = replies[0].(error)
	return replies[0], refusal, nil
}

// visitor returns the visitor that stores keys and libraries.
func (r *replay) visitor(ctx context.Context) Visitor {
	return Visitor{
		Dropped: r.drop,
		Key: func(k *keycopy.Key) error {
			r.noteLongNumbers(k.Document())
			return r.writer.Write(ctx, k)
		},
		Library: func(l keycopy.Library) error {
			_, refusal, err := r.do(ctx, 0, "FUNCTION", "LOAD", "REPLACE", l.Code)
			if refusal != nil {
				return fmt.Errorf("the library %q: %w", l.Name, refusal)
			}
			return err
		},
	}
}

// countingReader counts the bytes that it has passed on.
type countingReader struct {
	io.Reader
	bytes int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.bytes += int64(n)
	return n, err
}

// execute executes the commands of an append-only file. If the error is a *Tail, it has executed all commands before that, and no others.
func (r *replay) execute(ctx context.Context, file io.Reader) error {
	if err := r.writer.Flush(ctx); err != nil {
		return err
	}
	in := &countingReader{Reader: file}
	commands := resp.NewReader(in, resp.Limits{MaxArgs: math.MaxInt32})
	var (
		database int
		queued   [][][]byte // the commands from a MULTI on
		executed int64      // in bytes
	)
	for n := 1; ; {
		c, ok, err := commands.Next()
		if err == nil && !ok {
			if err = commands.Fill(); err == nil {
				continue
			}
		}
		switch ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF); {
		case errors.Is(err, io.EOF) && len(queued) == 0:
			return nil
		case ended && mayBeginCommand(commands.Unread()):
			return &Tail{Bytes: in.bytes - executed, InTransaction: len(queued) > 0, command: n}
		case err != nil:
			return fmt.Errorf("the append-only file is damaged at command %d: %w: %s", n, err, repairAdvice)
		case c.Oversize > 0:
			return fmt.Errorf("command %d of the append-only file has more than 512 MiB", n)
		case len(c.Args) == 0 || bytes.HasPrefix(c.Args[0], []byte("#")): // an annotation
			continue
		}
		n++
		if bytes.EqualFold(c.Args[0], []byte("multi")) || len(queued) > 0 && !bytes.EqualFold(c.Args[0], []byte("exec")) {
			queued = append(queued, cloneArgs(c.Args))
			continue
		}
		queued = append(queued, c.Args)
		for i, args := range queued {
			if database, err = r.executeOne(ctx, database, args); err != nil {
				return fmt.Errorf("command %d of the append-only file, %.64q: %w", n-len(queued)+i, args[0], err)
			}
		}
		clear(queued)
		queued, executed = queued[:0], in.bytes-int64(commands.Buffered())
	}
}

// mayBeginCommand reports whether the last bytes of a file can be the beginning of a command or an annotation. Redis takes others for damage.
func mayBeginCommand(rest []byte) bool { return len(rest) == 0 || rest[0] == '*' || rest[0] == '#' }

func cloneArgs(args [][]byte) [][]byte {
	own := make([][]byte, len(args))
	for i, arg := range args {
		own[i] = bytes.Clone(arg)
	}
	return own
}

// executeOne executes a command, and returns the database of the next one.
func (r *replay) executeOne(ctx context.Context, database int, args [][]byte) (next int, err error) {
	switch strings.ToLower(string(args[0])) {
	case "multi", "exec":
	case "cluster":
		err = r.arriving.follow(args)
	case "select":
		if database, err = strconv.Atoi(string(args[len(args)-1])); err != nil || database < 0 {
			err = errors.New("want the number of a database")
		}
	default:
		err = r.write(ctx, database, args)
	}
	return database, err
}

// write executes a command on keys, so that it has the effect that it had in its server.
func (r *replay) write(ctx context.Context, database int, args [][]byte) (err error) {
	verb := strings.ToLower(string(args[0]))
	if done, err := r.followIndexes(ctx, database, verb, args); done {
		return err
	}
	switch verb {
	case "del", "unlink": // also after an expiry
		err = r.apply(ctx, database, args)
		for _, key := range args[1:] {
			n := name{database, string(key)}
			delete(r.refused, n)
			for _, p := range []keycopy.Property{keycopy.MemberExpiries, keycopy.Protection, keycopy.ModuleData} {
				delete(r.dropped, property{n, p})
			}
		}
		return err
	case "bless":
		if len(args) < 3 {
			return errors.New("want a subcommand and a key")
		}
		delete(r.dropped, property{name{database, string(args[2])}, keycopy.Protection})
		if bytes.EqualFold(args[1], []byte("set")) {
			r.drop(database, string(args[2]), keycopy.Protection)
		}
		return nil
	case "xadd":
		add, record := streamtype.Replayed(args)
		if add != nil {
			err = r.apply(ctx, database, streamCommand(add, r.now))
		}
		if err == nil && record != nil {
			err = r.remember(ctx, database, record)
		}
		return err
	case "xidmprecord":
		return r.remember(ctx, database, args)
	case "xgroup":
		if err := r.boundEntriesRead(ctx, database, args); err != nil {
			return err
		}
	case "xtrim":
		args = streamCommand(args, r.now)
	case "eval", "evalsha", "fcall":
		r.scripted = true
	case "restore":
		if len(args) > 3 && rdb.ModuleKindOf(args[3]) == rdb.JSON {
			r.noteLongNumbers((&keycopy.Key{Type: rdb.JSONType, Elements: []string{string(args[3])}}).Document())
		}
	}
	if strings.HasPrefix(verb, "json.") && len(args) > 1 {
		return r.edit(ctx, database, args)
	}
	extendTTL(verb, args, r.now)
	return r.apply(ctx, database, args)
}

// failure returns the first error in a reply, which may be that for one item of BF.MADD. A full filter is no failure, because RedisBloom
// has answered the same, and has written the command nevertheless.
func failure(reply any) error {
	items, _ := reply.([]any)
	for _, item := range append(items, reply) {
		if err, failed := item.(error); failed && err.Error() != "ERR non scaling filter is full" {
			return err
		}
	}
	return nil
}

// remember executes an XIDMPRECORD. It may fail without harm, because its entry may be deleted.
func (r *replay) remember(ctx context.Context, database int, args [][]byte) error {
	_, _, err := r.do(ctx, database, wordsOf(args)...)
	return err
}

func wordsOf(args [][]byte) []any {
	words := make([]any, len(args))
	for i, arg := range args {
		words[i] = arg
	}
	return words
}

// apply executes a command. It has succeeded in Redis, so its keys are refused if it fails here. They are also refused if one of them
// is, because the command may carry a wrong value to the others.
func (r *replay) apply(ctx context.Context, database int, args [][]byte) error {
	reply, _, err := r.do(ctx, database, wordsOf(args)...)
	refusal := cmp.Or(checkReplay(args[0]), failure(reply))
	if err != nil || refusal == nil && len(r.refused) == 0 {
		return err
	}
	keys, reason := keysOf(database, args), error(nil)
	switch {
	case refusal != nil && len(keys) == 0:
		return refusal
	case refusal != nil:
		reason = fmt.Errorf("%.64q in the append-only file fails: %w", args[0], refusal)
	case !separate[strings.ToLower(string(args[0]))]:
		for _, k := range keys {
			reason = cmp.Or(reason, r.refused[k])
		}
	}
	if reason == nil {
		r.followDatabases(database, args)
		return nil
	}
	for _, k := range keys {
		if err := r.refuse(ctx, k.database, k.key, reason); err != nil {
			return err
		}
	}
	return nil
}

// separate has the commands whose keys do not depend on each other.
var separate = map[string]bool{"del": true, "unlink": true, "mset": true, "json.mset": true}

// writtenKeys has the positions of the keys that some commands of newer servers write. Quord lacks these commands.
var writtenKeys = map[string][]int{"bitroarop": {2}, "zmove": {1, 2}, "zmovemember": {1, 2}}

// keysOf returns the keys of a command. That of an unknown one, such as that of a module, is taken to be its first argument, unless
// writtenKeys has the command.
func keysOf(database int, args [][]byte) (keys []name) {
	spec := command.Resolve(args)
	switch positions := writtenKeys[strings.ToLower(string(args[0]))]; {
	case spec == nil && positions != nil && len(args) > 2:
		for _, at := range positions {
			keys = append(keys, name{database, string(args[at])})
		}
		return keys
	case spec == nil && len(args) > 1:
		return []name{{database, string(args[1])}}
	case spec == nil || !spec.CheckArity(len(args)):
		return nil
	}
	own := uint8(database % scratch.Databases)
	spec.EachKey(own, args, func(in uint8, key []byte) bool {
		k := name{int(in), string(key)}
		if in == own {
			k.database = database
		}
		keys = append(keys, k)
		return true
	})
	return keys
}

// followDatabases applies a command on whole databases, which has succeeded, to the refused keys.
func (r *replay) followDatabases(database int, args [][]byte) {
	switch strings.ToLower(string(args[0])) {
	case "flushall":
		clear(r.refused)
	case "flushdb":
		maps.DeleteFunc(r.refused, func(k name, _ error) bool { return k.database == database })
	case "swapdb":
		a, _ := strconv.Atoi(string(args[1]))
		b, _ := strconv.Atoi(string(args[2]))
		swapped := make(map[name]error, len(r.refused))
		for k, reason := range r.refused {
			if k.database == a || k.database == b {
				k.database = a + b - k.database
			}
			swapped[k] = reason
		}
		r.refused = swapped
	}
}

// count returns the databases with keys, and the number of keys.
func (r *replay) count(ctx context.Context) (databases map[int]bool, keys int64, err error) {
	if err := r.writer.Flush(ctx); err != nil {
		return nil, 0, err
	}
	databases = map[int]bool{}
	for database := range scratch.Databases {
		err := keycopy.Scan(ctx, r.in(database), "", func(names []string) error {
			if keys += int64(len(names)); len(names) > 0 {
				databases[database] = true
			}
			return nil
		})
		if err != nil {
			return nil, 0, err
		}
	}
	return databases, keys, nil
}

// each passes the keys and libraries of the server to a visitor.
func (r *replay) each(ctx context.Context, v Visitor) error {
	for database := range scratch.Databases {
		reader := keycopy.Reader{Ask: r.in(database), Database: database, NoLongGet: r.noLongGet, Private: true}
		reader.Now = func() int64 { return time.Now().UnixMilli() }
		err := reader.Each(ctx, func(k *keycopy.Key) error {
			if r.refused[name{database, k.Name}] != nil {
				return keycopy.ErrSkip
			}
			if r.scripted {
				extendTTLsOfScripts(k, r.now)
			}
			k.Rounded = r.roundedIn(k)
			if k.Type == keycopy.Stream && k.LostMessages == nil && !k.More {
				k.LostMessages = r.lost[name{database, k.Name}]
			}
			return v.Key(k)
		})
		if err != nil {
			return err
		}
	}
	for p := range r.dropped {
		if r.refused[p.name] == nil {
			v.drop(p.database, p.key, p.Property)
		}
	}
	for n, reason := range r.refused {
		if err := v.Key(&keycopy.Key{Database: n.database, Name: n.key, Refused: reason}); err != nil {
			return err
		}
	}
	libraries, err := keycopy.ReadLibraries(ctx, r.in(0))
	for _, l := range libraries {
		if err := v.Library(l); err != nil {
			return err
		}
	}
	return err
}
