package command

import (
	"bytes"
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/str"
)

// Revealer is a View in which a key can be built from several parts. Until the last one, its record is unfinished, and other
// commands do not see it; see record.Record.Unfinished.
type Revealer interface {
	// Reveal makes the unfinished record of a key an ordinary one, and returns the number of its parts. It returns 0 if there is none.
	Reveal(key []byte) uint64
}

// unfinishedFor is the time after its latest part at which an unfinished key is deleted, in milliseconds.
const unfinishedFor = 24 * 60 * 60 * 1000

const errNoEarlierPart = "NOPART the earlier parts of this key are not stored: begin it again"

// evalQuordStore implements QUORD.STORE key time [NX] piece [piece ...]. The pieces together are a part of the key (package parts). The
// first part replaces the key, and the last one makes it visible (but see growsVisibly). A part that an unfinished key has already is ignored.
// View.MaxValue does not apply, because the key may have been stored under a higher limit.
//
// If time is not 0, the expiries are later by as much as the tablet's time is. The reply is 1, or 0 if the key has expired.
// NX takes only a whole key, and replies -1 if the key exists.
func evalQuordStore(v eval.View, args [][]byte, out []byte) []byte {
	key, pieces, ifAbsent := args[1], args[3:], storesIfAbsent(args) && v.Format().Has(format.MissingKeys)
	if ifAbsent {
		pieces = pieces[1:]
	}
	encoded := pieces[0]
	if len(pieces) > 1 {
		encoded = bytes.Join(pieces, nil)
	}
	since, ok := resp.ParseInt(args[2])
	var p parts.Part
	var err error
	t, needs := typeOfPart(encoded)
	if kind := parts.TypeOf(encoded); kind != 0 && (t == nil || needs > v.Format()) {
		err = kind.Unknown()
	} else {
		p, err = parts.ParseWhile(encoded, func() bool { v.Hold(decodedBytes); return true })
	}
	if p.NeedsStreams3() && !v.Format().Has(format.Streams3) {
		err = parts.ErrElements
	}
	switch {
	case !ok || since < 0:
		return resp.AppendError(out, eval.ErrNotInteger)
	case err != nil:
		return resp.AppendError(out, "ERR "+err.Error())
	case ifAbsent && (p.Number > 0 || !p.Last):
		return resp.AppendError(out, "ERR NX takes only a key of one part")
	case since != 0:
		shiftExpiries(&p, v.Now()-since)
	}
	if ifAbsent {
		if _, found := eval.Peek(v, key); found {
			return resp.AppendInt(out, -1)
		}
	}
	if p.ExpireAt != 0 && p.ExpireAt <= v.Now() {
		v.Delete(key)
		return resp.AppendInt(out, 0)
	}
	undo := v.Savepoint()
	stored := uint64(0)
	if r, reveals := v.(Revealer); reveals && p.Number > 0 {
		stored = r.Reveal(key)
	}
	problem := errNoEarlierPart
	switch {
	case growsVisibly(v, &p):
		if stored == 0 && continuesBitmap(v, key, &p) { // otherwise history was off for the earlier parts
			problem = storePart(v, t, key, &p)
		}
	case p.Number < stored:
		undo()
		return resp.AppendInt(out, 1)
	case p.Number == stored:
		problem = storePart(v, t, key, &p)
	}
	if problem != "" {
		undo()
		return resp.AppendError(out, problem)
	}
	if p.Last {
		v.Notify(eval.GenericEvent, "restore", key)
	}
	return resp.AppendInt(out, 1)
}

// storesIfAbsent reports whether QUORD.STORE has the option NX. No part begins with these bytes.
func storesIfAbsent(args [][]byte) bool {
	return len(args) > 4 && bytes.EqualFold(args[3], []byte("nx"))
}

// RestoresIfAbsent reports whether a command is one by which a restore stores a key only if that is absent: QUORD.STORE with NX, or the
// RENAMENX of a large value from its staging name.
func RestoresIfAbsent(c *eval.Command) bool {
	if c.Spec == nil {
		return false
	}
	return c.Spec.Name == "quord.store" && storesIfAbsent(c.Args) ||
		c.Spec.Name == "renamenx" && len(c.Args) == 3 && string(c.Args[1]) == parts.StagingName(string(c.Args[2]))
}

// growsVisibly reports whether a part belongs to a bitmap that the history cannot record at once. Each of its parts is then an ordinary
// write. A hidden key would be missing in a backup, and the changes after that backup would have only its later parts.
func growsVisibly(v eval.View, p *parts.Part) bool {
	if p.Span == nil || p.Span.Weight <= uint64(str.MostWeight(v)) {
		return false
	}
	recorded, ok := v.(Recorded)
	return ok && recorded.Recorder() != nil
}

// continuesBitmap reports whether a key has the bytes before the span of a part. Until its last part, the key has an expiry.
func continuesBitmap(v eval.View, key []byte, p *parts.Part) bool {
	s, _, _ := longstring.Open(v, key) // it is empty for another type
	r, _ := v.Get(key)
	return s.Len() >= p.Span.From && (p.Number == 0 || r.ExpireAt != 0)
}

// shiftExpiries adds milliseconds to the expiries of a key and its fields.
func shiftExpiries(p *parts.Part, by int64) {
	shift := func(at *int64) {
		if *at != 0 {
			*at = max(min(*at, math.MaxInt64-max(by, 0))+by, 1)
		}
	}
	shift(&p.ExpireAt)
	for i := range p.Fields {
		shift(&p.Fields[i].ExpireAt)
	}
}

// storePart stores the first part of a key, or adds the next one. problem is the text of an error, after which the caller undoes
// the changes.
func storePart(v eval.View, t *eval.Type, key []byte, p *parts.Part) (problem string) {
	replaces := p.Type == parts.String && p.Number == 0 // and sets the expiry
	if p.Number == 0 && !replaces {
		v.Delete(key)
	}
	problem = t.AddPart(v, key, p)
	if problem != "" || replaces && p.Last {
		return problem
	}
	r, _ := v.Get(key)
	switch {
	case !p.Last && growsVisibly(v, p):
		r.ExpireAt = v.Now() + unfinishedFor
	case !p.Last:
		r.Unfinished, r.ExpireAt = p.Number+1, v.Now()+unfinishedFor
	case r.ExpireAt == p.ExpireAt:
		return ""
	default:
		r.ExpireAt = p.ExpireAt
	}
	v.Put(key, r)
	return ""
}
