package keycopy

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// change is a command that brings the groups or the producers of a stream closer to those of another one.
type change struct {
	words []string
	// entry is the entry that the stream must have for the command, or zero.
	entry rdb.StreamID
	// minor is set if equal streams may need the command, too: their clocks differ, and they forget messages at different times.
	minor bool
}

// eachChange calls yield for the commands that turn the groups and the producers of a stream into the wanted ones.
func eachChange(have, want *rdb.StreamInfo, yield func(change)) {
	changeProducers(producersOf(have), producersOf(want), yield)
	old := map[string]*rdb.Group{}
	for i := range have.Groups {
		old[string(have.Groups[i].Name)] = &have.Groups[i]
	}
	for i := range want.Groups {
		g := &want.Groups[i]
		name, had := string(g.Name), old[string(g.Name)]
		delete(old, name)
		position := []string{name, formatID(g.Last)}
		if g.Read >= 0 {
			position = append(position, "ENTRIESREAD", strconv.FormatInt(g.Read, 10))
		}
		switch {
		case had == nil:
			had = new(rdb.Group)
			yield(change{words: append([]string{"XGROUP", "CREATE"}, position...)})
		case had.Last != g.Last || had.Read != g.Read:
			yield(change{words: append([]string{"XGROUP", "SETID"}, position...)})
		}
		changeGroup(had, g, yield)
	}
	for _, g := range have.Groups {
		if old[string(g.Name)] != nil {
			yield(change{words: []string{"XGROUP", "DESTROY", string(g.Name)}})
		}
	}
}

func producersOf(s *rdb.StreamInfo) *rdb.Producers { return cmp.Or(s.Producers, rdb.NewProducers()) }

func changeProducers(have, want *rdb.Producers, yield func(change)) {
	known := map[[2]string]rdb.StreamID{}
	if have.Seconds == want.Seconds && have.Each == want.Each {
		for m := range have.Messages {
			known[[2]string{string(m.Producer), string(m.Name)}] = m.ID
		}
	} else { // the stream then forgets its messages
		yield(change{words: []string{"XCFGSET", "IDMP-DURATION", strconv.FormatUint(want.Seconds, 10), "IDMP-MAXSIZE", strconv.FormatUint(want.Each, 10)}})
	}
	for m := range want.Messages {
		if known[[2]string{string(m.Producer), string(m.Name)}] != m.ID {
			yield(change{words: buildMessage(m), entry: m.ID, minor: true})
		}
	}
}

// knowsMore reports whether a stream would keep a message that the wanted one has forgotten before its time, as after two calls of XCFGSET.
// No command removes a single message. now is the Unix time in milliseconds.
func knowsMore(have, want *rdb.Producers, now int64) bool {
	if have.Seconds != want.Seconds || have.Each != want.Each {
		return false
	}
	wanted, counts := map[[2]string]bool{}, map[string]uint64{}
	for m := range want.Messages {
		wanted[[2]string{string(m.Producer), string(m.Name)}] = true
		counts[string(m.Producer)]++
	}
	for m := range have.Messages {
		displaced := counts[string(m.Producer)] >= want.Each
		if !wanted[[2]string{string(m.Producer), string(m.Name)}] && !displaced && !hasExpired(m, have, now+estimateError) {
			return true
		}
	}
	return false
}

func hasExpired(m rdb.Message, of *rdb.Producers, now int64) bool {
	oldest := now - 1000*int64(of.Seconds)
	return oldest >= 0 && m.ID.Time <= uint64(oldest)
}

// changeGroup yields the commands for the consumers and the pending entries of a group.
func changeGroup(have, want *rdb.Group, yield func(change)) {
	name, had, wanted := string(want.Name), consumersOf(have), consumersOf(want)
	// The consumer without a name may stand for the released entries (stream_older.go), and XCLAIM creates it.
	if slices.ContainsFunc(want.Pending, func(p rdb.Pending) bool { return ownerOf(want, p) == "" }) {
		had[""], wanted[""] = true, true
	}
	for _, c := range want.Consumers {
		if !had[string(c.Name)] {
			yield(change{words: []string{"XGROUP", "CREATECONSUMER", name, string(c.Name)}})
		}
	}
	changePending(have, want, yield)
	for _, c := range have.Consumers {
		if !wanted[string(c.Name)] {
			yield(change{words: []string{"XGROUP", "DELCONSUMER", name, string(c.Name)}})
		}
	}
}

func consumersOf(g *rdb.Group) map[string]bool {
	names := map[string]bool{}
	for _, c := range g.Consumers {
		names[string(c.Name)] = true
	}
	return names
}

// ownerOf returns the name of the consumer of a pending entry. It is empty for a released one.
func ownerOf(g *rdb.Group, p rdb.Pending) string {
	if p.Consumer < 0 {
		return ""
	}
	return string(g.Consumers[p.Consumer].Name)
}

func isReleased(g *rdb.Group, p rdb.Pending) bool {
	return p.Consumer < 0 || ownerOf(g, p) == "" && p.Delivered == 0
}

func findPending(g *rdb.Group, id rdb.StreamID) (p rdb.Pending, found bool) {
	i, found := slices.BinarySearchFunc(g.Pending, id, func(p rdb.Pending, id rdb.StreamID) int { return p.ID.Compare(id) })
	if found {
		p = g.Pending[i]
	}
	return p, found
}

// changePending yields the commands for the pending entries of a group. Those for released ones come in the order of their release.
func changePending(have, want *rdb.Group, yield func(change)) {
	name := string(want.Name)
	for _, p := range have.Pending {
		if _, stays := findPending(want, p.ID); !stays {
			yield(change{words: []string{"XACK", name, formatID(p.ID)}})
		}
	}
	var released []rdb.Pending
	for _, p := range want.Pending {
		old, found := findPending(have, p.ID)
		same := found && old.Deliveries == p.Deliveries && ownerOf(have, old) == ownerOf(want, p) && isReleased(have, old) == isReleased(want, p)
		switch {
		case isReleased(want, p) && !same:
			released = append(released, p)
		case isReleased(want, p):
		case !same || max(p.Delivered-old.Delivered, old.Delivered-p.Delivered) > estimateError:
			yield(change{entry: p.ID, minor: same, words: []string{
				"XCLAIM", name, ownerOf(want, p), "0", formatID(p.ID), "TIME", strconv.FormatInt(p.Delivered, 10),
				"RETRYCOUNT", strconv.FormatUint(p.Deliveries, 10), "FORCE", "JUSTID",
			}})
		}
	}
	slices.SortStableFunc(released, func(a, b rdb.Pending) int { return cmp.Compare(a.Turn, b.Turn) })
	for _, p := range released {
		yield(change{words: buildReleased(name, formatID(p.ID), strconv.FormatUint(p.Deliveries, 10)), entry: p.ID})
	}
}
