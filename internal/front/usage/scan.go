package usage

import (
	"bytes"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

const (
	// laneSlots is the number of slots in a lane, unless its tablet has fewer.
	laneSlots = 128
	// A round has at most roundLanes calls of SCAN, and each looks at up to maxCount keys. A request has at most perRequest commands.
	// So the clients of a tablet wait for little work.
	roundLanes, maxCount, perRequest = 64, 64, 256
	// Sizes are measured when so many keys are wanted. One request to the coordinator takes them all, because it waits for the move.
	gathered = 1024
	// patience is how long a request waits for its tablet.
	patience = 3 * time.Second
)

// lane is a range of slots in one database that is scanned from its cursor on. The lanes of a tablet share requests.
type lane struct {
	database uint8
	cursor   uint64
	end      uint16
	match    []byte
	count    int64 // for the next call
}

// wanted is a key of the sample whose size is still unknown.
type wanted struct {
	database uint8
	name     []byte
	weight   float64
}

// scan is one measurement.
type scan struct {
	Options
	node fanout.Host

	match []byte // for the prefix, or nil

	keys   [record.Databases]int64   // with or without the prefix
	shares [record.Databases]float64 // the part of each database's keys that is in the sample
	lanes  []*lane
	// seen holds the hashes of the sample. A call may return keys of the next lane, and a move may show a key twice.
	seen       [record.Databases]map[uint64]bool
	wanted     []*wanted
	measured   [record.Databases][]key
	failed     map[uint32]string // the reason for each tablet that has failed
	unfinished map[uint32]string // and for each that the scan has given up
}

func newScan(node fanout.Host, o Options) *scan {
	s := &scan{Options: o, node: node, failed: map[uint32]string{}, unfinished: map[uint32]string{}}
	for database := range s.seen {
		s.seen[database] = map[uint64]bool{}
	}
	if o.Prefix != "" {
		s.match = []byte(Pattern(o.Prefix))
	}
	return s
}

// sampled returns the number of keys in the sample.
func (s *scan) sampled() (n int) {
	for _, hashes := range s.seen {
		n += len(hashes)
	}
	return n
}

// plan counts the keys of the databases, and makes lanes for those that have keys in a tablet. It asks no tablet that has failed.
func (s *scan) plan(databases []uint8) {
	clear(s.keys[:])
	tablets := slices.DeleteFunc(fanout.Tablets(s.node.Slots()), func(t slot.Range) bool { return s.failed[t.Tablet()] != "" })
	fanout.Each(s.node, tablets, request.NewCommand(command.Len()...), func(ended []*request.Request) bool {
		for _, r := range ended {
			counts, err := fanout.Parse(r, command.ParseLen)
			if err != nil {
				s.failed[r.Tablet] = err.Error()
				continue
			}
			for _, database := range databases {
				n := counts[database].Keys
				s.keys[database] += n
				s.addLanes(database, slot.Range{First: uint16(r.Tablet), End: r.TabletEnd}, n)
			}
		}
		return true
	})
}

// sharesOf divides a sample evenly between the databases. A small one is measured whole, and leaves the rest of its part to the others.
func sharesOf(sample int, keys [record.Databases]int64) (shares [record.Databases]float64) {
	left, most := float64(sample), 0.0
	for i, n := range slices.Sorted(slices.Values(keys[:])) {
		most = left / float64(len(keys)-i)
		if float64(n) > most {
			break
		}
		left -= float64(n)
	}
	for database, n := range keys {
		shares[database] = 1
		if float64(n) > most {
			shares[database] = most / float64(n)
		}
	}
	return shares
}

// firstCount returns the number of keys for a lane's first call in a slot: a few more than an average slot has below the threshold.
func (s *scan) firstCount(database uint8) int64 {
	if s.shares[database] == 1 {
		return maxCount
	}
	return min(2+int64(s.shares[database]*float64(s.keys[database]))/int64(slot.All.End), maxCount)
}

// addLanes divides the slots of a tablet that has some keys. One call covers a tablet with few.
func (s *scan) addLanes(database uint8, tablet slot.Range, keys int64) {
	width := uint16(laneSlots)
	if keys <= maxCount {
		width = tablet.End - tablet.First
	}
	for first := tablet.First; keys > 0 && first < tablet.End; first += width {
		s.lanes = append(s.lanes, &lane{database: database, cursor: command.Cursor(first, 0), end: min(first+width, tablet.End), match: s.match})
	}
}

// run reads the sample and its sizes in rounds. late is the reason for the tablets that are unfinished when ctx ends.
func (s *scan) run(ctx context.Context, late string) {
	for _, l := range s.lanes {
		l.count = s.firstCount(l.database)
	}
	for len(s.lanes)+len(s.wanted) > 0 {
		switch {
		case ctx.Err() != nil:
			s.giveUp(late)
		case s.Abandoned != nil && s.Abandoned():
			s.giveUp("the connection is closing")
		case s.sampled() > 2*s.Sample+roundLanes*maxCount:
			s.giveUp("the cluster has far more keys than at the beginning of the measurement")
		case len(s.wanted) >= gathered || len(s.lanes) == 0:
			s.measure()
		default:
			s.advance()
		}
	}
}

// widen makes another pass with larger shares, up to some limits, if the sample has room for many more keys. It reports whether it has
// finished one. After an unfinished pass the former sample holds.
func (s *scan) widen(ctx context.Context, databases []uint8, limits [record.Databases]float64) bool {
	var selected [record.Databases]int64 // a high estimate, so that the sample does not overflow
	for database, share := range s.shares {
		n := float64(len(s.seen[database]))
		if share < 1 {
			n = (n + 3*math.Sqrt(n) + 4) / share
		}
		selected[database] = int64(n)
	}
	wider, pays := sharesOf(s.Sample, selected), false
	for database, share := range s.shares {
		wider[database] = max(share, min(wider[database], limits[database]))
		pays = pays || share < 1 && wider[database] >= min(2*share, 1)
	}
	if !pays || len(s.unfinished) > 0 {
		return false
	}
	shares, measured := s.shares, s.measured
	s.plan(slices.DeleteFunc(slices.Clone(databases), func(database uint8) bool { return wider[database] == shares[database] }))
	s.shares = wider
	s.run(ctx, "")
	if len(s.unfinished) > 0 {
		s.shares, s.measured = shares, measured
		clear(s.unfinished)
		return false
	}
	for database, keys := range s.measured {
		for i := range keys {
			keys[i].weight = min(keys[i].weight, 1/wider[database]) // the largest collection stands only for itself
		}
	}
	return true
}

// runAgain finds the keys that have moved behind the scan, in their new slots. It does nothing if the scan has given up.
func (s *scan) runAgain(ctx context.Context, databases []uint8) {
	if len(s.unfinished) == 0 {
		s.plan(databases)
		s.run(ctx, "keys were moving, and there was no time to look for those that the measurement may have missed")
	}
}

// missing returns the tablets that have failed, and then the unfinished ones, which may only have waited for them.
func (s *scan) missing() []admin.MissingTablet {
	list := []admin.MissingTablet{}
	maps.DeleteFunc(s.unfinished, func(tablet uint32, _ string) bool { return s.failed[tablet] != "" })
	for _, reasons := range []map[uint32]string{s.failed, s.unfinished} {
		for _, tablet := range slices.Sorted(maps.Keys(reasons)) {
			list = append(list, admin.MissingTablet{Tablet: int(tablet), Why: reasons[tablet]})
		}
	}
	return list
}

// giveUp names the tablets with unfinished work, and ends the scan.
func (s *scan) giveUp(why string) {
	slots := s.node.Slots()
	for _, l := range s.lanes {
		s.unfinished[l.tablet(slots)] = why
	}
	for _, w := range s.wanted {
		s.unfinished[w.tablet(slots)] = why
	}
	s.lanes, s.wanted = nil, nil
}

// advance makes one call for each of the last lanes.
func (s *scan) advance() {
	n := max(len(s.lanes)-roundLanes, 0)
	s.lanes = append(s.lanes[:n], ask(s, s.lanes[n:], s.scanned)...)
}

// scanned takes the reply to a lane's call, and reports whether the lane goes on.
func (s *scan) scanned(l *lane, tablet slot.Range, reply []byte) (more bool, err error) {
	next, names, err := command.ParseScanReply(reply)
	share := s.shares[l.database]
	for _, name := range names {
		if record.HashOf(name) <= threshold(share) {
			s.found(l.database, name, 1/share)
		}
	}
	at, hash := command.ParseCursor(next)
	switch {
	case next == 0: // the tablet may have been split within the lane
		at, l.cursor = tablet.End, command.Cursor(tablet.End, 0)
	case hash > threshold(share):
		at++
		l.cursor, l.count = command.Cursor(at, 0), s.firstCount(l.database)
	default:
		l.cursor, l.count = next, min(2*l.count, maxCount)
	}
	return at < l.end, err
}

// found adds a key to the sample, in which it stands for weight keys.
func (s *scan) found(database uint8, name []byte, weight float64) {
	hash := record.HashOf(name)
	if !s.seen[database][hash] && s.selects(database, name) {
		s.seen[database][hash] = true
		s.wanted = append(s.wanted, &wanted{database: database, name: slices.Clone(name), weight: weight})
	}
}

// measure asks for the sizes of the wanted keys.
func (s *scan) measure() {
	s.wanted = ask(s, s.wanted, func(w *wanted, _ slot.Range, reply []byte) (bool, error) {
		v, _, err := resp.Parse(reply)
		if size, exists := v.Int(); exists {
			name := string(w.name[:min(len(w.name), MaxPrefix)])
			s.measured[w.database] = append(s.measured[w.database], key{name: name, bytes: size, weight: w.weight})
		}
		return false, err
	})
}

// task is a lane or a wanted key.
type task interface {
	tablet(*slot.Map) uint32
	command() request.Command
	// isMoving reports whether only the coordinator can execute the command.
	isMoving(*slot.Map) bool
}

func (l *lane) tablet(slots *slot.Map) uint32 {
	at, _ := command.ParseCursor(l.cursor)
	return slots.Tablet(at)
}

func (l *lane) command() request.Command {
	return inDatabase(l.database, (&eval.ScanOptions{Cursor: l.cursor, Count: l.count, Match: l.match}).Command()...)
}

func (l *lane) isMoving(*slot.Map) bool { return false }

func (w *wanted) tablet(slots *slot.Map) uint32 { return slots.TabletOf(w.database, w.name) }

func (w *wanted) command() request.Command {
	return inDatabase(w.database, []byte("memory"), []byte("usage"), w.name)
}

func (w *wanted) isMoving(slots *slot.Map) bool {
	return slots.Layout().HasTwoPlaces(w.database, w.name)
}

func inDatabase(database uint8, args ...[]byte) request.Command {
	cmd := request.NewCommand(args...)
	cmd.Database = database
	return cmd
}

// destination is a tablet, or the coordinator in tablet 0.
type destination struct {
	tablet      uint32
	coordinated bool
}

// divide returns one request for each destination of the tasks, the tasks of each request, and those that have to wait for another round.
// It drops the tasks of tablets that have failed, so that each costs one wait.
func divide[T task](s *scan, slots *slot.Map, tasks []T) (reqs []*request.Request, asked [][]T, left []T) {
	positions := map[destination]int{}
	for _, t := range tasks {
		to := destination{tablet: t.tablet(slots)}
		if t.isMoving(slots) {
			to = destination{coordinated: true}
		}
		switch at, exists := positions[to]; {
		case s.failed[to.tablet] != "":
		case exists && (len(asked[at]) < perRequest || to.coordinated && len(asked[at]) < gathered):
			reqs[at].Commands, asked[at] = append(reqs[at].Commands, t.command()), append(asked[at], t)
		case exists, len(reqs) == fanout.InFlight:
			left = append(left, t)
		default:
			r := fanout.AboutKeys(slots, to.tablet, false, t.command())
			if to.coordinated {
				r = fanout.Coordinated(slots, t.command())
			}
			r.Deadline = s.node.Now() + patience
			positions[to], reqs, asked = len(reqs), append(reqs, r), append(asked, []T{t})
		}
	}
	return reqs, asked, left
}

// ask sends the commands of tasks, and passes the replies to take. It returns the tasks that need another round.
func ask[T task](s *scan, tasks []T, take func(t T, tablet slot.Range, reply []byte) (more bool, err error)) (left []T) {
	var asked [][]T // for each request
	var slots *slot.Map
	reqs := fanout.Aim(s.node, func(present *slot.Map) (reqs []*request.Request) {
		slots = present
		reqs, asked, left = divide(s, slots, tasks)
		return reqs
	})
	for at, r := range reqs {
		for i, t := range asked[at] {
			more, problem := true, ""
			switch {
			case r.Failure != nil:
				problem = r.Failure.Error()
			case i >= len(r.Replies):
			case bytes.HasPrefix(r.Replies[i], []byte("-")):
				problem = strings.TrimSpace(string(r.Replies[i][1:]))
			default:
				var err error
				if more, err = take(t, slots.Range(r.Tablet), r.Replies[i]); err != nil {
					problem = fanout.Malformed(r.Replies[i]).Error()
				}
			}
			if problem != "" {
				s.failed[r.Tablet] = problem
			} else if more {
				left = append(left, t)
			}
		}
	}
	return left
}
