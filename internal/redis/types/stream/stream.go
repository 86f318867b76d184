package stream

import (
	"bytes"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errStreamID     = "ERR Invalid stream ID specified as stream command argument"
	errStreamTop    = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
	errStreamZero   = "ERR The ID specified in XADD must be greater than 0-0"
	errTrimBoth     = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
	errTrimLimit    = "ERR syntax error, LIMIT cannot be used without the special ~ option"
	errStreamFull   = "ERR The stream has exhausted the last possible ID, unable to add more items"
	errIntervalFrom = "ERR invalid start ID for the interval"
	errIntervalTo   = "ERR invalid end ID for the interval"
)

// trimming holds the options that cut the oldest entries off a stream.
type trimming struct {
	byLength, byID bool
	approximate    bool
	length         uint64
	below          collection.StreamID
	limit          uint64
	limited        bool
	policy         policy
}

// With the option ~, a stream may have entries too many as long as they fill no node of Redis, so that not every XADD has to delete
// one. A node holds up to nodeEntries entries, and less than nodeBytes unless it has only one.
const nodeEntries, nodeBytes = 100, 4096

// approximateLimit is how many entries a command deletes at most with the option ~ and without LIMIT, as in Redis.
const approximateLimit = 10_000

// parse parses an option at the beginning of words, and returns how many words it has: 0 if it is another option.
func (t *trimming) parse(f format.Number, words [][]byte) (used int, problem string) {
	maxLen, minID := eval.EqualFold(words[0], "maxlen"), eval.EqualFold(words[0], "minid")
	switch p := policyOf(words[0]); {
	case p != noPolicy && t.policy == noPolicy && f.Has(format.Streams3):
		t.policy = p
		return 1, ""
	case eval.EqualFold(words[0], "limit") && len(words) > 1:
		n, ok := resp.ParseInt(words[1])
		if !ok {
			return 0, eval.ErrNotInteger
		}
		if n < 0 {
			return 0, "ERR The LIMIT argument must be >= 0."
		}
		t.limit, t.limited = uint64(n), true
		return 2, ""
	case !maxLen && !minID || len(words) < 2:
		return 0, ""
	case t.byID || t.byLength:
		return 0, errTrimBoth
	}
	used = 1
	t.approximate = false
	if len(words) > 2 && len(words[1]) == 1 && (words[1][0] == '~' || words[1][0] == '=') {
		t.approximate = words[1][0] == '~'
		used++
	}
	if maxLen {
		n, ok := resp.ParseInt(words[used])
		if !ok {
			return 0, eval.ErrNotInteger
		}
		if n < 0 {
			return 0, "ERR The MAXLEN argument must be >= 0."
		}
		t.byLength, t.length = true, uint64(n)
		return used + 1, ""
	}
	id, _, ok := collection.ParseStreamID(words[used], 0)
	if !ok {
		return 0, errStreamID
	}
	t.byID, t.below = true, id
	return used + 1, ""
}

func (t *trimming) check() (problem string) {
	if t.limited && !t.approximate {
		return errTrimLimit
	}
	return ""
}

// trim deletes entries and returns their number.
func (t *trimming) trim(f format.Number, x *collection.Stream) uint64 {
	limit := uint64(math.MaxUint64)
	switch {
	case t.limited && t.limit > 0:
		limit = t.limit
	case t.approximate && !t.limited:
		limit = approximateLimit
	}
	switch {
	case t.byLength && t.approximate && t.tolerates(f, x):
	case t.byLength:
		deleted := t.cut(x, t.length, collection.LastStreamID, limit)
		if x.Last == collection.LastStreamID && x.Length > t.length && deleted < limit && f.Has(format.TrimsBySize) {
			deleted += referencesOf(x, t.policy).cutHighest(x)
		}
		return deleted
	case t.byID:
		return t.cut(x, 0, t.below, limit)
	}
	return 0
}

// cut is like collection.Stream.Trim with the policy.
func (t *trimming) cut(x *collection.Stream, length uint64, below collection.StreamID, limit uint64) uint64 {
	if t.policy == noPolicy {
		return x.Trim(length, below, limit)
	}
	return referencesOf(x, t.policy).trim(x, length, below, limit)
}

// trimsWithPolicy reports whether XTRIM needs format.Streams3. The values of its other options are numbers.
func trimsWithPolicy(args [][]byte) bool {
	return slices.ContainsFunc(args[2:], func(word []byte) bool { return policyOf(word) != noPolicy })
}

// tolerates reports whether MAXLEN ~ leaves the stream as it is. The entries too many count with the average size.
func (t *trimming) tolerates(f format.Number, x *collection.Stream) bool {
	if x.Length <= t.length {
		return true
	}
	excess := x.Length - t.length
	if excess >= nodeEntries || !f.Has(format.TrimsBySize) {
		return excess < nodeEntries
	}
	return t.length > 0 && (excess+1)*(uint64(x.Bytes())/x.Length) < nodeBytes
}

// addition holds the options of XADD.
type addition struct {
	trimming
	idempotence idempotence
	noCreate    bool
}

// parseAddition parses the options at the beginning of words, and returns the words from the ID on.
func parseAddition(f format.Number, words [][]byte) (o addition, rest [][]byte, problem string) {
	for used := 0; len(words) > 0; words = words[used:] {
		if eval.EqualFold(words[0], "nomkstream") {
			o.noCreate, used = true, 1
			continue
		}
		used, problem = o.parse(f, words)
		if used == 0 && problem == "" && f.Has(format.Streams3) {
			used, problem = o.idempotence.parse(words)
		}
		if used == 0 {
			break
		}
	}
	return o, words, problem
}

// addsWithLaterOption reports whether XADD needs format.Streams3.
func addsWithLaterOption(args [][]byte) bool {
	o, _, _ := parseAddition(eval.NewestSyntax, args[2:])
	return o.policy != noPolicy || o.idempotence.given
}

func evalXAdd(v eval.View, args [][]byte, out []byte) []byte {
	o, rest, problem := parseAddition(v.Format(), args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if len(rest) == 0 {
		return resp.AppendError(out, eval.WrongArity("xadd"))
	}
	id, automatic, ok := parseNewID(rest[0])
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	if o.idempotence.given && automatic != bothParts {
		return resp.AppendError(out, "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
	}
	if problem := o.check(); problem != "" {
		return resp.AppendError(out, problem)
	}
	fields := rest[1:]
	if len(fields) == 0 || len(fields)%2 != 0 {
		return resp.AppendError(out, eval.WrongArity("xadd"))
	}
	if automatic == noPart && id.IsZero() {
		return resp.AppendError(out, errStreamZero)
	}
	x, found, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if !found && o.noCreate {
		return resp.AppendNull(out)
	}
	var m collection.Message
	if o.idempotence.given {
		for _, field := range fields {
			v.Spend(len(field)) // a duplicate is hashed, and not stored
		}
		m = o.idempotence.message(fields)
		if earlier, known := x.Recall(m.Producer, m.Name); known {
			x.CountMessages(0, 1)
			saveUnwatched(v, &x)
			return appendID(out, earlier)
		}
	}
	m.ID, problem = newID(&x, id, automatic, v.Now())
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	x.Add(m.ID, fields)
	x.ForgetExpired()
	if o.idempotence.given {
		x.Remember(m)
		x.CountMessages(1, 0)
	}
	trimmed := o.trim(v.Format(), &x)
	x.Save()
	v.Notify(eval.StreamEvent, "xadd", args[1])
	if trimmed > 0 {
		v.Notify(eval.StreamEvent, "xtrim", args[1])
	}
	return appendID(out, m.ID)
}

func appendID(out []byte, id collection.StreamID) []byte {
	var space [48]byte
	return resp.AppendBulk(out, id.AppendText(space[:0]))
}

// part is the part of an ID that the server chooses.
type part uint8

const (
	noPart  part = iota
	seqPart      // 5-*
	bothParts
)

// parseNewID parses the ID of a new entry.
func parseNewID(b []byte) (id collection.StreamID, automatic part, ok bool) {
	if string(b) == "*" {
		return id, bothParts, true
	}
	if ms, found := bytes.CutSuffix(b, []byte("-*")); found {
		id, whole, ok := collection.ParseStreamID(ms, 0)
		return id, seqPart, ok && !whole
	}
	id, _, ok = collection.ParseStreamID(b, 0)
	return id, noPart, ok
}

// newID returns the ID of a new entry. problem is the error text, or empty.
func newID(x *collection.Stream, id collection.StreamID, automatic part, now int64) (_ collection.StreamID, problem string) {
	next, more := x.Last.Next()
	if !more {
		return id, errStreamFull
	}
	switch automatic {
	case bothParts:
		id = collection.StreamID{Time: uint64(now)}
		if id.Compare(next) < 0 {
			id = next
		}
	case seqPart:
		if id.Time == x.Last.Time {
			if x.Last.Seq == math.MaxUint64 {
				return id, errStreamTop
			}
			id.Seq = x.Last.Seq + 1
		}
		if id.IsZero() {
			id.Seq = 1
		}
	}
	if id.Compare(x.Last) <= 0 {
		return id, errStreamTop
	}
	return id, ""
}

func evalXLen(v eval.View, args [][]byte, out []byte) []byte {
	x, _, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	return resp.AppendInt(out, int64(x.Length))
}

// parseInterval parses the bounds of an interval of IDs, which may be '-', '+', or begin with '(' to exclude the ID.
func parseInterval(from, to []byte) (first, last collection.StreamID, problem string) {
	first, exclusive, ok := parseIntervalID(from, 0)
	if !ok {
		return first, last, errStreamID
	}
	if exclusive {
		if first, ok = first.Next(); !ok {
			return first, last, errIntervalFrom
		}
	}
	last, exclusive, ok = parseIntervalID(to, math.MaxUint64)
	if !ok {
		return first, last, errStreamID
	}
	if exclusive {
		if last, ok = last.Previous(); !ok {
			return first, last, errIntervalTo
		}
	}
	return first, last, ""
}

func parseIntervalID(b []byte, seq uint64) (id collection.StreamID, exclusive, ok bool) {
	switch {
	case string(b) == "-":
		return id, false, true
	case string(b) == "+":
		return collection.LastStreamID, false, true
	case len(b) > 1 && b[0] == '(':
		exclusive, b = true, b[1:]
	}
	id, _, ok = collection.ParseStreamID(b, seq)
	return id, exclusive, ok
}

func rangeOfStream(v eval.View, args [][]byte, reverse bool, out []byte) []byte {
	from, to := args[2], args[3]
	if reverse {
		from, to = to, from
	}
	first, last, problem := parseInterval(from, to)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	count := int64(-1)
	for words := args[4:]; len(words) > 0; words = words[2:] {
		if !eval.EqualFold(words[0], "count") || len(words) == 1 {
			return resp.AppendError(out, eval.ErrSyntax)
		}
		var ok bool
		count, ok = resp.ParseInt(words[1])
		if !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
		count = max(count, 0)
	}
	x, found, ok := collection.OpenStream(v, args[1])
	switch {
	case !ok:
		return resp.AppendError(out, eval.ErrWrongType)
	case !found:
		return resp.AppendArray(out, 0)
	case count == 0:
		return eval.AppendNone(v, out)
	}
	c := eval.Collect(v, out)
	scan := x.Range
	if reverse {
		scan = x.RangeDown
	}
	scan(first, last, func(id collection.StreamID, f collection.Fields) bool {
		return addEntry(&c, id, f) && int64(c.N) != count
	})
	return eval.EndArray(&c)
}

// addEntry adds an entry of a stream: its ID and its fields. It returns false when the reply is too long.
func addEntry(c *eval.Collector, id collection.StreamID, f collection.Fields) bool {
	if len(c.Out)-c.Start+len(f) > c.Reply {
		c.Full = true
		return false
	}
	c.Need(len(c.Out) + len("$0\r\n\r\n")*len(f)) // an empty field is stored in one byte
	c.Out = appendEntry(c.Out, id, f)
	c.N++
	return true
}

func appendEntry(out []byte, id collection.StreamID, f collection.Fields) []byte {
	out = appendID(resp.AppendArray(out, 2), id)
	out = resp.AppendArray(out, f.Len())
	f.Each(func(b []byte) { out = resp.AppendBulk(out, b) })
	return out
}

// parseIDs parses complete or incomplete IDs.
func parseIDs(words [][]byte) (ids []collection.StreamID, ok bool) {
	ids = make([]collection.StreamID, len(words))
	for i, w := range words {
		ids[i], _, ok = collection.ParseStreamID(w, 0)
		if !ok {
			return nil, false
		}
	}
	return ids, true
}

func evalXDel(v eval.View, args [][]byte, out []byte) []byte {
	x, found, ok := collection.OpenStream(v, args[1])
	switch {
	case !ok:
		return resp.AppendError(out, eval.ErrWrongType)
	case !found:
		return resp.AppendInt(out, 0)
	}
	ids, ok := parseIDs(args[2:])
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	deleted := int64(0)
	for _, id := range ids {
		if x.Delete(id) {
			deleted++
		}
	}
	x.Save()
	if deleted > 0 {
		v.Notify(eval.StreamEvent, "xdel", args[1])
	}
	return resp.AppendInt(out, deleted)
}

func evalXTrim(v eval.View, args [][]byte, out []byte) []byte {
	var t trimming
	for i := 2; i < len(args); {
		used, problem := t.parse(v.Format(), args[i:])
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		if used == 0 {
			return resp.AppendError(out, eval.ErrSyntax)
		}
		i += used
	}
	if problem := t.check(); problem != "" {
		return resp.AppendError(out, problem)
	}
	if !t.byID && !t.byLength {
		return resp.AppendError(out, "ERR syntax error, XTRIM must be called with MAXLEN or MINID options")
	}
	x, found, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if !found {
		return resp.AppendInt(out, 0)
	}
	deleted := t.trim(v.Format(), &x)
	x.Save()
	if deleted > 0 {
		v.Notify(eval.StreamEvent, "xtrim", args[1])
	}
	return resp.AppendInt(out, int64(deleted))
}

func evalXSetID(v eval.View, args [][]byte, out []byte) []byte {
	last, _, ok := collection.ParseStreamID(args[2], 0)
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	var added *uint64
	var maxDeleted *collection.StreamID
	for words := args[3:]; len(words) > 0; words = words[2:] {
		switch {
		case len(words) > 1 && eval.EqualFold(words[0], "entriesadded"):
			n, ok := resp.ParseInt(words[1])
			if !ok {
				return resp.AppendError(out, eval.ErrNotInteger)
			}
			if n < 0 {
				return resp.AppendError(out, "ERR entries_added must be positive")
			}
			count := uint64(n)
			added = &count
		case len(words) > 1 && eval.EqualFold(words[0], "maxdeletedid"):
			id, _, ok := collection.ParseStreamID(words[1], 0)
			if !ok {
				return resp.AppendError(out, errStreamID)
			}
			if last.Compare(id) < 0 {
				return resp.AppendError(out, "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
			}
			if !id.IsZero() {
				maxDeleted = &id
			}
		default:
			return resp.AppendError(out, eval.ErrSyntax)
		}
	}
	x, found, ok := collection.OpenStream(v, args[1])
	switch {
	case !ok:
		return resp.AppendError(out, eval.ErrWrongType)
	case !found:
		return resp.AppendError(out, eval.ErrNoKey)
	}
	if x.Length > 0 {
		top := collection.StreamID{}
		x.RangeDown(collection.StreamID{}, collection.LastStreamID, func(id collection.StreamID, _ collection.Fields) bool { top = id; return false })
		if last.Compare(top) < 0 {
			return resp.AppendError(out, "ERR The ID specified in XSETID is smaller than the target stream top item")
		}
		if added != nil && *added < x.Length {
			return resp.AppendError(out, "ERR The entries_added specified in XSETID is smaller than the target stream length")
		}
	}
	x.SetLast(last, added, maxDeleted)
	x.Save()
	v.Notify(eval.StreamEvent, "xsetid", args[1])
	return resp.AppendOK(out)
}
