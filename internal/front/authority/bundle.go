package authority

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/textfile"
)

var (
	pemBegin = []byte("-----BEGIN")
	pemEnd   = []byte("-----END")
)

// parseBundle returns the intact certificates of a PEM file, and an error that names the first damaged block. Package pem would skip such
// a block without a word. Keys and text between the blocks are allowed.
func parseBundle(text []byte) (all []*x509.Certificate, damage error) {
	text = textfile.Decode(text)
	for line := 1; len(text) > 0; {
		length := len(text) // up to the next block
		if i := bytes.Index(text[1:], pemBegin); i >= 0 {
			length = 1 + i
		}
		piece := text[:length]
		block, rest := pem.Decode(piece)
		if block != nil && block.Type == "CERTIFICATE" {
			if c, err := x509.ParseCertificate(block.Bytes); err == nil {
				all = append(all, c)
			} else {
				damage = cmp.Or(damage, fmt.Errorf("the certificate in line %d is damaged: %w", line, err))
			}
		}
		switch end := bytes.Index(rest, pemEnd); {
		case block == nil && bytes.HasPrefix(piece, pemBegin):
			damage = cmp.Or(damage, fmt.Errorf("the block in line %d is damaged", line))
		case end >= 0:
			last := line + bytes.Count(piece[:length-len(rest)+end], []byte("\n"))
			damage = cmp.Or(damage, fmt.Errorf("the block that ends in line %d is damaged", last))
		}
		text, line = text[length:], line+bytes.Count(piece, []byte("\n"))
	}
	return all, damage
}

// KeyPair is like tls.X509KeyPair for the contents of files. A block need not begin a line, as it does not in files that were joined by
// cat if the second one has a byte order mark.
func KeyPair(certificate, key []byte) (tls.Certificate, error) {
	blocks := func(text []byte) []byte {
		return bytes.ReplaceAll(textfile.Decode(text), pemBegin, append([]byte("\n"), pemBegin...))
	}
	return tls.X509KeyPair(blocks(certificate), blocks(key))
}

// Bundle holds the authorities of a file that may be replaced. The zero value has none.
type Bundle struct {
	// Pool is nil before the first success of Adopt. Each change makes a new one.
	Pool *x509.CertPool
	// damage is the first damaged block of text.
	damage error
	text   string
}

// Adopt takes the authorities from the present content of the file, and reports whether Pool has changed. It returns an error if the file
// has no certificate, or a damaged block. The intact blocks of such a file count only if the Bundle has never had an intact file.
func (b *Bundle) Adopt(text []byte) (changed bool, err error) {
	if b.Pool != nil && string(text) == b.text {
		return false, b.damage
	}
	all, damage := parseBundle(text)
	switch {
	case len(all) == 0:
		return false, cmp.Or(damage, errors.New("want the certificates of authorities, in the PEM format"))
	case damage != nil && b.Pool != nil && b.damage == nil:
		return false, damage
	}
	*b = Bundle{Pool: x509.NewCertPool(), damage: damage, text: string(text)}
	for _, c := range all {
		b.Pool.AddCert(c)
	}
	return true, damage
}
