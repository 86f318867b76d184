package hot

import (
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

const (
	// maxFetches bounds the fetches under way.
	maxFetches = 16
	// A fetch needs readsPerFetch reads since the previous one, and one more for each bytesPerRead of the value. So fetches add little
	// to the leader's work if the age is too short for a copy to be useful.
	readsPerFetch = 8
	bytesPerRead  = 16 << 10
	// refreshEvery is the age at which a copy is fetched again, even if its readers accept a much older one.
	refreshEvery = time.Second
	// refusedFor is the pause after a value that is too large, or has found no room.
	refusedFor = 10 * time.Second
)

// wantsFetch counts a read that accepts an age, and reports whether the entry's value v should be fetched again. That is due after half
// of the time for which it answers such reads, so that its successor arrives in time. v may be nil.
func (e *entry) wantsFetch(v *value, now, age time.Duration) bool {
	needed := int64(readsPerFetch)
	if v != nil {
		needed += v.size / bytesPerRead
	}
	if e.demand.Load() < needed && e.demand.Add(1) < needed {
		return false
	}
	switch {
	case v == nil:
		return true
	case v.refused:
		return now-v.sent >= refusedFor
	}
	return now-v.sent >= min(age/2, v.life/2, refreshEvery)
}

// fetch is a request for the value of an entry.
type fetch struct {
	request.Request
	keys  *Keys
	entry *entry
	sent  time.Duration
}

// fetch asks the leader of a tablet for the value of an entry, unless that is under way. now is a time before the call.
func (k *Keys) fetch(e *entry, slots *slot.Map, tablet uint32, now time.Duration) {
	if e.busy.Load() || !e.busy.CompareAndSwap(false, true) {
		return
	}
	if k.fetching.Add(1) > maxFetches {
		k.fetching.Add(-1)
		e.busy.Store(false)
		return
	}
	e.demand.Store(0)
	k.fetches.Add(1)
	cmd := request.NewCommand([]byte("_value"), []byte(e.name))
	cmd.Database = e.database
	f := &fetch{keys: k, entry: e, sent: now}
	f.Request = request.Request{
		Tablet: tablet, TabletEnd: slots.Range(tablet).End, Layout: slots.Layout().Number(), Commands: []request.Command{cmd}, Owner: f,
	}
	k.host.Submit([]*request.Request{&f.Request})
}

// Ended implements request.Owner. After a failure the old copy stays, and later reads start the next fetch.
func (f *fetch) Ended(r *request.Request) {
	if r.Failure == nil {
		v, ok := decodeValue(r.Replies[0])
		if !ok || !f.keys.makeRoom(f.entry, v.size) {
			v = &value{refused: true}
		}
		v.sent = f.sent
		f.entry.value.Store(v)
	}
	f.keys.fetching.Add(-1)
	f.entry.busy.Store(false)
}

// makeRoom reports whether the next copy of an entry fits into the memory. If needed, it drops the copies of colder keys.
func (k *Keys) makeRoom(e *entry, size int64) bool {
	now := k.host.Now()
	free, own := k.cfg.MaxBytes, e.reads.recent(now)
	var colder []*entry
	var colderBytes int64
	for other, v := range k.copies(now) {
		if other == e {
			continue
		}
		free -= v.size
		if 2*other.reads.recent(now) < own { // keys with similar rates do not take turns
			colder, colderBytes = append(colder, other), colderBytes+v.size
		}
	}
	if size > free+colderBytes {
		return false
	}
	for _, other := range colder {
		if size <= free {
			break
		}
		if v := other.value.Swap(nil); v != nil {
			free += v.size
		}
	}
	return true
}
