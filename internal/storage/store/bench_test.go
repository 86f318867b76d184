package store_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

const benchKeys = 10_000

func benchKey(i int) []byte { return fmt.Appendf(nil, "d__hash____key:%033d", i) }

func benchStore(b *testing.B, cfg store.Config) *store.Store {
	b.Helper()
	cfg.Dir = b.TempDir()
	s, err := store.Open(cfg)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = s.Close() })
	var w kv.Write
	for i := range benchKeys {
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: benchKey(i), Value: make([]byte, 100)})
	}
	if _, err := s.Apply(&w, false); err != nil {
		b.Fatal(err)
	}
	return s
}

func BenchmarkGet(b *testing.B) {
	keys := make([][]byte, benchKeys)
	for i := range keys {
		keys[i] = benchKey(i)
	}
	for name, cfg := range map[string]store.Config{"hot": {}, "pebble": {ValueCacheBytes: -1}} {
		b.Run(name, func(b *testing.B) {
			s := benchStore(b, cfg)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, err := s.Get(keys[i%benchKeys]); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(name+"_parallel", func(b *testing.B) {
			s := benchStore(b, cfg)
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				for i := rand.IntN(benchKeys); pb.Next(); i++ {
					if _, err := s.Get(keys[i%benchKeys]); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}

// Each iteration reads ten keys from a random position on, as SCAN does. The range ends with the tablet, which has all
// slots, and all keys are in the memtable.
func BenchmarkScan(b *testing.B) {
	s := benchStore(b, store.Config{})
	for range 10 {
		var w kv.Write
		for range 10_000 {
			key := binary.BigEndian.AppendUint16([]byte{0x80}, uint16(rand.IntN(16384)))
			w.State = append(w.State, kv.Op{Kind: kv.Set, Key: binary.BigEndian.AppendUint64(key, rand.Uint64()), Value: make([]byte, 100)})
		}
		if _, err := s.Apply(&w, false); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		read := 0
		from := binary.BigEndian.AppendUint16([]byte{0x80}, uint16(rand.IntN(16384)))
		if err := s.Scan(from, []byte{0x81}, func(_, _ []byte) bool { read++; return read < 10 }); err != nil {
			b.Fatal(err)
		}
	}
}

// Each iteration is one turn of a worker: 32 groups append one entry each, and one key of each changes.
func BenchmarkApply(b *testing.B) {
	for _, sync := range []bool{false, true} {
		b.Run(fmt.Sprintf("sync=%v", sync), func(b *testing.B) {
			s := benchStore(b, store.Config{})
			b.ReportAllocs()
			value := make([]byte, 100)
			for i := uint64(1); b.Loop(); i++ {
				var w kv.Write
				for g := range uint32(32) {
					op := kv.LogOp{Group: g, Append: []kv.Entry{{Index: i, Term: 1, Data: value}}}
					if i%1000 == 0 {
						op.Truncate = &kv.Position{Index: i - 500, Term: 1}
					}
					w.Log = append(w.Log, op)
					w.State = append(w.State, kv.Op{Kind: kv.Set, Key: benchKey(rand.IntN(benchKeys)), Value: value})
				}
				p, err := s.Apply(&w, sync)
				if err == nil {
					err = p.Wait()
				}
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Each iteration is one HSET of 100 new fields in a hash that is larger than all caches: it looks each field up and writes
// it. The checkpoints and compactions that this causes are part of the time.
func BenchmarkNewElements(b *testing.B) {
	const fields, before = 100, 1_000_000
	s := benchStore(b, store.Config{CacheBytes: 16 << 20, ValueCacheBytes: 16 << 20, CheckpointBytes: 16 << 20})
	random := rand.New(rand.NewPCG(1, 2))
	write := func(look bool) {
		w := kv.Write{State: make([]kv.Op, 0, fields)}
		for range fields {
			element := make([]byte, 0, 64)
			element = binary.BigEndian.AppendUint64(append(element, "e\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01m"...), random.Uint64())
			element = append(element, "f123456789"...)
			size := len(element)
			element = append(element, "0123456789abcd"...)
			if look {
				if _, err := s.Get(element[:size]); !errors.Is(err, kv.ErrNotFound) {
					b.Fatal(err)
				}
			}
			w.State = append(w.State, kv.Op{Kind: kv.Set, Key: element[:size:size], Value: element[size:]})
		}
		if _, err := s.Apply(&w, false); err != nil {
			b.Fatal(err)
		}
	}
	for range before / fields {
		write(false)
	}
	b.ReportAllocs()
	for b.Loop() {
		write(true)
	}
}
