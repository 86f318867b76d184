package statemachine

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/backlog"
)

// State is the part of a tablet's replicated state that each replica keeps in memory. The tablet's head stores it
// together with the changes of the applied entries.
//
// The tag of each field is for splits: both halves of the tablet get a copy of the value, or each gets its own.
type State struct {
	// Time is the tablet time of the last applied entry, in milliseconds since 1970.
	Time int64 `split:"copy"`
	// TimeSets counts how often the tablet time was set (SetTime). An entry with a different count comes from a leader that
	// did not know of the latest setting, so its time is ignored.
	TimeSets uint64 `split:"copy"`
	// Micros is the latest answer to TIME in a write, in microseconds since 1970, or 0. See micros.go.
	Micros int64 `split:"copy"`
	// Databases maps the databases of clients to those of stored keys.
	Databases DatabaseOrder `split:"copy"`
	// Sizes may be too high after damaged records were replaced or deleted.
	Sizes `split:"own"`
	// Removed is the log index of the latest entry that deleted all keys of a database, or exchanged two. It is a lower bound
	// for the versions of keys that do not exist; see record.Deletion. With format.ExactWatches it stays, and Swaps has these entries.
	Removed uint64 `split:"copy"`
	// Swaps is nil in format 1.
	Swaps *Swaps `split:"copy"`
	// Collections is the number of the newest collection with elements, see record.Elements.
	Collections uint64 `split:"copy"`
	// Changes is a checksum of all changes that the tablet's entries have made while it had several replicas. Those that have
	// applied the same entries have the same State, unless one has evaluated a command differently or lost data unnoticed.
	Changes uint32 `split:"copy"`
	// CrossSlot is the tablet time at which a command last used keys of several slots together, or about then; 0 means never.
	// After a split it could fail.
	CrossSlot int64      `split:"copy"`
	dedup     dedupTable `split:"copy"`
	// layout tells the slots of the keys. A SetLayout changes it.
	layout *slot.Layout `split:"copy"`
	// lacksFamilies is set until LoadFamilies has completed a decoded layout.
	lacksFamilies bool `split:"copy"`
	// raised is the format of the tablet, or 0 for format 1. A SetFormat changes it.
	raised format.Number `split:"copy"`
	// role is raised by the command _role.
	role role.Role `split:"copy"`
	// batch has no locks when the tablet is split.
	batch batchState `split:"copy"`
	// hints is zero unless the tablet has had an always-writable keyspace. See hintState.upperHalf for splits.
	hints hintState `split:"own"`
	// history is zero unless history was ever on.
	history backlog.State `split:"own"`
	// slots are the slots of the tablet. They are empty for the system group.
	slots slot.Range   `split:"own"`
	upper upperCount   `split:"own"`
	kept  []KeptSlot   `split:"own"` // see KeptSlots
	tally *quota.Tally `split:"own"` // see Tally
}

// NewState returns the state of an empty tablet. slots are empty for the system group.
func NewState(slots slot.Range, time int64) State { return State{Time: time, slots: slots} }

// Slots returns the slots of the tablet. They are empty for the system group.
func (s *State) Slots() slot.Range { return s.slots }

// Append appends the encoded state without its Partition: time (8 bytes), TimeSets, Databases (uvarint), Sizes,
// Removed, Collections, Changes, CrossSlot (uvarint), deduplication table.
func (s *State) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Time))
	dst = binary.AppendUvarint(dst, s.TimeSets)
	dst = binary.AppendUvarint(dst, uint64(s.Databases))
	dst = s.Sizes.append(dst)
	dst = binary.AppendUvarint(dst, s.Removed)
	dst = binary.AppendUvarint(dst, s.Collections)
	dst = binary.AppendUvarint(dst, uint64(s.Changes))
	dst = binary.AppendUvarint(dst, uint64(s.CrossSlot))
	return s.dedup.append(dst)
}

// Decode decodes the output of Append. The caller checks r for a failure.
func (s *State) Decode(r *codec.Reader) {
	*s = State{Time: int64(r.Uint64()), TimeSets: r.Uvarint(), Databases: DatabaseOrder(r.Uvarint())}
	s.Sizes.decode(r)
	s.Removed, s.Collections = r.Uvarint(), r.Uvarint()
	s.Changes, s.CrossSlot = r.Uvarint32(), int64(r.Uvarint())
	if !s.Databases.valid() || !s.Sizes.valid() {
		r.Fail()
	}
	s.dedup.decode(r)
}

// Partitioned reports whether the state has a partition, which all tablets have and the system group has not.
func (s *State) Partitioned() bool { return !s.slots.Empty() }

// Layout returns the layout of the tablet.
func (s *State) Layout() *slot.Layout { return s.layout }

// History returns the state of the tablet's history. The caller must not modify it.
func (s *State) History() *backlog.State { return &s.history }

// withHistory is added to the encoded format if the state of the history follows it.
const withHistory = 1 << 31

// AppendPartition appends the encoded partition: the first slot and the end of the slots; log index of the CountSplit,
// first slot of the upper half, databases whose keys were all deleted since (a set as in Counts), changes of the
// sizes, layout, slots in which keys are kept together, unless the format is 1: the format, the role and Micros unless they are 0, the Swaps,
// the batchState, the number of parked sessions and the hintState. Numbers are uvarint.
func (s *State) AppendPartition(dst []byte) []byte {
	u := &s.upper
	for _, v := range [...]uint64{uint64(s.slots.First), uint64(s.slots.End), u.begun, uint64(u.first), uint64(u.cleared)} {
		dst = binary.AppendUvarint(dst, v)
	}
	dst = appendKept(s.appendLayout(u.sizes.append(dst)), s.kept)
	if s.raised != 0 {
		flagged := s.raised
		if s.tally != nil {
			flagged |= withTally
		}
		if s.history != (backlog.State{}) {
			flagged |= withHistory
		}
		if s.role != 0 {
			flagged |= withRole
		}
		if s.Micros != 0 {
			flagged |= withMicros
		}
		dst = binary.AppendUvarint(dst, uint64(flagged))
		if flagged&withRole != 0 {
			dst = binary.AppendUvarint(dst, uint64(s.role))
		}
		if flagged&withMicros != 0 {
			dst = binary.AppendUvarint(dst, uint64(s.Micros))
		}
		if flagged&withTally != 0 {
			dst = s.tally.Append(dst)
		}
		if flagged&withHistory != 0 {
			dst = s.history.Append(dst)
		}
		dst = s.Swaps.append(dst)
		dst = s.hints.append(binary.AppendUvarint(s.batch.append(dst), s.dedup.parked))
	}
	return dst
}

// withTally is added to the encoded format if the quota.Tally follows it.
const withTally = 1 << 30

// DecodePartition decodes the output of AppendPartition. r must end there. The caller checks Format, because a later
// format may add bytes, and then r for a failure.
func (s *State) DecodePartition(r *codec.Reader) {
	first, end := r.Uvarint(), r.Uvarint()
	begun, middle, cleared := r.Uvarint(), r.Uvarint(), r.Uvarint()
	var sizes Sizes
	sizes.decode(r)
	s.decodeLayout(r)
	s.kept = decodeKept(r)
	if len(r.Rest()) > 0 {
		s.raised = format.Number(r.Uvarint32())
		if s.raised&withRole != 0 {
			s.raised, s.role = s.raised&^withRole, role.Role(r.Uvarint())
			if s.role < 1 || s.role > role.Max {
				r.Fail()
			}
		}
		if s.raised&withMicros != 0 {
			s.raised, s.Micros = s.raised&^withMicros, int64(r.Uvarint())
			if s.Micros == 0 {
				r.Fail()
			}
		}
		if s.raised&withTally != 0 {
			s.raised, s.tally = s.raised&^withTally, quota.DecodeTally(r)
		}
		if s.raised&withHistory != 0 {
			s.raised, s.history = s.raised&^withHistory, backlog.DecodeState(r)
		}
		if !s.raised.Has(format.TabletFormats) {
			r.Fail()
		}
		s.Swaps = decodeSwaps(r)
		s.batch, s.dedup.parked = decodeBatchState(r), r.Uvarint()
		s.hints = decodeHintState(r)
	}
	if max(first, end, middle) > slot.Count || cleared >= 1<<record.Databases {
		r.Fail()
		return
	}
	s.slots = slot.Range{First: uint16(first), End: uint16(end)}
	s.upper = upperCount{begun: begun, first: uint16(middle), sizes: sizes, cleared: uint16(cleared)}
	if !s.Partitioned() {
		r.Fail()
	}
}

// Footprint reports the sizes of the deduplication table with their bounds. It measures the table itself, so that a
// test can find a wrong counter.
func (s *State) Footprint(report func(name string, size, limit int)) {
	inline, results := 0, 0
	for i := range s.dedup.sessions {
		o := &s.dedup.sessions[i]
		results = max(results, len(o.results))
		for _, r := range o.results {
			inline += len(r.replies)
		}
	}
	report("bytes of results in the head", inline, maxInline)
	report("results of one origin", results, maxSessionResults)
	report("origins with results", len(s.dedup.sessions), maxSessions)
	report("origins with results in the store", int(s.dedup.parked), 2*keptSessions)
}
