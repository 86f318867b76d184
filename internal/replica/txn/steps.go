package txn

import (
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Prepare asks a tablet to validate what a batch has read, to lock these keys, and to store the changes. Long changes take several
// parts. Only the first one has the fields between Part and Changes.
type Prepare struct {
	Batch ID
	Part  uint32
	// Basis and Time are those of the first Answer.
	Basis Basis
	Time  int64
	// Applied is the log index that has to precede the entry, because the batch depends on all keys; 0 means any.
	Applied uint64
	// Whole locks all keys of the tablet.
	Whole  bool
	Checks []Check
	// Changes is a part of the encoded Changes.
	Changes []byte
	// Micros is an answer to TIME that later ones of the tablet have to exceed. It needs format.RisingTimes, and is encoded only if it is not 0.
	Micros int64
}

// Check says what a batch has read under a key.
type Check struct {
	Key     Key
	Present bool
	// Versioned is set if the key must still have the Version. An absent key otherwise only has to be absent. The version of an
	// expired record includes eval.ExpiredVersions.
	Versioned bool
	Version   uint64
}

// Append appends the encoded message.
func (p *Prepare) Append(dst []byte) []byte {
	dst = p.Basis.append(appendNumbers(p.Batch.Append(dst), uint64(p.Part)))
	dst = appendNumbers(dst, uint64(p.Time), p.Applied, bit(p.Whole), uint64(len(p.Checks)))
	for _, c := range p.Checks {
		dst = appendNumbers(c.Key.append(dst), bit(c.Present), bit(c.Versioned), c.Version)
	}
	dst = codec.AppendBlob(dst, p.Changes)
	if p.Micros != 0 {
		dst = appendNumbers(dst, uint64(p.Micros))
	}
	return dst
}

// DecodePrepare decodes the output of Prepare.Append, which it aliases.
func DecodePrepare(b []byte) (Prepare, error) {
	r := codec.NewReader(b)
	p := Prepare{Batch: DecodeID(&r), Part: r.Uvarint32(), Basis: decodeBasis(&r), Time: int64(r.Uvarint()), Applied: r.Uvarint(), Whole: decodeBool(&r)}
	p.Checks = decodeList(&r, func() Check { return Check{decodeKey(&r), decodeBool(&r), decodeBool(&r), r.Uvarint()} })
	p.Changes = r.Blob()
	if len(r.Rest()) > 0 {
		if p.Micros = int64(r.Uvarint()); p.Micros == 0 {
			r.Fail()
		}
	}
	return p, end(&r)
}

// Finish tells a tablet to apply or to drop the changes of a batch, and to unlock its keys. The zero value has no effect.
type Finish struct {
	Batch     ID
	Committed bool
	// Tail is the last part of the tablet's encoded Changes, if the Commit had it instead of a Prepare. It needs
	// format.RecordsWithCommits, and is encoded only if it is not empty.
	Tail []byte
}

// MaxTail bounds Finish.Tail, of which tablet 0 keeps one for each tablet.
const MaxTail = 64 << 10

// Append appends the encoded message.
func (f Finish) Append(dst []byte) []byte {
	dst = appendNumbers(f.Batch.Append(dst), bit(f.Committed))
	if len(f.Tail) > 0 {
		dst = codec.AppendBlob(dst, f.Tail)
	}
	return dst
}

// DecodeFinish decodes the output of Finish.Append, which it aliases.
func DecodeFinish(b []byte) (Finish, error) {
	r := codec.NewReader(b)
	f := Finish{Batch: DecodeID(&r), Committed: decodeBool(&r)}
	if len(r.Rest()) > 0 {
		f.Tail = DecodeTail(&r)
	}
	return f, end(&r)
}

// DecodeTail decodes a Finish.Tail that is not empty. The caller checks r for a failure.
func DecodeTail(r *codec.Reader) []byte {
	tail := r.Blob()
	if len(tail) == 0 || len(tail) > MaxTail {
		r.Fail()
	}
	return tail
}

// Question asks tablet 0 for the Decision about a batch that a tablet has prepared.
type Question struct {
	Batch  ID
	Tablet uint32
}

// Append appends the encoded message.
func (q Question) Append(dst []byte) []byte {
	return appendNumbers(q.Batch.Append(dst), uint64(q.Tablet))
}

// DecodeQuestion decodes the output of Question.Append.
func DecodeQuestion(b []byte) (Question, error) {
	r := codec.NewReader(b)
	q := Question{DecodeID(&r), r.Uvarint32()}
	return q, end(&r)
}

// The decisions about a batch.
const (
	// Aborted: the batch is not committed, and never will be.
	Aborted = iota
	// Committed: tablet 0 has applied its Commit.
	Committed
	// Pending: the coordinator is still at work.
	Pending
)

// AppendCommitted appends the reply to a Question about a committed batch: the tablet's Finish.Tail as a bulk string, or Committed if it
// has none.
func AppendCommitted(dst, tail []byte) []byte {
	if len(tail) == 0 {
		return resp.AppendInt(dst, Committed)
	}
	return resp.AppendBulk(dst, tail)
}

// Decision returns the decision in the reply to a Question, and the Finish.Tail, which aliases it. ok is false if the reply is an error.
func Decision(reply []byte) (decision uint64, tail []byte, ok bool) {
	if tail, _, err := resp.BulkAt(reply); err == nil {
		return Committed, tail, true
	}
	decision, ok = Number(reply)
	return decision, nil, ok
}

// Position is the log index at which a tablet has prepared a batch. End is the slot after its last one.
type Position struct {
	Tablet uint32
	End    uint16
	Index  uint64
	// Layout is the version of the batch's layout, or 0 before the first move. All positions of a list have the same.
	Layout uint64
}

// withLayout and a Layout other than 0 precede encoded positions. No list of them is so long.
const withLayout = slot.Count + 1

// AppendPositions appends encoded positions. They follow the replies to a request to the coordinator, as if they were another one.
func AppendPositions(dst []byte, list []Position) []byte {
	if len(list) > 0 && list[0].Layout != 0 {
		dst = appendNumbers(dst, withLayout, list[0].Layout)
	}
	dst = appendNumbers(dst, uint64(len(list)))
	for _, p := range list {
		dst = appendNumbers(dst, uint64(p.Tablet), uint64(p.End), p.Index)
	}
	return dst
}

// DecodePositions decodes the output of AppendPositions.
func DecodePositions(b []byte) ([]Position, error) {
	r := codec.NewReader(b)
	var layout uint64
	if r.Uvarint() == withLayout {
		layout = r.Uvarint()
	}
	if layout == 0 {
		r = codec.NewReader(b)
	}
	list := decodeList(&r, func() Position { return Position{uint32(decodeEnd(&r)), decodeEnd(&r), r.Uvarint(), layout} })
	if layout != 0 && len(list) == 0 {
		r.Fail()
	}
	return list, end(&r)
}

// The commands that carry the messages.
var (
	FetchCommand    = command.Find([]byte("_fetch"))
	PrepareCommand  = command.Find([]byte("_prepare"))
	CommitCommand   = command.Find([]byte("_commit"))
	FinishCommand   = command.Find([]byte("_finish"))
	DecisionCommand = command.Find([]byte("_decision"))
	RepeatCommand   = command.Find([]byte("_repeat"))
)

// Commands returns the commands of a request with an encoded message.
func Commands(s *eval.Spec, message []byte) []request.Command {
	return []request.Command{{Args: [][]byte{[]byte(s.Name), message}, Spec: s}}
}

// NewRequest returns the request that brings an encoded message to the leader of a tablet, whatever its slots.
func NewRequest(tablet uint32, s *eval.Spec, message []byte, owner request.Owner) *request.Request {
	return &request.Request{Tablet: tablet, Layout: request.AnyLayout, Write: s.IsWrite(), Commands: Commands(s, message), Owner: owner}
}

// Number returns the number in the reply to a step. ok is false if the reply is an error.
func Number(reply []byte) (n uint64, ok bool) {
	v, _, err := resp.Parse(reply)
	if err != nil || v.Kind != ':' {
		return 0, false
	}
	i, ok := resp.ParseInt(v.Text)
	return uint64(i), ok
}
