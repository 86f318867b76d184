package hot

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/eval"
)

const (
	// costPerSample is the mean cost between two samples. A byte costs 1, and so does a nanosecond of work.
	costPerSample = 256 << 10
	// costlyPlaces is the number of keys that are counted in each period.
	costlyPlaces = 64
	// A key is costly while it has costlySamples in the last one or two periods, which cost at least costlyRate a second.
	costlySamples, costlyRate = 3, 2 * costPerSample
)

// CostSampler picks the commands of one session by their cost. Each unit of cost has the same chance, as each byte has in a heap profile.
type CostSampler struct {
	random Sampler
	left   int64 // until the next sample
}

// NewCostSampler returns the sampler of a session.
func NewCostSampler(session int64) CostSampler {
	s := CostSampler{random: NewSampler(^session)}
	s.draw()
	return s
}

// uniform returns a random number above 0 and up to 1.
func (s *CostSampler) uniform() float64 {
	s.random.Picks()
	return float64(s.random>>11+1) / (1 << 53)
}

func (s *CostSampler) draw() { s.left = int64(-math.Log(s.uniform()) * costPerSample) }

// Picks reports whether the next command is a sample. The caller must then call Keys.CountCost.
func (s *CostSampler) Picks(cost int64) bool {
	s.left -= cost
	return s.left < 0
}

// Use is a command that a CostSampler has picked. A transaction has several.
type Use struct {
	Database uint8
	Spec     *eval.Spec
	Args     [][]byte
}

// CountCost counts the bytes and the work of a sample for one of its keys, which it draws. So the keys share the cost equally. It retains
// no argument.
func (k *Keys) CountCost(s *CostSampler, bytes, work int64, uses ...Use) {
	s.draw()
	var chosen costlyKey
	var name []byte
	keys, writes := 0.0, false
	for _, u := range uses {
		if u.Spec.First == 0 {
			continue
		}
		u.Spec.EachKey(u.Database, u.Args, func(database uint8, key []byte) bool {
			if keys++; s.uniform() <= 1/keys {
				chosen.database, name, writes = database, key, u.Spec.IsWrite()
			}
			return true
		})
	}
	if keys == 0 || len(name) > MaxKey {
		return
	}
	commands := -1 / math.Expm1(-float64(bytes+work)/costPerSample) // for which the sample stands
	chosen.samples, chosen.bytes, chosen.work = 1, commands*float64(bytes), commands*float64(work)
	if writes {
		chosen.writes = commands
	} else {
		chosen.reads = commands
	}
	k.costly.add(k.host.Now(), name, chosen)
}

// costlyKeys holds the sums of the even and the odd period.
type costlyKeys struct {
	mu      sync.Mutex
	periods [2]struct {
		number uint64
		keys   []costlyKey
	}
}

// costlyKey has the sums of a key in a period.
type costlyKey struct {
	name                       string
	database                   uint8
	samples                    int
	reads, writes, bytes, work float64
	inherited                  float64 // the rank of the key whose place it has taken
}

func (c *costlyKey) rank() float64 { return c.inherited + c.bytes + c.work }

func (c *costlyKey) add(other *costlyKey) {
	c.samples += other.samples
	c.reads, c.writes, c.bytes, c.work = c.reads+other.reads, c.writes+other.writes, c.bytes+other.bytes, c.work+other.work
}

func (t *costlyKeys) add(now time.Duration, name []byte, sample costlyKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := &t.periods[periodOf(now)%2]
	if p.number != periodOf(now) {
		p.number, p.keys = periodOf(now), p.keys[:0]
	}
	last := 0
	for i := range p.keys {
		if c := &p.keys[i]; c.name == string(name) && c.database == sample.database {
			c.add(&sample)
			return
		} else if c.rank() < p.keys[last].rank() {
			last = i
		}
	}
	if sample.name = string(name); len(p.keys) < costlyPlaces {
		p.keys = append(p.keys, sample)
		return
	}
	sample.inherited = p.keys[last].rank()
	p.keys[last] = sample
}

// list returns the costly keys, the costliest one first.
func (t *costlyKeys) list(now time.Duration) (keys []admin.HotKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var sums []costlyKey
	for _, p := range t.periods {
		if p.number+1 < periodOf(now) {
			continue
		}
		for _, c := range p.keys {
			if i := slices.IndexFunc(sums, func(s costlyKey) bool { return s.name == c.name && s.database == c.database }); i >= 0 {
				sums[i].add(&c)
			} else {
				sums = append(sums, c)
			}
		}
	}
	seconds := max(min(now, period+now%period), time.Second).Seconds()
	rate := func(sum float64) int64 { return int64(math.Round(sum / seconds)) }
	for _, c := range sums {
		if c.samples >= costlySamples && rate(c.bytes+c.work) >= costlyRate {
			keys = append(keys, admin.HotKey{
				Key: c.name, Database: int(c.database), ReadsPerSecond: rate(c.reads), WritesPerSecond: rate(c.writes),
				BytesPerSecond: rate(c.bytes), WorkMicrosPerSecond: rate(c.work / 1000),
			})
		}
	}
	SortByCost(keys)
	return keys
}

// SortByCost sorts keys so that the costliest one is first.
func SortByCost(keys []admin.HotKey) {
	slices.SortStableFunc(keys, func(a, b admin.HotKey) int { return cmp.Compare(b.Load().Cost(), a.Load().Cost()) })
}
