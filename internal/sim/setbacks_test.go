package sim

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/record"
)

// setbacks is a world whose keys move there and back, and whose disks are restored from copies of different ages. Each tablet has one
// replica. Each write of a key has a higher number than all before it, so the disks tell which value of a key has survived.
type setbacks struct {
	*run
	chance  *rand.Rand
	keys    []string
	written int
	// least is the highest number of each key that was on a disk after the latest recovery, or has been acknowledged since.
	least map[string]int
	// copies restore the disk of each machine to some time since the latest recovery.
	copies map[*Machine][]func()
	// doubled counts the keys of which a recovery has left copies with different values.
	doubled int
}

var writeNumber = regexp.MustCompile(`<(\d+)>`)

// numberIn returns the number of the write in a record or a reply, or 0.
func numberIn(text string) (n int) {
	if m := writeNumber.FindStringSubmatch(text); m != nil {
		n, _ = strconv.Atoi(m[1])
	}
	return n
}

func isHash(key string) bool { return key[len(key)-1] == 'h' }

// ask returns the replies to commands, or as many empty ones.
func (s *setbacks) ask(commands ...[]string) []string {
	if m := s.w.serving(s.chance); m != nil && len(commands) > 0 {
		q := m.Plan(commands)
		q.Send()
		if s.w.Until(time.Minute, q.Over); q.Replies != nil {
			return q.Replies
		}
	}
	return make([]string, len(commands))
}

// write writes some keys. A hash gets a field that expires, whose removal stores its record again and is no newer write.
func (s *setbacks) write() {
	s.written++
	var commands [][]string
	for _, key := range s.keys {
		switch value := fmt.Sprintf("<%d>", s.written); {
		case s.chance.IntN(3) == 0:
		case isHash(key):
			commands = append(commands, []string{"HSET", key, "value", value}, []string{"HSETEX", key, "PX", strconv.Itoa(1 + s.chance.IntN(8000)), "FIELDS", "1", "brief", ""})
		default:
			commands = append(commands, []string{"SET", key, value})
		}
	}
	for i, reply := range s.ask(commands...) {
		if reply != "" && reply[0] != '-' && commands[i][0] != "HSETEX" {
			s.least[commands[i][1]] = s.written
		}
	}
}

// step writes, copies the disks, and begins a move there or back. Mostly the move ends. Otherwise the next step meets it, or it turns.
func (s *setbacks) step() {
	w := s.w
	s.write()
	w.Run(between(s.chance, 0, 100*ms))
	for _, m := range w.machines {
		s.copies[m] = append(s.copies[m], m.Backup())
	}
	m := w.serving(s.chance)
	if m == nil {
		return
	}
	l, k := m.Core().Membership().Registry().Layout(), slot.Keyspace{Prefix: []string{"job:", "job:", "job:", "job:1"}[s.chance.IntN(4)]}
	begin := registry.BeginMove{Version: l.Number(), Together: []slot.Keyspace{k}}
	if slices.Contains(l.AllKept(), k) {
		begin.Together, begin.Apart = nil, begin.Together
	}
	m.Do(func(c *core.Core) {
		c.Change(registry.Command{BeginMove: &begin}, func(err error) { w.logf("the move %+v begins: %v", begin, orYes(err)) })
	})
	switch w.Run(between(s.chance, 0, 200*ms)); s.chance.IntN(6) {
	case 0:
		turn(w, s.chance)
	case 1:
	default:
		w.Until(5*sec, func() bool { return !m.Core().Membership().Registry().Layout().IsMoving() })
	}
}

// setBack recovers the cluster from disks of which most are old copies.
func (s *setbacks) setBack() {
	w := s.w
	for _, m := range w.machines {
		m.Cut()
	}
	for _, m := range w.machines {
		if i := s.chance.IntN(1 + len(s.copies[m])); i < len(s.copies[m]) {
			s.copies[m][i]()
		}
	}
	clear(s.copies)
	s.happened++
	w.Forget()
	s.recover(w.machines, true, len(w.machines))
	clear(s.least)
	for key, numbers := range s.stored() {
		s.least[key] = slices.Max(numbers)
		if slices.Min(numbers) < s.least[key] {
			s.doubled++
		}
	}
	for _, m := range w.machines {
		m.Start()
	}
	for _, m := range w.Running() { // a batch may go on that takes a key to a tablet which has lost its part of it
		for t := range w.slots.Tablets() {
			for _, key := range s.keys {
				if g := m.Core().Replica(t); g != nil && g.Locks().Has(0, []byte(key)) {
					delete(s.least, key)
				}
			}
		}
	}
}

// stored returns the numbers in all records of each key, in any slot on any disk.
func (s *setbacks) stored() map[string][]int {
	all := map[string][]int{}
	lower, upper := record.Range(record.Head, 0, 0, slot.Count-1)
	for _, m := range s.w.machines {
		err := m.Disk().Scan(lower, upper, func(stored, value []byte) bool {
			_, _, key, _ := record.ParseKey(stored)
			all[string(key)] = append(all[string(key)], numberIn(string(value)))
			return true
		})
		if err != nil {
			s.w.violate("the disk of %s: %v", m.Name(), err)
		}
	}
	return all
}

// check waits for the end of all moves. Then no key may be stranded, doubled, or older than a value that has survived.
func (s *setbacks) check() {
	w := s.w
	ended := s.within(2*time.Minute, func() string {
		for _, m := range w.Running() {
			if r := m.Core().Membership().Registry(); r == nil || r.Rescue().Due() || r.Layout().IsMoving() {
				return "keys still move"
			}
		}
		return w.Unsettled()
	})
	if !ended {
		return
	}
	w.Run(2 * sec)
	stored := s.stored()
	for _, key := range s.keys {
		if s.broken() { // the world stands still
			return
		}
		read := []string{"GET", key}
		if isHash(key) {
			read = []string{"HGET", key, "value"}
		}
		switch got, numbers := numberIn(s.ask(read)[0]), stored[key]; {
		case len(numbers) > 1:
			w.violate("the key %s is doubled: its records have the writes %d", key, numbers)
		case len(numbers) == 1 && got != numbers[0]:
			w.violate("the key %s is stranded: its record has write %d, and a client finds %d", key, numbers[0], got)
		case got < s.least[key]:
			w.violate("the key %s has write %d, which is older than the surviving write %d", key, got, s.least[key])
		}
	}
}

// A recovery among moves leaves copies of keys in all places that they have had. If this test fails, it hides a key, or an old value
// replaces one that a disk still had.
func TestWorldsThatAreSetBackAmongMoves(t *testing.T) {
	doubled := 0
	for i := range uint64(short.Choose(4**seeds, 4)) {
		opts := Options{Config: Config{Seed: *firstSeed + i, Quiet: true, Replicas: 1, Tablets: 8}, Nodes: 4}.withDefaults()
		s := &setbacks{run: prepare(opts), least: map[string]int{}, copies: map[*Machine][]func(){}}
		s.chance = s.w.generator("setbacks")
		for k := range 12 {
			s.keys = append(s.keys, fmt.Sprint("job:", 5+k, []string{"s", "s", "h"}[k%3]))
		}
		if err := s.createCluster(t.Context()); err != nil {
			t.Fatal(err)
		}
		for round := 0; round < 3 && !s.broken(); round++ {
			for range 6 {
				s.step()
			}
			s.setBack()
			if s.chance.IntN(3) == 0 {
				s.step()
			}
			if round == 2 || s.chance.IntN(3) > 0 { // otherwise the next copies may be from the midst of the search
				s.check()
			}
		}
		for _, v := range s.w.violations {
			t.Errorf("seed %d: %v", opts.Seed, v)
		}
		doubled += s.doubled
	}
	if t.Logf("%d keys had copies with different values", doubled); doubled == 0 {
		t.Error("no recovery has left different copies of a key")
	}
}
