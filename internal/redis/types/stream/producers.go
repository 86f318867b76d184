package stream

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The commands of idempotent producers; see collection.Producers.

// idempotence holds the option IDMP or IDMPAUTO of XADD.
type idempotence struct {
	given    bool
	producer []byte
	// name is empty if it follows from the fields.
	name []byte
	// The option has some words. left counts those of the command from there on.
	words, left int
}

// parse is like trimming.parse.
func (o *idempotence) parse(words [][]byte) (used int, problem string) {
	option := "IDMP"
	switch {
	case eval.EqualFold(words[0], "idmp") && len(words) > 2:
		used, o.name = 3, words[2]
	case eval.EqualFold(words[0], "idmpauto") && len(words) > 1:
		used, option = 2, "IDMPAUTO"
	default:
		return 0, ""
	}
	switch {
	case o.given:
		return 0, "ERR syntax error, IDMP/IDMPAUTO specified multiple times"
	case len(words[1]) == 0:
		return 0, "ERR syntax error, " + option + " requires a non-empty producer ID"
	case used == 3 && len(o.name) == 0:
		return 0, "ERR syntax error, IDMP requires a non-empty idempotent ID"
	}
	o.given, o.producer, o.words, o.left = true, words[1], used, len(words)
	return used, ""
}

// message returns the message that has some fields, without its ID.
func (o *idempotence) message(fields [][]byte) collection.Message {
	if len(o.name) > 0 {
		return collection.Message{Producer: o.producer, Name: o.name}
	}
	return collection.Message{Producer: o.producer, Name: nameOfFields(fields)}
}

// Replayed returns the commands that have the effect of an XADD in an append-only file of Redis. Such an XADD has an ID besides IDMP,
// which a client must not send, or * if it was a duplicate. record is the XIDMPRECORD for its message; it fails if the entry is trimmed
// at once. Both results may be nil.
func Replayed(args [][]byte) (add, record [][]byte) {
	o, rest, problem := parseAddition(eval.NewestSyntax, args[min(2, len(args)):])
	switch {
	case problem != "" || !o.idempotence.given || len(rest)%2 == 0:
		return args, nil
	case string(rest[0]) == "*":
		return nil, nil
	}
	m, option := o.idempotence.message(rest[1:]), len(args)-o.idempotence.left
	return slices.Concat(args[:option], args[option+o.idempotence.words:]), [][]byte{[]byte("XIDMPRECORD"), args[1], m.Producer, m.Name, rest[0]}
}

// nameOfFields returns the name that IDMPAUTO gives to a message. The order of the fields does not matter. It is the name that Redis 8.8
// gives, so a producer may send a message there, and again to Quord after an import.
func nameOfFields(fields [][]byte) []byte {
	var sum, xor xxh3.Uint128
	var pair []byte
	for i := 0; i < len(fields); i += 2 {
		pair = append(binary.LittleEndian.AppendUint64(append(pair[:0], fields[i]...), uint64(len(fields[i]))), fields[i+1]...)
		h := xxh3.Hash128(pair)
		sum.Lo, sum.Hi, xor.Lo, xor.Hi = sum.Lo+h.Lo, sum.Hi+h.Hi, xor.Lo^h.Lo, xor.Hi^h.Hi
	}
	name := binary.LittleEndian.AppendUint64(nil, sum.Lo^bits.RotateLeft64(xor.Hi, 1))
	return binary.LittleEndian.AppendUint64(name, sum.Hi^bits.RotateLeft64(xor.Lo, 1))
}

// openExisting opens a stream for a command that does not create one.
func openExisting(v eval.View, key []byte) (x collection.Stream, problem string) {
	x, found, ok := collection.OpenStream(v, key)
	switch {
	case !ok:
		return x, eval.ErrWrongType
	case !found:
		return x, eval.ErrNoKey
	}
	return x, ""
}

// setting is an option of XCFGSET.
type setting struct {
	name, unit  string
	value, most uint64
	given       bool
}

func (s *setting) parse(word []byte) (problem string) {
	n, ok := resp.ParseInt(word)
	switch {
	case s.given:
		return "ERR " + s.name + " specified multiple times"
	case !ok:
		return eval.ErrNotInteger
	case n < 1 || uint64(n) > s.most:
		return fmt.Sprintf("ERR %s must be between 1 and %d %s", s.name, s.most, s.unit)
	}
	s.value, s.given = uint64(n), true
	return ""
}

func evalXCfgSet(v eval.View, args [][]byte, out []byte) []byte {
	x, problem := openExisting(v, args[1])
	if problem == "" && len(args) == 2 {
		problem = "ERR At least one parameter must be specified"
	}
	seconds := setting{name: "IDMP-DURATION", unit: "seconds", most: collection.MaxSeconds}
	each := setting{name: "IDMP-MAXSIZE", unit: "entries", most: collection.MaxEach}
	seconds.value, each.value = x.Producers.Settings()
	for i := 2; i < len(args) && problem == ""; i += 2 {
		switch more := i+1 < len(args); {
		case more && eval.EqualFold(args[i], "idmp-duration"):
			problem = seconds.parse(args[i+1])
		case more && eval.EqualFold(args[i], "idmp-maxsize"):
			problem = each.parse(args[i+1])
		default:
			problem = eval.ErrSyntax
		}
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	x.Configure(seconds.value, each.value)
	x.Save()
	return resp.AppendOK(out)
}

// evalXIdmpRecord implements XIDMPRECORD key producer name id. Append-only files of Redis have it, and an import sends it.
func evalXIdmpRecord(v eval.View, args [][]byte, out []byte) []byte {
	if problem := recordMessage(v, args[1], args[2], args[3], args[4]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendOK(out)
}

// replayTime is where the clock of a replay stands. No message expires there, so a name that comes again shows that the source had
// forgotten it.
const replayTime = 1

func recordMessage(v eval.View, key, producer, name, entry []byte) (problem string) {
	id, _, ok := collection.ParseStreamID(entry, 0)
	switch {
	case !ok:
		return errStreamID
	case len(producer) == 0:
		return "ERR producer ID must be non-empty"
	case len(name) == 0:
		return "ERR idempotent ID must be non-empty"
	}
	x, problem := openExisting(v, key)
	if problem != "" {
		return problem
	}
	if _, exists := x.Get(id); !exists {
		return "ERR No such message in stream"
	}
	switch earlier, known := x.Recall(producer, name); {
	case known && earlier == id:
		return ""
	case known && v.Now() > replayTime:
		return "ERR IID already exists for this producer with a different stream ID"
	}
	x.ForgetExpired()
	x.Remember(collection.Message{Producer: producer, Name: name, ID: id})
	x.CountMessages(1, 0)
	x.Save()
	return ""
}
