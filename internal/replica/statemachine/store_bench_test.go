package statemachine

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// The load of BenchmarkStore is that of `redis-benchmark -r 100000 -d 100 -c 50 -P 16`.
const (
	benchKeys     = 100_000
	benchPipeline = 16
	benchTurn     = 400 // commands of an entry, which is a turn
)

// BenchmarkStore measures the commands of redis-benchmark from the log entry to the real store, with its checkpoints. cpu-ns/op is the
// processor time of the whole process, which other load on the machine hardly changes. Give it a number, as in -benchtime 400000x.
func BenchmarkStore(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // as in a busy node
	value := strings.Repeat("x", 100)
	set, push, add, score := "set key:# "+value, "lpush mylist "+value, "sadd myset element:#", "zadd myzset # element:#"
	for _, c := range []struct{ name, fill, measured string }{
		{"SET", "", set},
		{"GET", set, "get key:#"},
		{"DEL", "set key:@ " + value, "del key:@"},
		{"INCR", "", "incr counter:#"},
		{"LPUSH", "", push},
		{"RPOP", push, "rpop mylist"},
		{"SADD", "", add},
		{"HSET", "", "hset myhash element:# " + value},
		{"SPOP", "sadd myset element:@", "spop myset"},
		{"ZADD", "", score},
		{"ZPOPMIN", "zadd myzset # element:@", "zpopmin myzset"},
		{"LRANGE", push, "lrange mylist 0 99"},
		{"MSET", "", "mset" + strings.Repeat(" key:# "+value, 10)},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := newStoredTablet(b)
			if c.fill != "" {
				s.write(s.entries(c.fill, b.N))
			}
			var run func()
			if commandOf(c.measured).Spec.IsWrite() {
				entries := s.entries(c.measured, b.N)
				run = func() { s.write(entries) }
			} else {
				entries := s.entries(c.measured, min(b.N, benchKeys))
				run = func() { s.read(entries, b.N) }
			}
			runtime.GC()
			b.ReportAllocs()
			b.ResetTimer()
			before := processTime(b)
			run()
			b.ReportMetric(float64(processTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

func processTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// storedTablet is the only replica of a tablet, on a disk.
type storedTablet struct {
	b       *testing.B
	store   *store.Store
	data    *Data
	state   State
	applier *Applier
	random  *rand.Rand
	buffer  CommandBuffer
	ops     []kv.Op

	encoded, applied uint64 // numbers of entries
}

func newStoredTablet(b *testing.B) *storedTablet {
	const memory = 1 << 30
	disk, err := store.Open(store.Config{Dir: b.TempDir(), CacheBytes: memory / 4, ValueCacheBytes: memory / 4, ChangesBytes: memory / 8, MemTableBytes: 1 << 20})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = disk.Close() })
	s := &storedTablet{b: b, store: disk, data: NewData(slot.All), state: State{Time: someTime, raised: format.Newest}, random: rand.New(rand.NewPCG(1, 1))}
	s.applier = NewApplier(0, s.data, disk, &s.state, new(LongValues), nil)
	return s
}

// entries returns log entries with n commands. In line, # stands for a random number, and @ for one that no other command has.
func (s *storedTablet) entries(line string, n int) (all [][]byte) {
	words := strings.Fields(line)
	for done := 0; done < n; {
		s.encoded++
		e := Entry{Kind: Write, ID: RequestID{Node: nodeID(1), Boot: 1, Number: s.encoded, Low: s.encoded}, Time: someTime, Seed: s.encoded, MaxValue: 1 << 20}
		for ; done < n && len(e.Commands) < benchTurn; done++ {
			args := make([][]byte, len(words))
			for i, word := range words {
				args[i] = []byte(word)
				switch last := len(word) - 1; word[last] {
				case '#':
					args[i] = fmt.Appendf(args[i][:last], "%012d", s.random.IntN(benchKeys))
				case '@':
					args[i] = fmt.Appendf(args[i][:last], "%012d", done*1_000_003%1e9)
				}
			}
			e.Commands = append(e.Commands, request.NewCommand(args...))
		}
		all = append(all, e.Encode())
	}
	return all
}

// write applies each entry in a turn of its own.
func (s *storedTablet) write(entries [][]byte) {
	for _, encoded := range entries {
		e, err := DecodeEntry(encoded, &s.buffer)
		if err != nil {
			s.b.Fatal(err)
		}
		s.applied++
		r, err := s.applier.Apply(s.applied, &e, true)
		if err != nil || len(r.Replies) != len(e.Commands) || r.Replies[0][0] == '-' {
			s.b.Fatalf("%.3q: %v", r.Replies, err)
		}
		s.buffer.Clear()
		if s.ops, err = s.applier.Flush(s.ops[:0]); err != nil {
			s.b.Fatal(err)
		}
		s.ops = append(s.ops, kv.Op{Kind: kv.Set, Key: []byte("head"), Value: s.state.Append(nil)})
		if _, err := s.store.Apply(&kv.Write{State: s.ops, Derived: []kv.Derived{{To: len(s.ops)}}}, false); err != nil {
			s.b.Fatal(err)
		}
	}
}

// read evaluates n commands of the entries, a pipeline at a time, as a session does.
func (s *storedTablet) read(entries [][]byte, n int) {
	var replies [][]byte
	view, r := kv.View{Store: s.store, Version: s.store.Version()}, ReadContext{}
	for i := 0; n > 0; i++ {
		e, err := DecodeEntry(entries[i%len(entries)], &s.buffer)
		if err != nil {
			s.b.Fatal(err)
		}
		for rest := e.Commands; len(rest) > 0; rest, n = rest[len(replies):], n-len(replies) {
			r = ReadContext{State: &view, Time: someTime, Lend: true}
			if replies, _ = s.data.Read(&r, rest[:min(len(rest), benchPipeline)], replies[:0]); replies[0][0] == '-' {
				s.b.Fatalf("%q", replies[0])
			}
		}
	}
}
