package tablet

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// BenchmarkSet measures the only replica of a tablet: it proposes 64 SETs of 100 bytes, applies and answers them. The
// store discards the changes, so its cost is not included.
func BenchmarkSet(b *testing.B) {
	const batch = 64
	store := memstore.New()
	now := time.Hour
	if _, err := store.Apply(Bootstrap(theTablet, slot.Uniform(allTablets).Range(theTablet), nodeID(1), worldStart, format.Newest), true); err != nil {
		b.Fatal(err)
	}
	cfg := Config{
		Tablet: theTablet, Node: nodeID(1), Store: discarding{store}, Machine: statemachine.NewData(slot.Uniform(allTablets).Range(theTablet)),
		Random: rand.New(rand.NewPCG(1, 1)), MaxValue: 1 << 20,
	}
	var g *Group
	if err := store.Groups(func(stored kv.Group) (err error) { g, err = Open(cfg, stored, now); return err }); err != nil {
		b.Fatal(err)
	}
	turn := Turn{Out: nowhere{}}
	step := func() {
		turn.Reset(now)
		err := g.Ready(&turn)
		for more := true; more && err == nil; {
			more, err = turn.Apply()
		}
		if err != nil {
			b.Fatal(err)
		}
		turn.Applied()
		turn.BeginSync()
		turn.Persisted()
	}
	for !g.Serving() || !g.fastPath.on {
		now += time.Second
		g.Tick(now, 0, func(ident.NodeID) bool { return true })
		step()
	}
	value, waiter := make([]byte, 100), &countingWaiter{}
	var commands [batch]request.Command
	for i := range commands {
		commands[i] = request.NewCommand([]byte("SET"), fmt.Appendf(nil, "%s%d", key("k"), i), value)
	}
	number := uint64(0)
	b.ReportAllocs()
	b.ResetTimer()
	for done := 0; done < b.N; done += batch {
		for i := range commands {
			number++
			o := statemachine.RequestID{Node: nodeID(2), Boot: 1, Number: number, Low: number - min(number, batch)}
			if r := g.Write(now, writeOf(o, commands[i:i+1], waiter), Fullness{}); r != request.Accepted {
				b.Fatalf("refused: %d", r)
			}
		}
		for g.HasWork() {
			step()
		}
	}
	if waiter.done != int(number) {
		b.Fatalf("%d of %d writes are answered", waiter.done, number)
	}
}

// discarding is a store that ignores all Writes.
type discarding struct{ *memstore.Store }

func (discarding) Apply(*kv.Write, bool) (kv.Pending, error) { return nil, nil }

// nowhere is an Outbox of a group without other replicas.
type nowhere struct{}

func (nowhere) Raft(ident.NodeID, uint32, bool, []byte) {}

func (nowhere) LongAppendWaits(ident.NodeID, uint32) bool { return false }
