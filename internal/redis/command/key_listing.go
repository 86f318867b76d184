package command

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// keyListing lets the calls of KEYS in one script share a scan. Keys are stored in the order of their hashes, so KEYS has to read all of
// them, whatever its pattern. Dramatiq calls it once for each dead worker.
//
// A scan keeps the names with a prefix that later patterns probably have too. The listing also notes which of these keys the script writes
// afterwards, and looks them up again. No key expires during a script. Whether a key with a long record has expired before, is checked
// only when it matches a pattern.
type keyListing struct {
	// scanned is set after the first scan. complete is set while names, unread and written together have all live keys with the prefix.
	scanned, complete bool
	database          uint8
	prefix            []byte
	names             []byte // each after its length
	unread            []byte // likewise for the keys whose records were not read, each followed by its slot
	written           [][]byte
	isWritten         map[string]bool
	room              int // bytes left
}

const (
	// A listing takes at most one part in listingShare of the memory of a command. A written key counts writtenBytes besides its name.
	listingShare, writtenBytes = 16, 96
	// listedWork is the work of comparing a name of a listing with a short prefix.
	listedWork = 16
	// seekWork is the work of beginning a scan.
	seekWork = 8 * eval.RecordWork
)

// fixedPrefix returns bytes with which all keys begin that match a pattern.
func fixedPrefix(pattern []byte) []byte {
	if i := bytes.IndexAny(pattern, `*?[\`); i >= 0 {
		return pattern[:i]
	}
	return pattern
}

// keys appends the reply to KEYS.
func (l *keyListing) keys(v eval.View, pattern, out []byte) []byte {
	if len(pattern) > eval.MaxPattern {
		return resp.AppendError(out, eval.PatternTooLong(pattern))
	}
	if l.complete && l.database == v.Selected() && bytes.HasPrefix(fixedPrefix(pattern), l.prefix) {
		return l.recall(v, pattern, out)
	}
	return l.scan(v, pattern, out)
}

// scan answers from the View, and renews the listing. The first scan keeps the names that agree with the pattern up to its last colon,
// and a later one those with the prefix that the patterns have in common.
func (l *keyListing) scan(v eval.View, pattern, out []byte) []byte {
	fixed := fixedPrefix(pattern)
	n := bytes.LastIndexByte(fixed, ':') + 1
	if l.scanned {
		n = 0
		for n < min(len(fixed), len(l.prefix)) && fixed[n] == l.prefix[n] {
			n++
		}
	}
	*l = keyListing{
		scanned: true, complete: true, database: v.Selected(), prefix: fixed[:n], names: l.names[:0], unread: l.unread[:0],
		room: cmp.Or(v.Memory().Limit, eval.DefaultMemory) / listingShare,
	}
	start := len(out)
	out = scanKeys(v, pattern, out, func(slot uint16, key []byte, unread bool) {
		switch {
		case !bytes.HasPrefix(key, l.prefix):
		case unread && l.takes(len(key)+4):
			l.unread = binary.AppendUvarint(codec.AppendBlob(l.unread, key), uint64(slot))
		case !unread && l.takes(len(key)+2):
			l.names = codec.AppendBlob(l.names, key)
		}
	})
	if !l.complete || out[start] == '-' { // the next scan tries a longer prefix
		l.complete, l.prefix = false, fixed
	}
	return out
}

// takes counts some bytes, and reports whether the listing is still complete with them.
func (l *keyListing) takes(bytes int) bool {
	l.room -= bytes
	l.complete = l.complete && l.room >= 0
	return l.complete
}

// recall answers from the listing, within the limits of a scan.
func (l *keyListing) recall(v eval.View, pattern, out []byte) []byte {
	fixed, reply := fixedPrefix(pattern), newKeysReply(v)
	check := func(key []byte, exists func(key []byte) bool) {
		matches, work := false, 0
		if bytes.HasPrefix(key, fixed) {
			matches, work = eval.MatchWithWork(pattern, key, false)
		}
		reply.add(key, matches && exists(key), listedWork+len(key)/16+work)
	}
	for r := codec.NewReader(l.names); len(r.Rest()) > 0 && !reply.stopped; {
		check(r.Blob(), func(key []byte) bool { return !l.isWritten[string(key)] })
	}
	for r := codec.NewReader(l.unread); len(r.Rest()) > 0 && !reply.stopped; {
		key, slot := r.Blob(), uint16(r.Uvarint())
		check(key, func(key []byte) bool { return !l.isWritten[string(key)] && isLiveIn(v, slot, key) })
	}
	for i := 0; i < len(l.written) && !reply.stopped; i++ {
		check(l.written[i], func(key []byte) bool { _, found := eval.Peek(v, key); return found })
	}
	return reply.append(out)
}

// isLiveIn reports whether a scan would find a key in a slot. Unlike Get, it does not count as an access of the key.
func isLiveIn(v eval.View, slot uint16, key []byte) (live bool) {
	v.Spend(seekWork)
	hash, now := record.HashOf(key), v.Now()
	eachKey(v, &eval.ScanOptions{}, slot, hash, func(s uint16, h uint64, other []byte, r *eval.LazyRecord) bool {
		if s != slot || h != hash {
			return false
		}
		if !bytes.Equal(other, key) {
			return true
		}
		live = !r.Get().Expired(now)
		v.Spend(r.Bytes / 4)
		return false
	})
	return live
}

// note must be called for each other command of the script.
func (l *keyListing) note(s *eval.Spec, selected uint8, args [][]byte) {
	if !l.complete || !s.IsWrite() {
		return
	}
	if s.Where == eval.Cluster { // a flush or a swap
		l.complete = false
		return
	}
	s.EachKey(selected, args, func(database uint8, key []byte) bool {
		if database == l.database && bytes.HasPrefix(key, l.prefix) && !l.isWritten[string(key)] && l.takes(len(key)+writtenBytes) {
			if l.isWritten == nil {
				l.isWritten = map[string]bool{}
			}
			l.written, l.isWritten[string(key)] = append(l.written, key), true
		}
		return true
	})
}
