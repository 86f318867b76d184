package peer

import (
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// The messages of the handshake and their encoding. doc.go describes the format.

const (
	// greetingMin is the length of a greeting with an empty address, no proof and no features, without its length field.
	greetingMin = 8 + helloMin
	greetingMax = 4096
	helloMin    = ident.Size + 4*8 + ident.Size + 1 + 1

	addressMax = 255
	proofMax   = 255
	reasonMax  = 1024
	detailMax  = 255

	claimSize     = 8 + 1
	verdictHeader = 1 + 8 + 2 + 1
)

// greeting is the first message of each side.
type greeting struct {
	// instance is random for each Transport. It distinguishes a process from its predecessor.
	instance uint64
	hello    Hello
	// tooOld is set if the node cannot receive frames in pieces. It then has a release before 0.5.0.
	tooOld bool
}

// takesPieces is the feature of a node that can receive frames in pieces.
const takesPieces = 1

func (g *greeting) encode() []byte {
	n := greetingMin + len(g.hello.Address) + len(g.hello.Proof) + 1
	b := binary.BigEndian.AppendUint16(make([]byte, 0, 2+n), uint16(n))
	b = binary.BigEndian.AppendUint64(b, g.instance)
	b = append(b, g.hello.Cluster[:]...)
	b = binary.BigEndian.AppendUint64(b, g.hello.Boot)
	b = binary.BigEndian.AppendUint64(b, g.hello.SyncedAtStart)
	b = binary.BigEndian.AppendUint64(b, g.hello.Synced)
	b = binary.BigEndian.AppendUint64(b, uint64(g.hello.WallMillis))
	b = append(b, g.hello.Expected[:]...)
	b = append(append(b, byte(len(g.hello.Address))), g.hello.Address...)
	b = append(append(b, byte(len(g.hello.Proof))), g.hello.Proof...)
	if g.tooOld {
		return append(b, 0)
	}
	return append(b, takesPieces)
}

// readGreeting reads a greeting. It ignores further fields at its end, which later versions may add.
func readGreeting(r io.Reader) (g greeting, err error) {
	var size [2]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return g, fmt.Errorf("%w: read greeting: %w", ErrHandshake, err)
	}
	n := int(binary.BigEndian.Uint16(size[:]))
	if n < greetingMin || n > greetingMax {
		return g, fmt.Errorf("%w: a greeting of %d bytes, want %d to %d", ErrHandshake, n, greetingMin, greetingMax)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return g, fmt.Errorf("%w: read greeting: %w", ErrHandshake, err)
	}
	fields, h := codec.NewReader(b), &g.hello
	g.instance = fields.Uint64()
	fields.Fill(h.Cluster[:])
	h.Boot, h.SyncedAtStart, h.Synced = fields.Uint64(), fields.Uint64(), fields.Uint64()
	h.WallMillis = int64(fields.Uint64())
	fields.Fill(h.Expected[:])
	h.Address = printable(fields.Bytes(uint64(fields.Byte())))
	h.Proof = string(fields.Bytes(uint64(fields.Byte())))
	g.tooOld = fields.Done() || fields.Byte()&takesPieces == 0
	if fields.Failed() {
		return greeting{}, fmt.Errorf("%w: a greeting ends in the middle", ErrHandshake)
	}
	return g, nil
}

// role is the role of a side in a connection.
type role uint8

const (
	dialler role = iota
	acceptor
)

// claim is the senior's knowledge about its earlier connections with this process of the junior.
type claim struct {
	// lastTicket is the highest ticket of these connections.
	lastTicket uint64
	// live is true if the senior considers that connection alive.
	live bool
}

func (c claim) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, claimSize), c.lastTicket)
	if c.live {
		return append(b, 1)
	}
	return append(b, 0)
}

func readClaim(r io.Reader) (claim, error) {
	var b [claimSize]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return claim{}, fmt.Errorf("%w: read claim: %w", ErrHandshake, err)
	}
	if b[8] > 1 {
		return claim{}, fmt.Errorf("%w: a claim is %d, want 0 or 1", ErrHandshake, b[8])
	}
	return claim{lastTicket: binary.BigEndian.Uint64(b[:]), live: b[8] == 1}, nil
}

// code is the result in a verdict. The numbers are part of the protocol.
type code uint8

const (
	accepted code = iota + 1
	refused
	// duplicate means that the nodes keep another connection instead.
	duplicate
)

// verdict is the last message of each side.
type verdict struct {
	code code
	// ticket numbers the connections that this process of the junior has accepted. It is 0 from the senior.
	ticket uint64
	reason string
	// detail is for the program of the other node, while reason is for its operator; see RefusedError.
	detail string
}

func (v *verdict) encode() []byte {
	reason := v.reason[:min(len(v.reason), reasonMax)]
	b := append(make([]byte, 0, verdictHeader+len(reason)), byte(v.code))
	b = binary.BigEndian.AppendUint64(b, v.ticket)
	b = binary.BigEndian.AppendUint16(b, uint16(len(reason)))
	detail := v.detail
	if len(detail) > detailMax {
		detail = "" // a truncated detail would have another meaning
	}
	b = append(b, byte(len(detail)))
	return append(append(b, reason...), detail...)
}

func readVerdict(r io.Reader) (v verdict, err error) {
	head := make([]byte, verdictHeader)
	if _, err := io.ReadFull(r, head); err != nil {
		return v, fmt.Errorf("%w: read verdict: %w", ErrHandshake, err)
	}
	v.code, v.ticket = code(head[0]), binary.BigEndian.Uint64(head[1:])
	n := int(binary.BigEndian.Uint16(head[9:]))
	if v.code < accepted || v.code > duplicate {
		return v, fmt.Errorf("%w: verdict %d is unknown", ErrHandshake, v.code)
	}
	if n > reasonMax {
		return v, fmt.Errorf("%w: a reason of %d bytes, at most %d are allowed", ErrHandshake, n, reasonMax)
	}
	text := make([]byte, n+int(head[11]))
	if _, err := io.ReadFull(r, text); err != nil {
		return v, fmt.Errorf("%w: read verdict: %w", ErrHandshake, err)
	}
	v.reason, v.detail = printable(text[:n]), string(text[n:])
	return v, nil
}

// printable replaces invalid and unprintable characters in text from another machine, so that it is safe to show.
func printable(b []byte) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, strings.ToValidUTF8(string(b), "?"))
}
