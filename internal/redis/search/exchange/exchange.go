// Package exchange defines the question that a search asks the leader of each tablet, and the answer. Package gather asks, and package
// indexing answers.
//
// # Formats
//
// A question is the command _search with the name of the index, a header, and the client's command. The command travels unparsed, because
// nodes of different versions may stem a word differently. The header, with numbers as uvarints:
//
//	kind (1 byte)  digest of the catalog (8 bytes)  room  for a Page: first, end  pool (8 bytes)  counts (the rest)
//
// The pool is there only if bit 7 of the kind is set.
//
// An answer is an error reply, or a bulk string:
//
//	status (1 byte)  version of the layout  version of the catalog  its digest (8 bytes)  number  body (the rest)
//
// The package is pure.
package exchange

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Kind is the type of a question. The numbers are on the wire.
type Kind uint8

// The kinds of questions.
const (
	// Probe only asks which catalog the tablet has.
	Probe Kind = iota
	// Counts asks for the word statistics that scoring needs.
	Counts
	// Rows asks for the tablet's part of the result.
	Rows
	// Info is like Rows for FT.INFO, which is answered also if the index does not fit into memory.
	Info
	// Page is like Rows, but only some rows need their content. It is sent from format 5 on.
	Page
)

// withPool is added to the encoded Kind if the question has a Pool.
const withPool = 0x80

// Question is a question to one tablet.
type Question struct {
	Kind Kind
	// Index is the name of the index, never an alias.
	Index string
	// Catalog is the digest of the catalog that the asking node knows.
	Catalog uint64
	// Room bounds the body of the answer, in bytes.
	Room int
	// First and End are those of the ft.Window of a Page.
	First, End int
	// Pool, if not 0, is the same in the questions of one KNN search, and lets them share a scan.Pool. It is sent from format 6 on.
	Pool uint64
	// Counts holds the word statistics of all tablets. If it is empty, the tablet uses its own.
	Counts []byte
	// Args are the client's command.
	Args [][]byte
}

// Command returns the arguments of the question's command.
func (q *Question) Command() [][]byte {
	header := binary.BigEndian.AppendUint64([]byte{byte(q.Kind)}, q.Catalog)
	header = binary.AppendUvarint(header, uint64(q.Room))
	if q.Kind == Page {
		header = binary.AppendUvarint(binary.AppendUvarint(header, uint64(q.First)), uint64(q.End))
	}
	if q.Pool != 0 {
		header[0] |= withPool
		header = binary.BigEndian.AppendUint64(header, q.Pool)
	}
	header = append(header, q.Counts...)
	return append([][]byte{[]byte("_search"), []byte(q.Index), header}, q.Args...)
}

// ErrDamaged is returned for a malformed question or answer.
var ErrDamaged = errors.New("ERR internal error: a message of a search is damaged")

// ParseQuestion parses the result of Command. The question aliases args.
func ParseQuestion(args [][]byte) (Question, error) {
	if len(args) < 4 {
		return Question{}, ErrDamaged
	}
	r := codec.NewReader(args[2])
	kind, digest, room := Kind(r.Byte()), r.Uint64(), r.Uvarint()
	pooled := kind&withPool != 0
	kind &^= withPool
	var first, end, pool uint64
	if kind == Page {
		first, end = r.Uvarint(), r.Uvarint()
	}
	if pooled {
		pool = r.Uint64()
	}
	if r.Failed() || kind > Page || max(room, first, end) > math.MaxInt32 {
		return Question{}, ErrDamaged
	}
	return Question{Kind: kind, Index: string(args[1]), Catalog: digest, Room: int(room), First: int(first), End: int(end), Pool: pool, Counts: r.Rest(), Args: args[3:]}, nil
}

// Status is the type of an answer. The numbers are on the wire.
type Status uint8

// The statuses.
const (
	// Done: the body is the requested result. It is empty for a Probe, and if the tablet's catalog differs from the question's. The number
	// encodes the Limit.
	Done Status = iota
	// Building: the index lacks keys of the tablet. The number changes whenever the node makes progress with any of its indexes.
	Building
	// NeedsRoom: the body would take this number of bytes.
	NeedsRoom
)

// Answer is the answer of one tablet.
type Answer struct {
	Status Status
	// Layout is the version of the tablet's layout.
	Layout uint64
	// Version and Catalog are the version and the digest of the tablet's catalog.
	Version, Catalog uint64
	Number           uint64
	Body             []byte
}

// infinity is the bits of +Inf. An exclusive or with them encodes a Limit, so that 0 means none.
const infinity = 0x7ff << 52

// Limit returns the distance up to which the rows of a Done answer are complete. It is infinite without a Pool.
func (a *Answer) Limit() float64 { return math.Float64frombits(a.Number ^ infinity) }

// SetLimit sets the Limit.
func (a *Answer) SetLimit(distance float64) { a.Number = math.Float64bits(distance) ^ infinity }

// Append appends the answer as a reply.
func (a *Answer) Append(out []byte) []byte {
	header := binary.AppendUvarint(binary.AppendUvarint([]byte{byte(a.Status)}, a.Layout), a.Version)
	header = binary.AppendUvarint(binary.BigEndian.AppendUint64(header, a.Catalog), a.Number)
	size := len(header) + len(a.Body)
	out = resp.Grow(resp.AppendBulkHeader(out, size), size+len("\r\n"))
	return append(append(append(out, header...), a.Body...), "\r\n"...)
}

// ParseAnswer parses the output of Append. The body aliases reply.
func ParseAnswer(reply []byte) (Answer, error) {
	b, _, err := resp.BulkAt(reply)
	r := codec.NewReader(b)
	a := Answer{Status: Status(r.Byte()), Layout: r.Uvarint(), Version: r.Uvarint(), Catalog: r.Uint64(), Number: r.Uvarint(), Body: r.Rest()}
	if err != nil || r.Failed() || a.Status > NeedsRoom {
		return Answer{}, ErrDamaged
	}
	return a, nil
}
