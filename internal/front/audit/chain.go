package audit

import (
	"crypto/ed25519"
	"encoding/hex"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// chain makes the lines of a log. It is a value, so that the writer can go back to it after a failed write.
type chain struct {
	key          ed25519.PrivateKey
	public, node string
	last, signed Link
}

func newChain(key ed25519.PrivateKey) chain {
	public := key.Public().(ed25519.PublicKey) //nolint:forcetypeassert // guaranteed by package ed25519
	return chain{key: key, public: hex.EncodeToString(public), node: ident.NodeOf(public).String()}
}

// append completes a line as the next one, and appends it to out.
func (c *chain) append(out []byte, l Line, at time.Time) []byte {
	l.Serial, l.Time, l.Node, l.Previous = c.last.Serial+1, at.UTC().Format("2006-01-02T15:04:05.000Z"), c.node, c.last.Hash
	text := l.encode()
	if l.Kind == signature {
		text = text[:len(text)-len("}")]
		proof := ed25519.Sign(c.key, append([]byte(signaturePrefix), text...))
		text = append(hex.AppendEncode(append(text, signatureField...), proof), `"}`...)
	}
	c.last = linkOf(l.Serial, text)
	return append(append(out, text...), '\n')
}

// sign appends a signature, unless the last line is one.
func (c *chain) sign(out []byte, at time.Time) []byte {
	if c.signed != c.last {
		out = c.append(out, Line{Event: Event{Kind: signature}, Key: c.public}, at)
		c.signed = c.last
	}
	return out
}
