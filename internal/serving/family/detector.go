package family

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

const (
	// interval is the unit of counting.
	interval = 2 * time.Second
	// One in 1<<maxShift commands is a sample. Those that may span are picked more often, up to about maxSamples in an interval.
	// Otherwise ten of them a second would leave too few samples.
	maxShift   = 5
	maxSamples = 1024
	// maxCandidates bounds the prefixes that a node counts. A further one has to wait until another has gone quiet.
	maxCandidates = 512
	// MaxPipeline is the length of the longest pipeline that counts.
	MaxPipeline = 4
)

// Proposal is what a node has seen of a prefix.
type Proposal struct {
	Prefix string
	// Rate is the number of spanning commands a second, and 0 if they make no family at this node. All counts all commands on the prefix.
	Rate, All uint64
	// Tied is set if a command has used one of its keys together with a {tag} of the same slot, as in user:1 and {user:1}:cart. A family
	// would part them.
	Tied bool
}

// Sampler picks the samples among the commands of one session. The value is the state of a linear congruential generator; any will do.
type Sampler uint64

// picks returns true once in 1<<shift calls.
func (s *Sampler) picks(shift uint32) bool {
	*s = *s*6364136223846793005 + 1442695040888963407
	return uint32(*s>>32)>>(32-maxShift)>>(maxShift-shift) == 0
}

// Detector finds families in the commands of a node's clients. The zero value is ready, and nil finds none.
type Detector struct {
	shift    atomic.Uint32 // for commands that may span
	picked   atomic.Uint32 // of those, in this interval
	watching atomic.Bool   // there are candidates
	layout   atomic.Pointer[slot.Layout]

	mu         sync.Mutex
	candidates map[string]*candidate
	lengths    [slot.MaxFamily + 1]uint16 // the number of candidates with each length
	began      time.Duration              // of this interval
	proposals  []Proposal
}

// Note takes a command of a client. A transaction is one command. It retains no argument.
func (d *Detector) Note(s *Sampler, database uint8, spec *eval.Spec, args [][]byte) {
	switch {
	case d == nil:
	case maySpan(spec):
		if shift := d.shift.Load(); s.picks(shift) {
			d.pick(shift)
			d.sample(&eval.Command{Spec: spec, Database: database, Args: args}, true, 1<<shift)
		}
	case d.watching.Load() && s.picks(maxShift):
		d.sample(&eval.Command{Spec: spec, Database: database, Args: args}, false, 1<<maxShift)
	}
}

func maySpan(s *eval.Spec) bool {
	return (s.IsWrite() || s.Blocking != nil) && s.Split == eval.None && (s.Flags&eval.Nested != 0 || s.HasSeveralKeys())
}

// pick counts a sample that may span. Beyond maxSamples, the rest of the interval has the least chance.
func (d *Detector) pick(shift uint32) {
	if d.picked.Add(1<<shift)>>shift > 2*maxSamples {
		d.shift.Store(maxShift)
	}
}

// WrittenKey returns the key of a write that has exactly one.
func WrittenKey(spec *eval.Spec, args [][]byte) (key []byte, ok bool) {
	if !spec.IsWrite() || spec.First == 0 || spec.HasSeveralKeys() || spec.First >= len(args) {
		return nil, false
	}
	return args[spec.First], true
}

// NotePipeline takes the keys of a pipeline of two to MaxPipeline commands, which all have a WrittenKey. Note gets these commands, too.
func (d *Detector) NotePipeline(s *Sampler, database uint8, keys [][]byte) {
	if d == nil {
		return
	}
	shift := d.shift.Load()
	if !s.picks(shift) {
		return
	}
	d.pick(shift)
	used := usedKeys{layout: d.layout.Load()}
	for _, key := range keys {
		used.add(database, key)
	}
	if prefix := used.family(); prefix != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if c := d.candidate(prefix); c != nil {
			c.addPipeline(used.hashes[:used.count], 1<<shift)
		}
	}
}

// sample counts a command that stands for weight commands.
func (d *Detector) sample(cmd *eval.Command, joint bool, weight uint32) {
	used := usedKeys{layout: d.layout.Load()}
	cmd.EachKey(func(database uint8, key []byte) bool {
		used.add(database, key)
		return joint || used.count < tableSize
	})
	var prefix []byte
	if joint {
		prefix = used.family()
	}
	if prefix == nil && !d.watching.Load() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if prefix != nil {
		if c := d.candidate(prefix); c != nil {
			c.add(used.hashes[:used.count], weight)
		}
	}
	for n := slot.MinFamily; n <= min(len(used.untagged), slot.MaxFamily); n++ {
		if d.lengths[n] == 0 {
			continue
		}
		if c := d.candidates[string(used.untagged[:n])]; c != nil {
			now := &c.intervals[0]
			now.all, now.tied = now.all+weight, now.tied || used.tagged && !used.several
		}
	}
}

// candidate returns the candidate with a prefix. It returns nil if there is no room for a new one.
func (d *Detector) candidate(prefix []byte) *candidate {
	c := d.candidates[string(prefix)]
	if c != nil || len(d.candidates) >= maxCandidates {
		return c
	}
	return d.add(string(prefix))
}

func (d *Detector) add(prefix string) *candidate {
	if d.candidates == nil {
		d.candidates = map[string]*candidate{}
	}
	c := new(candidate)
	d.candidates[prefix] = c
	d.lengths[len(prefix)]++
	d.watching.Store(true)
	return c
}

// Tick takes the time, the current layout, and the result of Cluster.Asked. It should be called every two seconds. It returns the answers
// for those prefixes, and then its own proposals, the busiest one first. The caller must not modify them.
func (d *Detector) Tick(now time.Duration, l *slot.Layout, asked []string) []Proposal {
	if d == nil {
		return nil
	}
	d.layout.Store(l)
	d.mu.Lock()
	defer d.mu.Unlock()
	took := now - d.began
	if took < interval {
		return d.proposals
	}
	d.began, d.proposals = now, nil
	d.shift.Store(uint32(min(bits.Len32(d.picked.Swap(0)/maxSamples), maxShift)))
	var own []Proposal
	for prefix, c := range d.candidates {
		c.asked = slices.Contains(asked, prefix)
		p, report := c.endInterval(took)
		if p.Prefix = prefix; report && c.asked {
			d.proposals = append(d.proposals, p)
		} else if report {
			own = append(own, p)
		}
		if c.quiet() {
			delete(d.candidates, prefix)
			d.lengths[len(prefix)]--
		}
	}
	for _, prefix := range asked {
		if d.candidates[prefix] == nil {
			d.add(prefix)
		}
	}
	d.watching.Store(len(d.candidates) > 0)
	slices.SortFunc(d.proposals, busiestFirst)
	slices.SortFunc(own, busiestFirst)
	d.proposals = append(d.proposals, own...)
	return d.proposals
}

func busiestFirst(a, b Proposal) int {
	return cmp.Or(cmp.Compare(b.Rate, a.Rate), cmp.Compare(a.Prefix, b.Prefix))
}

// usedKeys describes the keys of one command.
type usedKeys struct {
	layout          *slot.Layout
	first, untagged []byte // the first key, and the first one without a {tag}
	common          int    // length of the prefix of first that all keys have
	slot            uint16 // of first
	several, tagged bool
	// hashes has the first count different keys.
	hashes [tableSize]uint32
	count  int
}

func (u *usedKeys) add(database uint8, key []byte) {
	if u.count == 0 {
		u.first, u.common, u.slot = key, min(len(key), slot.MaxFamily), u.layout.Slot(database, key)
	} else {
		n := 0
		for n < u.common && n < len(key) && key[n] == u.first[n] {
			n++
		}
		u.common, u.several = n, u.several || u.layout.Slot(database, key) != u.slot
	}
	if bytes.IndexByte(key, '{') >= 0 {
		u.tagged = true
	} else if u.untagged == nil {
		u.untagged = key
	}
	if u.count < len(u.hashes) {
		if h := hashOf(key); !slices.Contains(u.hashes[:u.count], h) {
			u.hashes[u.count], u.count = h, u.count+1
		}
	}
}

// family returns the family of the keys. It returns nil if they are in one slot, or no family could bring them there.
func (u *usedKeys) family() []byte {
	if !u.several || u.tagged {
		return nil
	}
	prefix := u.first[:u.common]
	if colon := bytes.LastIndexByte(prefix, ':'); colon >= 0 {
		prefix = prefix[:colon+1]
	}
	for n := len(prefix); n > 0 && n < len(u.first) && !utf8.RuneStart(u.first[n]); n-- { // the keys differ within a character
		prefix = prefix[:n-1]
	}
	if len(prefix) < slot.MinFamily || !utf8.Valid(prefix) {
		return nil
	}
	return prefix
}

func hashOf(key []byte) uint32 { return uint32(record.HashOf(key)) }
