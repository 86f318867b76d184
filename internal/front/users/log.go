package users

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// MaxLog is the number of entries in the ACL LOG, and maxLogged the bytes of a name in it.
	MaxLog    = 128
	maxLogged = 1024
	// A refusal counts as a repetition if one of the latest groupedEntries is equal, and younger than groupedFor.
	groupedEntries = 10
	groupedFor     = time.Minute
)

// Refusal is a refused command or login, in the terms of ACL LOG.
type Refusal struct {
	// Reason is command, key, channel or auth. Context is toplevel, multi or lua.
	Reason, Context string
	// Object is the command, the key or the channel.
	Object, User string
}

// NewRefusal returns a refusal with shortened names.
func NewRefusal(reason, context string, object, user []byte) Refusal {
	return Refusal{reason, context, string(object[:min(len(object), maxLogged)]), string(user[:min(len(user), maxLogged)])}
}

// Log holds the latest refusals at one node.
type Log struct {
	mu       sync.Mutex
	entries  []logEntry        // guarded by mu: the latest first
	next     int64             // guarded by mu: the number of the next entry
	byReason map[string]uint64 // guarded by mu
}

type logEntry struct {
	Refusal
	id, count     int64
	first, latest time.Time
	client        string
}

// Add records a refusal. client is the line of CLIENT LIST.
func (l *Log) Add(r Refusal, client string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := logEntry{Refusal: r, id: l.next, first: now}
	same := slices.IndexFunc(l.entries[:min(len(l.entries), groupedEntries)], func(e logEntry) bool {
		return e.Refusal == r && now.Sub(e.latest) <= groupedFor
	})
	if same >= 0 {
		e = l.entries[same]
		l.entries = slices.Delete(l.entries, same, same+1)
	} else {
		l.next++
	}
	e.count, e.latest, e.client = e.count+1, now, client
	l.entries = slices.Insert(l.entries[:min(len(l.entries), MaxLog-1)], 0, e)
	if l.byReason == nil {
		l.byReason = map[string]uint64{}
	}
	l.byReason[r.Reason]++
}

// Counts returns the number of refusals for each reason since ResetCounts.
func (l *Log) Counts() map[string]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.byReason)
}

// ResetCounts sets the counts to zero.
func (l *Log) ResetCounts() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.byReason)
}

func (l *Log) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// appendLatest appends the reply of ACL LOG.
func (l *Log) appendLatest(out []byte, count int64, now time.Time) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	latest := l.entries[:min(max(count, 0), int64(len(l.entries)))]
	out = resp.AppendArray(out, len(latest))
	for _, e := range latest {
		out = resp.AppendInt(resp.AppendBulk(resp.AppendMap(out, 10), "count"), e.count)
		out = appendPair(appendPair(out, "reason", e.Reason), "context", e.Context)
		out = appendPair(appendPair(out, "object", e.Object), "username", e.User)
		age := float64(max(now.Sub(e.latest).Milliseconds(), 0)) / 1000
		out = append(resp.AppendBulk(out, "age-seconds"), ","+strconv.FormatFloat(age, 'f', -1, 64)+"\r\n"...)
		out = appendPair(out, "client-info", e.client)
		out = resp.AppendInt(resp.AppendBulk(out, "entry-id"), e.id)
		out = resp.AppendInt(resp.AppendBulk(out, "timestamp-created"), e.first.UnixMilli())
		out = resp.AppendInt(resp.AppendBulk(out, "timestamp-last-updated"), e.latest.UnixMilli())
	}
	return out
}
