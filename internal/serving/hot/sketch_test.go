package hot

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/request"
)

// send lets one session send commands at a steady rate.
func (n *node) send(perSecond int, d time.Duration, next func() string) {
	sampler := NewSampler(int64(n.now))
	for end := n.now + d; n.now < end; n.now += time.Second / time.Duration(perSecond) {
		if sampler.Picks() {
			cmd := parse(next())
			n.Count(0, cmd.Spec, cmd.Args)
		}
	}
}

func near(got, want int64) bool { return math.Abs(float64(got-want)) <= 0.2*float64(want) }

func TestTheSketchFindsHotKeysAmongAMillion(t *testing.T) {
	for seed := range uint64(3) {
		n, chance := newNode(t), rand.New(rand.NewPCG(seed, 1))
		n.send(200_000, 12*time.Second, func() string {
			switch share := chance.IntN(100); {
			case share < 10:
				return "GET first"
			case share < 15:
				return "INCR second"
			case share < 16:
				return "MGET a third"
			}
			return fmt.Sprint("GET cold", chance.IntN(1_000_000))
		})
		got := n.Metrics().Hottest
		want := []admin.HotKey{{Key: "first", ReadsPerSecond: 20_000}, {Key: "second", WritesPerSecond: 10_000}, {Key: "a", ReadsPerSecond: 2000}, {Key: "third", ReadsPerSecond: 2000}}
		if !slices.EqualFunc(got, want, func(a, b admin.HotKey) bool {
			return a.Key == b.Key && near(a.ReadsPerSecond, b.ReadsPerSecond) && near(a.WritesPerSecond, b.WritesPerSecond)
		}) {
			t.Errorf("seed %d: the hot keys are %+v, want about %+v", seed, got, want)
		}
		n.pass(2 * period)
		if m := n.Metrics(); m.Hot != 0 {
			t.Errorf("seed %d: without commands, these keys are hot: %+v", seed, m.Hottest)
		}
	}
}

// More keys are busy than the table has places, and then one becomes much hotter.
func TestAHotKeyEntersAFullTable(t *testing.T) {
	n, chance := newNode(t), rand.New(rand.NewPCG(1, 1))
	busy := func() string { return fmt.Sprint("GET busy", chance.IntN(600)) }
	n.send(200_000, 8*time.Second, busy)
	if m := n.Metrics(); m.Hot < sets*places/2 || len(m.Hottest) != maxReported {
		t.Fatalf("%d keys are hot, and %d reported", m.Hot, len(m.Hottest))
	}
	n.send(200_000, 2*time.Second, func() string {
		if chance.IntN(10) == 0 {
			return "GET news"
		}
		return busy()
	})
	if first := n.Metrics().Hottest[0]; first.Key != "news" || !near(first.ReadsPerSecond, 20_000) {
		t.Errorf("the hottest key is %+v", first)
	}
}

// Some programs open a connection for each command.
func TestTheFirstCommandOfASessionHasTheSameChance(t *testing.T) {
	picked := int64(0)
	for session := range int64(32_000) {
		if s := NewSampler(session); s.Picks() {
			picked++
		}
	}
	if !near(picked, 32_000/SampleEvery) {
		t.Errorf("%d of 32,000 are picked", picked)
	}
}

func TestVeryLongKeysAreNotCounted(t *testing.T) {
	n := newNode(t)
	n.heat("GET "+strings.Repeat("a", MaxKey), time.Second)
	n.heat("GET "+strings.Repeat("b", MaxKey+1), time.Second)
	if m := n.Metrics(); m.Hot != 1 || len(m.Hottest[0].Key) != MaxKey {
		t.Errorf("%d keys are hot", m.Hot)
	}
}

func TestReportsAddUp(t *testing.T) {
	one := []admin.HotKey{{Key: "a", ReadsPerSecond: 5, Copies: 1}, {Key: "\x00\r\n\xff", Database: 3, WritesPerSecond: 8}}
	other := []admin.HotKey{{Key: "a", ReadsPerSecond: 4, WritesPerSecond: 1, Copies: 1}, {Key: "a", Database: 1, ReadsPerSecond: 2}}
	got := Sum(slices.Concat(DecodeReport(AppendReport(nil, one)), DecodeReport([]byte("-ERR an old node\r\n")), DecodeReport(AppendReport(nil, other))))
	if want := []admin.HotKey{{Key: "a", ReadsPerSecond: 9, WritesPerSecond: 1, Copies: 2}, one[1], other[1]}; !slices.Equal(got, want) {
		t.Errorf("the sum is %+v, want %+v", got, want)
	}
}

func FuzzDecodeReport(f *testing.F) {
	f.Add(AppendReport(nil, []admin.HotKey{{Key: "a", Database: 1, ReadsPerSecond: 2}}))
	f.Fuzz(func(t *testing.T, text []byte) {
		keys := DecodeReport(text)
		if again := DecodeReport(AppendReport(nil, keys)); !slices.Equal(keys, again) {
			t.Errorf("%+v becomes %+v", keys, again)
		}
	})
}

// BenchmarkCommand measures what the sketch adds to each command, without reading the clock for a sample.
func BenchmarkCommand(b *testing.B) {
	for _, keys := range []int{1, 1 << 10, 1 << 16} {
		b.Run(fmt.Sprint(keys, " keys"), func(b *testing.B) {
			n, sampler := newNode(b), NewSampler(1)
			commands := make([]request.Command, keys)
			for i := range commands {
				commands[i] = parse(fmt.Sprintf("GET key:%012d", i))
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if cmd := &commands[i&(keys-1)]; sampler.Picks() {
					n.now += SampleEvery * time.Microsecond
					n.Count(0, cmd.Spec, cmd.Args)
				}
			}
		})
	}
}
