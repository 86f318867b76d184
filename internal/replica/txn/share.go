package txn

import (
	"encoding/binary"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// Share holds the commands of a divided batch whose keys lie in one tablet. Its leader evaluates them, and proposes the Prepare itself.
// It needs format.DividedBatches.
type Share struct {
	// These fields are those of the coordinator's statemachine.DraftConfig. History is 0 if nothing is to be recorded.
	Format   format.Number
	MaxValue int
	Memory   uint64
	Notify   eval.EventClasses
	Cached   bool
	History  uint64
	Role     role.Role
	// Time is that of the commands that span several keys. Seed feeds random choices.
	Time int64
	Seed uint64
	// MaxBytes bounds each of these: the data that is read, the changes, and the outputs.
	MaxBytes int
	// Mark is the tablet's Changes.History. It is empty for the carrier of the history, which gets that in a Finish.Tail or in further Prepares.
	Mark []byte
	// Commands holds the results of AppendShared, one after the other.
	Commands []byte
}

func (s *Share) append(dst []byte) []byte {
	dst = appendNumbers(dst, uint64(s.Format), uint64(s.MaxValue), s.Memory, uint64(s.Notify), bit(s.Cached), s.History, uint64(s.Role))
	dst = appendNumbers(dst, uint64(s.Time), s.Seed, uint64(s.MaxBytes))
	return codec.AppendBlob(codec.AppendBlob(dst, s.Mark), s.Commands)
}

func decodeShare(r *codec.Reader) *Share {
	return &Share{
		Format: format.Number(r.Uvarint32()), MaxValue: int(below(r, math.MaxInt32)), Memory: below(r, eval.MaxMemory>>20+1),
		Notify: eval.EventClasses(r.Uvarint()), Cached: decodeBool(r), History: r.Uvarint(), Role: role.Role(r.Uvarint()),
		Time: int64(r.Uvarint()), Seed: r.Uvarint(), MaxBytes: int(below(r, math.MaxInt32)), Mark: r.Blob(), Commands: r.Blob(),
	}
}

// Origin describes the command of a client to which a command in a Share belongs.
type Origin struct {
	RESP3 bool
	// Spans is set if it has different keys, even within one tablet. The commands on these keys are evaluated at Share.Time, and others at the time of their tablet.
	Spans bool
	// Writer is the value for Change.Writer.
	Writer uint64
}

// Shared is a command in a Share. It has one key.
type Shared struct {
	Command request.Command
	Origin  Origin
	// Hash is that of its key.
	Hash uint32
}

// The first byte of an encoded Shared has these bits beside the database.
const sharedRESP3, sharedSpans = record.Databases, 2 * record.Databases

// AppendShared appends a command to Share.Commands: that byte, the writer, and the list of the name and the arguments.
func AppendShared(dst []byte, o Origin, database uint8, name []byte, args [][]byte) []byte {
	dst = append(dst, database|byte(bit(o.RESP3)*sharedRESP3|bit(o.Spans)*sharedSpans))
	dst = codec.AppendBlob(binary.AppendUvarint(binary.AppendUvarint(dst, o.Writer), uint64(1+len(args))), name)
	for _, arg := range args {
		dst = codec.AppendBlob(dst, arg)
	}
	return dst
}

// Decode returns the commands of the share, which alias it.
func (s *Share) Decode() (list []Shared, err error) {
	r := codec.NewReader(s.Commands)
	expected := min(len(s.Commands)/32, MaxKeys/8)
	list = make([]Shared, 0, expected)
	for args := make([][]byte, 0, 3*expected); len(r.Rest()) > 0; {
		head, writer, first := below(&r, 2*sharedSpans), r.Uvarint(), len(args)
		for range r.Count(1) {
			args = append(args, r.Blob())
		}
		if r.Failed() || len(args) == first || len(list) == MaxShared {
			return nil, ErrDamaged
		}
		c := request.NewCommand(args[first:len(args):len(args)]...)
		c.Database, c.RESP3 = uint8(head%record.Databases), head&sharedRESP3 != 0
		if !divisible(&c) || c.Spec.Flags&eval.Nested != 0 {
			return nil, ErrDamaged
		}
		key, _, _ := c.Spec.KeyRange(c.Args)
		list = append(list, Shared{c, Origin{c.RESP3, head&sharedSpans != 0, writer}, Hash(c.Database, c.Args[key])})
	}
	return list, nil
}

// MaxShared bounds the commands of a Share, and MaxKeys the different keys that a batch can lock without locking their whole tablet.
const MaxShared, MaxKeys = 4096, maxLockedKeys

// Result is the reply to a Fetch with a Share.
type Result struct {
	// Index is the log index at which the keys were locked, or 0 if the tablet has refused the share.
	Index uint64
	// Finished is as in an Answer.
	Finished uint64
	// Time is the tablet time if a command has used Share.Time instead, and otherwise 0.
	Time int64
	// Unfit is 0, or 1 plus the position of the command that is the reason for the refusal. Only the coordinator can evaluate it.
	Unfit uint32
	// Outputs holds an encoded Output for each command.
	Outputs []byte
	// Rest is the end of the carrier's encoded changes; see Changes.AroundHistory.
	Rest []byte
}

// Append appends the encoded message.
func (r *Result) Append(dst []byte) []byte {
	dst = appendNumbers(dst, r.Index, r.Finished, uint64(r.Time), uint64(r.Unfit))
	return codec.AppendBlob(codec.AppendBlob(dst, r.Outputs), r.Rest)
}

// DecodeResult decodes the output of Result.Append, which it aliases.
func DecodeResult(b []byte) (Result, error) {
	r := codec.NewReader(b)
	result := Result{r.Uvarint(), r.Uvarint(), int64(r.Uvarint()), r.Uvarint32(), r.Blob(), r.Blob()}
	return result, end(&r)
}

// Output is all that the evaluation of one command yields, apart from its changes.
type Output struct {
	Reply []byte
	// History holds the recorded commands.
	History []byte
	// Events are keyspace notifications. Each is encoded as its database, name, key and list of fields.
	Events []eval.Event
}

// Append appends the encoded output.
func (o *Output) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(codec.AppendBlob(codec.AppendBlob(dst, o.Reply), o.History), uint64(len(o.Events)))
	for i := range o.Events {
		e := &o.Events[i]
		key, fields := e.Subject()
		dst = codec.AppendBlob(codec.AppendBlob(codec.AppendBlob(append(dst, e.Database), []byte(e.Name)), key), fields)
	}
	return dst
}

// DecodeOutput decodes the output of Output.Append, which it aliases. The caller checks r for a failure.
func DecodeOutput(r *codec.Reader) Output {
	return Output{r.Blob(), r.Blob(), decodeList(r, func() eval.Event {
		return eval.NewNotification(uint8(below(r, record.Databases)), string(r.Blob()), r.Blob(), r.Blob())
	})}
}
