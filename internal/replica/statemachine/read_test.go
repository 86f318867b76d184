package statemachine

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// A client's goroutine reads while writes go on. A command on several records must not combine states that never existed
// together: if a write intervenes, the caller has to repeat it at a newer version.
func TestSeveralRecordsAreOfOneMoment(t *testing.T) {
	store, data := memstore.New(), NewData(slot.All)
	applier := NewApplier(0, data, store, &State{}, nil, nil)
	number := uint64(0)
	write := func() {
		number++
		value := fmt.Sprint(number)
		e := Entry{Kind: Write, ID: RequestID{Number: number}, MaxValue: 10_000}
		for _, key := range []string{"a", "b"} {
			e.Commands = append(e.Commands, words("SET", key, value), words("SADD", "set "+key, value, "all"),
				words("ZADD", "sorted-set "+key, value, value, "1", "all"), words("XADD", "stream "+key, value+"-1", "field", value),
				words("PFADD", "hyperloglog "+key, value))
		}
		if _, err := applier.Apply(number, &e, true); err != nil {
			t.Fatal(err)
		}
		ops, err := applier.Flush(nil)
		if err == nil {
			_, err = store.Apply(&kv.Write{State: ops}, false)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	write()
	for _, spec := range command.List() {
		if spec.Flags&eval.ReadOnly == 0 || spec.Scope != eval.SeveralRecords {
			continue
		}
		r := ReadContext{State: &disturbed{kv.View{Store: store, Version: store.Version()}, write}}
		a, b := "a", "b"
		switch spec.Group {
		case "set", "sorted-set", "stream", "hyperloglog":
			a, b = spec.Group+" a", spec.Group+" b"
		}
		c := words(spec.Name, a, b)
		switch {
		case spec.Name == "eval_ro":
			c = words("eval_ro", "return redis.call('mget', 'a', 'b')", "0")
		case spec.Name == "evalsha_ro" || spec.Name == "fcall_ro":
			continue // the same with another name for the script
		case spec.Last == -2: // a path follows the keys
			c = words(spec.Name, a, b, "$")
		case spec.Derived:
			c = words(spec.Name, "set a", "by", "*", "get", "*")
		case spec.Count > 0:
			c = words(spec.Name, "2", a, b)
		case spec.Keyword != "":
			c = words(spec.Name, spec.Keyword, a, b, "0", "0")
		}
		if replies, _ := data.Read(&r, []request.Command{c}, nil); !r.StaleVersion {
			t.Errorf("%s combines two moments: %q", spec.Name, replies)
		}
	}
}

// A client that asks for some random elements of a large collection gets them, although writes go on.
func TestWriteBetweenRandomElementsEndsTheRead(t *testing.T) {
	p, number := newPart(t), uint64(0)
	write := func(args ...string) {
		number++
		p.apply(Entry{Kind: Write, ID: RequestID{Number: number}, Time: someTime, Commands: []request.Command{words(args...)}})
		p.flush()
	}
	set, hash, sorted := []string{"SADD", "set"}, []string{"HSET", "hash"}, []string{"ZADD", "sorted"}
	for i := range 1000 {
		n := fmt.Sprint(i)
		set, hash, sorted = append(set, n), append(hash, n, n), append(sorted, n, n)
	}
	write(set...)
	write(hash...)
	write(sorted...)
	for _, c := range []request.Command{words("SRANDMEMBER", "set", "3"), words("HRANDFIELD", "hash", "3"), words("ZRANDMEMBER", "sorted", "3")} {
		scans := 0
		r := ReadContext{State: &disturbed{kv.View{Store: p.store, Version: p.store.Version()}, func() {
			if scans++; scans == 2 { // after the record and an element
				write("SET", "other", "value")
			}
		}}}
		if replies, _ := p.machine.Read(&r, []request.Command{c}, nil); !r.StaleVersion || scans != 3 {
			t.Errorf("%s replies %q after %d reads", c.Args[0], replies, scans)
		}
		r = ReadContext{State: p.store}
		if replies, _ := p.machine.Read(&r, []request.Command{c}, nil); len(replies) != 1 || !bytes.HasPrefix(replies[0], []byte("*3\r\n")) {
			t.Errorf("%s replies %q", c.Args[0], replies)
		}
	}
}

// Hit rates on dashboards count the keys that reads ask for.
func TestLookupsAreCounted(t *testing.T) {
	store, data, count := memstore.New(), NewData(slot.All), &Lookups{}
	state := &State{}
	applier := NewApplier(0, data, store, state, nil, nil)
	e := Entry{Kind: Write, MaxValue: 100, Time: 1000, Commands: []request.Command{
		words("MSET", "a", "1", "b", "2"), words("SET", "late", "3", "PX", "5"),
	}}
	if _, err := applier.Apply(1, &e, true); err != nil {
		t.Fatal(err)
	}
	ops, err := applier.Flush(nil)
	if err == nil {
		_, err = store.Apply(&kv.Write{State: ops}, false)
	}
	if err != nil {
		t.Fatal(err)
	}
	r := ReadContext{State: store, Time: 2000, Recorded: 2000, AfterExpiry: true, Sizes: &state.Sizes, Lookups: count}
	data.Read(&r, []request.Command{words("GET", "a"), words("MGET", "a", "b", "none"), words("GET", "late")}, nil)
	if found, missed := count.Load(); found != 3 || missed != 2 {
		t.Errorf("%d keys found and %d missed, want 3 and 2", found, missed)
	}
	if state.Keys.Total() != 3 || state.Expiring.Total() != 1 {
		t.Errorf("%d keys, %d with an expiry", state.Keys.Total(), state.Expiring.Total())
	}
}

// disturbed is a view of a store that changes after each read.
type disturbed struct {
	kv.View
	change func()
}

func (d *disturbed) Get(key []byte) ([]byte, error) {
	defer d.change()
	return d.View.Get(key)
}

func (d *disturbed) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	defer d.change()
	return d.View.Scan(lower, upper, fn)
}

// countedGets counts the records that are looked up.
type countedGets struct {
	kv.Reader
	gets int
}

func (c *countedGets) Get(key []byte) ([]byte, error) {
	c.gets++
	return c.Reader.Get(key)
}

// A command can name the same keys very often. Without a limit, one that takes a line would occupy a processor for days, even after its
// client has gone.
func TestAReadReadsALimitedAmount(t *testing.T) {
	short.Skip(t, short.Size)
	p := newPart(t)
	const size = 16 << 20
	long := strings.Repeat("x", size)
	set := []string{"SADD", "set"}
	for i := range size / 4096 {
		set = append(set, long[:4096]+fmt.Sprint(i))
	}
	for i, c := range [][]string{{"SET", "text", long}, set} {
		p.state.raised = format.Number(1 + i) // with format 1, the string is one record
		p.apply(Entry{Kind: Write, ID: RequestID{Number: uint64(i + 1)}, Time: someTime, MaxValue: size, Commands: []request.Command{words(c...)}})
		p.flush()
	}
	const enough = maxReadBytes/size + 1
	for _, c := range []struct {
		args  []string
		reply string
	}{
		{slices.Repeat([]string{"text"}, enough), "-ERR the command would read too much at once: "},
		{slices.Repeat([]string{"text"}, 10), ":10\r\n"},
		{slices.Repeat([]string{"set"}, enough), "-ERR the command would read too much at once: "},
		{slices.Repeat([]string{"set"}, 2), ":4096\r\n"},
	} {
		cmd := append([]string{"EXISTS"}, c.args...)
		if c.args[0] == "set" {
			cmd = append([]string{"SINTERCARD", fmt.Sprint(len(c.args))}, c.args...)
		}
		r := ReadContext{State: p.store, Time: someTime}
		replies, _ := NewData(slot.All).Read(&r, []request.Command{words(cmd...), words("EXISTS", "text")}, nil)
		if len(replies) == 0 || !strings.HasPrefix(string(replies[0]), c.reply) {
			t.Errorf("%s of %d keys replies %.100q, want %q", cmd[0], len(c.args), replies, c.reply)
		}
	}
}

// A session leaves the copying of long values to others. It must not read all of them before.
func TestASessionReadsNoLongValuesToCopy(t *testing.T) {
	p := newPart(t)
	p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Time: someTime, MaxValue: 1 << 20, Commands: []request.Command{
		words("SET", "text", strings.Repeat("x", eval.LongValue)),
	}})
	p.flush()
	state := countedGets{Reader: p.store}
	r := ReadContext{State: &state, Time: someTime, Lend: true}
	NewData(slot.All).Read(&r, []request.Command{words("MGET", "text", "text", "text")}, nil)
	if !r.Long || state.gets != 1 {
		t.Errorf("Long is %t after %d lookups, want true after 1", r.Long, state.gets)
	}
}
