package hints

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// digest is a short list of commands with the effect of a key's hints. It has one command for all increments of a counter, and the latest
// one for each field. So the cost of a preview does not grow with the length of a partition. Only previews use it: a merge sends every hint.
type digest struct {
	steps  []*step
	latest map[subject]*step
	added  int     // number of steps so far
	firsts []*held // the first hint of each stream
	// expires is the estimated tablet time at which a TTL of the hints ends, or 0.
	expires int64
}

// subject is what a step changes.
type subject struct {
	part  keyPart
	field string
	late  bool // the step comes after the first TTL. The stored key may have expired in between, so earlier steps take no later hints
}

type keyPart uint8

const (
	wholeKey keyPart = iota
	keptTTL          // the value, by SET with KEEPTTL
	keySum
	firstTTL // the latest TTL at the time of the first one, which has kept an earlier TTL from ending
	keyTTL
	oneField
	fieldSum
)

type step struct {
	order int
	from  *held // gives the time
	args  [][]byte
	sum   int64
}

// digestOf returns the digest of the hints that wait.
func digestOf(hints []*held) *digest {
	d := &digest{latest: map[subject]*step{}}
	for _, e := range hints {
		if e.key != nil {
			d.add(e)
		}
	}
	return d
}

func (d *digest) add(e *held) {
	if n := len(d.firsts); n == 0 || d.firsts[n-1].stream != e.stream {
		d.firsts = append(d.firsts, e)
	}
	args, kind := e.Command.Args, hint.KindOf(&e.Command)
	if d.expires != 0 && e.Time > d.expires {
		d.replace(e, [][]byte{[]byte("del"), e.Key()})
	}
	late := d.latest[subject{part: firstTTL}] != nil
	switch {
	case kind == hint.Set && len(args) == 4 && e.Command.Spec.Name == "set":
		d.supersede(subject{keySum, "", late}, subject{keptTTL, "", late})
		d.put(subject{keptTTL, "", late}, e, args)
	case kind == hint.Set, kind == hint.Delete:
		d.replace(e, args)
		d.expires = expiryOf(e)
	case kind == hint.Expire:
		d.expire(e)
	case kind == hint.Increment:
		d.increment(subject{keySum, "", late}, e, []byte("incrby"), e.Key())
	case kind == hint.IncrementField:
		d.increment(subject{fieldSum, string(args[2]), late}, e, args[:3]...)
	case kind != hint.None:
		for pair := range slices.Chunk(args[2:], kind.FieldStep()) {
			d.supersede(subject{fieldSum, string(pair[0]), late}, subject{oneField, string(pair[0]), late})
			d.put(subject{oneField, string(pair[0]), late}, e, slices.Concat(args[:2], pair))
		}
	}
}

// replace makes a command the only one.
func (d *digest) replace(e *held, args [][]byte) {
	d.steps, d.latest, d.expires = nil, map[subject]*step{}, 0
	d.put(subject{part: wholeKey}, e, args)
}

// expire adds a hint that sets the TTL.
func (d *digest) expire(e *held) {
	args := e.Command.Args
	if d.expires = expiryOf(e); d.expires != 0 {
		args = [][]byte{[]byte("pexpireat"), e.Key(), strconv.AppendInt(nil, d.expires, 10)}
	}
	if first := d.latest[subject{part: firstTTL}]; first != nil {
		first.args = args
	} else {
		d.put(subject{part: firstTTL}, e, args)
	}
	d.remove(subject{part: keyTTL})
	d.put(subject{part: keyTTL}, e, e.Command.Args)
}

// put sets the command for a subject. It keeps its place if there is one already.
func (d *digest) put(of subject, e *held, args [][]byte) *step {
	s := d.latest[of]
	if s == nil {
		s = &step{order: d.added}
		d.added++
		d.steps, d.latest[of] = append(d.steps, s), s
	}
	s.from, s.args = e, args
	return s
}

// supersede drops the sum of increments, before the step for its value is put. That step takes its place, unless it has an earlier one.
// Otherwise a TTL in between would find no key.
func (d *digest) supersede(sum, value subject) {
	if s := d.latest[sum]; s != nil && d.latest[value] == nil {
		d.latest[value] = s
		delete(d.latest, sum)
	}
	d.remove(sum)
}

func byOrder(a, b *step) int { return cmp.Compare(a.order, b.order) }

func (d *digest) remove(of subject) {
	if s := d.latest[of]; s != nil {
		i, _ := slices.BinarySearchFunc(d.steps, s, byOrder)
		d.steps = slices.Delete(d.steps, i, i+1)
		delete(d.latest, of)
	}
}

// increment adds a hint to the sum of a subject. args are the command without the amount.
func (d *digest) increment(of subject, e *held, args ...[]byte) {
	name, by := e.Command.Spec.Name, int64(1)
	if strings.HasSuffix(name, "by") {
		by, _ = resp.ParseInt(e.Command.Args[len(e.Command.Args)-1]) // its preview was no error
	}
	if strings.HasPrefix(name, "decr") {
		by = -by
	}
	s := d.put(of, e, nil)
	s.sum += by
	s.args = append(slices.Clip(args), strconv.AppendInt(nil, s.sum, 10))
}

// expiryOf returns the estimated tablet time at which the TTL of a hint ends, or 0 if it sets none or the time is unknown.
func expiryOf(e *held) int64 {
	args, form := e.Command.Args, e.Command.Spec.Name
	if form == "set" && len(args) == 5 {
		form, args = string(bytes.ToLower(args[3])), args[2:]
	}
	var from, unit int64
	switch form {
	case "ex", "setex", "expire":
		from, unit = e.Time, 1000
	case "px", "psetex", "pexpire":
		from, unit = e.Time, 1
	case "exat", "expireat":
		unit = 1000
	case "pxat", "pexpireat":
		unit = 1
	}
	if unit == 0 || e.Time == 0 {
		return 0
	}
	n, _ := resp.ParseInt(args[2])
	if n > math.MaxInt64/2/unit {
		return 0
	}
	return max(from+max(n, 0)*unit, 1)
}

// fewSteps is the number of steps that each preview gets. They tell whether the key exists, and its type.
const fewSteps = 64

// fieldsOf returns the fields of a key that a command uses, and the distance between them. It returns false if the command needs all.
func fieldsOf(c *request.Command) (fields [][]byte, distance int, ok bool) {
	switch c.Spec.Name {
	case "hget", "hmget", "hexists", "hstrlen", "sismember", "smismember":
		return c.Args[2:], 1, true
	}
	kind := hint.KindOf(c)
	if kind.FieldStep() == 0 {
		return nil, 1, kind != hint.None
	}
	return c.Args[2:], kind.FieldStep(), true
}

// appendFor appends the steps that matter to a command, as hints that continue the numbers of dst.
func (d *digest) appendFor(dst []hint.Hint, c *request.Command) []hint.Hint {
	steps := d.steps
	if fields, distance, ok := fieldsOf(c); ok && len(steps) > fewSteps {
		steps = append(slices.Clone(steps[:fewSteps]), d.latest[subject{part: firstTTL}], d.latest[subject{part: keyTTL}])
		for i := 0; i < len(fields); i += distance {
			for _, late := range [...]bool{false, true} {
				steps = append(steps, d.latest[subject{oneField, string(fields[i]), late}], d.latest[subject{fieldSum, string(fields[i]), late}])
			}
		}
		steps = slices.DeleteFunc(steps, func(s *step) bool { return s == nil })
		slices.SortFunc(steps, byOrder)
		steps = slices.Compact(steps)
	}
	for _, s := range steps {
		one := hint.Hint{Number: uint64(len(dst) + 1), Command: request.NewCommand(s.args...), Time: s.from.Time}
		one.Command.Database = s.from.Command.Database
		dst = append(dst, one)
	}
	return dst
}
