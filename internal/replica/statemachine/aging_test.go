package statemachine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/tidwall/btree"
)

// uncompacted is a store that counts the records that reads visit. It keeps each deleted record, as a real one does until a compaction.
type uncompacted struct {
	records btree.Map[string, []byte] // nil for a deleted record
	visited int
	got     map[string]bool // the keys of Get, each of which counts once
}

func (u *uncompacted) write(ops []kv.Op) {
	for _, op := range ops {
		switch op.Kind {
		case kv.Set:
			if old, _ := u.records.Get(string(op.Key)); op.New && old != nil {
				panic(fmt.Sprintf("the stored key %q is not new", op.Key))
			}
			u.records.Set(string(op.Key), append([]byte{}, op.Value...))
		case kv.Delete:
			u.records.Set(string(op.Key), nil)
		case kv.DeleteRange:
			var keys []string
			_ = u.Scan(op.Key, op.Value, func(key, _ []byte) bool { keys = append(keys, string(key)); return true })
			for _, key := range keys {
				u.records.Set(key, nil)
			}
		}
	}
}

func (u *uncompacted) Get(key []byte) ([]byte, error) {
	if u.got != nil && !u.got[string(key)] {
		u.got[string(key)] = true
		u.visited++
	}
	value, _ := u.records.Get(string(key))
	if value == nil {
		return nil, kv.ErrNotFound
	}
	return value, nil
}

func (u *uncompacted) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	u.records.Ascend(string(lower), func(key string, value []byte) bool {
		u.visited++
		return key < string(upper) && (value == nil || fn([]byte(key), value))
	})
	return nil
}

func (u *uncompacted) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	u.records.Descend(string(upper), func(key string, value []byte) bool {
		u.visited++
		return key >= string(lower) && (value == nil || key == string(upper) || fn([]byte(key), value))
	})
	return nil
}

// agedTablet is a tablet on an uncompacted store.
type agedTablet struct {
	*part
	disk uncompacted
}

func newAgedTablet(t *testing.T, f format.Number) *agedTablet {
	a := &agedTablet{part: newPart(t)}
	a.state.raised, a.applier.tx.store = f, &a.disk
	return a
}

// run executes a command, stores its changes, and returns its reply. In a line, the word k stands for key.
func (a *agedTablet) run(key []byte, line string, more ...[]byte) resp.Value {
	c := commandOf(line)
	for i := range c.Args {
		if string(c.Args[i]) == "k" {
			c.Args[i] = key
		}
	}
	reply, _, _ := resp.Parse(a.do(request.NewCommand(append(c.Args, more...)...))[0])
	ops, err := a.applier.Flush(nil)
	if err != nil || reply.Err() != nil {
		a.t.Fatalf("%.80s: %s, %v", line, reply, err)
	}
	a.disk.write(ops)
	return reply
}

// counted is the work of a command.
type counted struct{ visited, written int }

// try evaluates a command as a node would, and drops its changes.
func (a *agedTablet) try(c request.Command) (work counted) {
	a.disk.visited, a.disk.got = 0, map[string]bool{}
	s := a.state
	if !c.Spec.IsWrite() {
		a.machine.Read(&ReadContext{State: &a.disk, Time: someTime, MaxValue: 1 << 20, Sizes: &s.Sizes}, []request.Command{c}, nil)
		return counted{visited: a.disk.visited}
	}
	tx := Tx{store: &a.disk, maxCommand: maxCommandBytes}
	a.machine.Apply(&ApplyContext{
		Tx: &tx, Index: a.index + 1, Time: someTime, MaxValue: 1 << 20, Format: s.Format(), Sizes: s.Sizes, Collections: s.Collections,
	}, []request.Command{c})
	ops, err := tx.take(nil)
	if err != nil {
		a.t.Fatal(err)
	}
	for _, op := range ops {
		work.written += len(op.Key) + len(op.Value)
	}
	work.visited = a.disk.visited
	return work
}

// earlierWrites is the number of steps with which a key is aged.
const earlierWrites = 3000

// churns age a key of each type. Each returns the commands of a step. The key grows in the first steps, and ends with about size elements.
var churns = map[string]func(r *rand.Rand, step, size int) []string{
	"string": func(r *rand.Rand, step, _ int) []string {
		return []string{fmt.Sprint("setrange k ", r.IntN(1000), " ", step), fmt.Sprint("expire k ", 1000+step), "persist k"}
	},
	"hyperloglog": func(_ *rand.Rand, step, _ int) []string { return []string{fmt.Sprint("pfadd k ", step)} },
	"list": func(r *rand.Rand, step, size int) []string {
		push := fmt.Sprint("rpush k e", step%400)
		if step < 600 {
			return []string{push}
		}
		return []string{
			push, fmt.Sprint("linsert k before e", r.IntN(400), " e", r.IntN(400)), fmt.Sprint("lrem k 1 e", r.IntN(400)),
			fmt.Sprint("ltrim k ", -max(size, earlierWrites-step), " -1"),
		}
	},
	"set": func(_ *rand.Rand, step, size int) []string {
		return append([]string{fmt.Sprint("sadd k e", earlierWrites-step)}, leaving("srem k e%d", step, size)...)
	},
	"hash": func(r *rand.Rand, step, size int) []string {
		set := fmt.Sprint("hsetex k ex ", 1000+r.IntN(1000), " fields 1 e", earlierWrites-step, " ", r.IntN(1000))
		return append([]string{set}, leaving("hdel k e%d", step, size)...)
	},
	"sorted-set": func(r *rand.Rand, step, size int) []string {
		lines := []string{fmt.Sprint("zadd k ", float64(step-earlierWrites)/100+r.Float64(), " e", earlierWrites-step)}
		if step%10 == 0 {
			lines = append(lines, fmt.Sprint("zremrangebyscore k -inf ", float64(step-earlierWrites-800)/100))
		}
		return append(lines, leaving("zrem k e%d", step, size)...)
	},
	"geo": func(r *rand.Rand, step, size int) []string {
		return append([]string{fmt.Sprint("geoadd k ", 12+2*r.Float64(), " ", 37+2*r.Float64(), " e", earlierWrites-step)}, leaving("zrem k e%d", step, size)...)
	},
	"bloom": func(_ *rand.Rand, step, size int) []string {
		return []string{fmt.Sprint("bf.insert k capacity ", size, " items ", step)}
	},
	gen.SketchGroup: func(_ *rand.Rand, step, size int) []string {
		kind := slices.Index(agedSizes, size)
		if step == 0 {
			return []string{[]string{"cf.reserve k 3000", "cms.initbydim k 200 4", "topk.reserve k 20"}[kind]}
		}
		return [][]string{
			{fmt.Sprint("cf.add k ", step), fmt.Sprint("cf.del k ", step-size)}, {fmt.Sprint("cms.incrby k ", step, " 1")}, {fmt.Sprint("topk.add k ", step)},
		}[kind]
	},
	"json": func(r *rand.Rand, step, size int) []string {
		if step == 0 {
			return []string{fmt.Sprintf(`json.set k $ {"a":[],"o":{"e%d":0},"s":"","n":1,"t":true}`, earlierWrites)}
		}
		var popped []string // from anywhere in the array
		for range leaving("", step, size+1) {
			popped = append(popped, fmt.Sprint("json.arrpop k $.a ", r.IntN(max(earlierWrites-step, size))))
		}
		return append([]string{
			fmt.Sprintf(`json.set k $.o.e%d "%030d"`, earlierWrites-step, step), fmt.Sprintf(`json.arrinsert k $.a %d "%030d"`, r.IntN(min(step, size)), step),
			`json.strappend k $.s "xx"`,
		}, slices.Concat(leaving("json.del k $.o.e%d", step, size), popped)...)
	},
	"stream": func(r *rand.Rand, step, size int) []string {
		lines := []string{fmt.Sprint("xadd k maxlen ", max(size, earlierWrites-step), " 0-", step+1, " f v")}
		if step == 0 {
			lines = append(lines, "xgroup create k g0 0", "xgroup create k g1 0")
		}
		lines = append(lines, fmt.Sprint("xreadgroup group g0 c", r.IntN(3), " streams k >"), fmt.Sprint("xack k g0 0-", max(step-5, 0)))
		if step%3 == 0 {
			lines = append(lines, fmt.Sprint("xdel k 0-", max(step-20, 0)))
		}
		return lines
	},
}

// leaving returns the commands that remove the oldest members, which are counted down to 1, so that size of them are left at the end.
func leaving(line string, step, size int) (lines []string) {
	const start = 1000
	gone := func(step int) int { return max(step-start, 0) * (earlierWrites - size) / (earlierWrites - start) }
	for i := gone(step); i < gone(step+1); i++ {
		lines = append(lines, fmt.Sprintf(line, earlierWrites-i))
	}
	return lines
}

// agedSizes holds the number of elements with which each key of a type ends.
var agedSizes = []int{200, 5, 700}

// age returns a tablet whose keys have a long history, and one that got their content at once. The tag of a key is its type.
func age(t *testing.T, f format.Number, kind string) (aged, fresh *agedTablet) {
	aged, fresh = newAgedTablet(t, f), newAgedTablet(t, f)
	r := rand.New(rand.NewPCG(1, 2))
	for i, size := range agedSizes {
		key := gen.Key(kind, i)
		for step := range earlierWrites {
			for _, line := range churns[kind](r, step, size) {
				aged.run(key, line)
			}
		}
		fresh.run(key, "restore k 0", bytes.Clone(aged.run(key, "dump k").Text))
	}
	return aged, fresh
}

// costsMore reports whether work is more than twice another. Whether a change divides or merges pages is chance, so both may differ by that.
func (c counted) costsMore(than counted) bool {
	const pages = 3
	return c.visited > 2*than.visited+pages || c.written > 2*than.written+pages*2048
}

// No command of the table costs more than twice as much on a key with a long history as on a fresh one with the same content. Commands on all
// keys of a database depend on the store, whose tests cover them.
func TestHistoryCostsNothing(t *testing.T) {
	short.Skip(t, short.Size)
	typeOf := map[string]string{"sort": "list"}
	groupsOf := map[string][]string{}
	for _, group := range gen.Groups() {
		kind := group
		if churns[kind] == nil {
			kind = typeOf[group]
		}
		if kind == "" {
			kind = "string"
		}
		groupsOf[kind] = append(groupsOf[kind], group)
	}
	tried := map[string]bool{}
	for kind := range churns {
		aged, fresh := age(t, format.Newest, kind)
		for _, group := range groupsOf[kind] {
			s := gen.New(gen.Config{Seed: 1, Keys: len(agedSizes), Tag: kind, Now: someTime, Group: group, Lists: true})
			for range 1500 {
				args := s.Next()
				spec, _ := command.Check(args, nil)
				if spec == nil || spec.Eval == nil {
					continue
				}
				tried[strings.ToLower(string(args[0]))] = true
				c := request.NewCommand(args...)
				if old, young := aged.try(c), fresh.try(c); old.costsMore(young) {
					t.Errorf("%s: %.80s: %+v, and %+v on a fresh copy", kind, gen.Format(args), old, young)
				}
			}
		}
	}
	for _, s := range command.List() {
		if s.Where == eval.Tablet && s.Group != "module" && !tried[s.Name] {
			t.Errorf("%s was not tried", s.Name)
		}
	}
}

// The same comparison finds the commands that step over deleted elements in format 1.
func TestHistoryCostsInFormat1(t *testing.T) {
	for kind, line := range map[string]string{"set": "smembers k", "stream": "xpending k g0 - + 10"} {
		c := commandOf(line)
		c.Args[slices.IndexFunc(c.Args, func(arg []byte) bool { return string(arg) == "k" })] = gen.Key(kind, 0)
		aged, fresh := age(t, format.Oldest, kind)
		if old, young := aged.try(c), fresh.try(c); !old.costsMore(young) {
			t.Errorf("%s: %+v, and %+v on a fresh copy", line, old, young)
		}
	}
}
