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

// pemText returns a PEM file as UTF-8. Files that cat has joined may have byte order marks in the middle.
func pemText(content []byte) []byte {
	return bytes.ReplaceAll(textfile.Decode(content), []byte("\ufeff"), nil)
}

// parseBundle returns the intact certificates of a PEM file, and an error that names the first damaged block. Package pem would skip such
// a block without a word. Keys and text between the blocks are allowed. So is a block that text before its BEGIN disables, such as "#".
func parseBundle(content []byte) (all []*x509.Certificate, damage error) {
	var block []byte  // the lines since a BEGIN
	var n, first int  // the numbers of the line, and of that BEGIN's
	var disabled bool // the latest BEGIN has text before it
	endBlock := func() {
		if block == nil {
			return
		}
		if decoded, _ := pem.Decode(block); decoded == nil {
			damage = cmp.Or(damage, fmt.Errorf("the block in line %d is damaged", first))
		} else if decoded.Type == "CERTIFICATE" {
			if c, err := x509.ParseCertificate(decoded.Bytes); err == nil {
				all = append(all, c)
			} else {
				damage = cmp.Or(damage, fmt.Errorf("the certificate in line %d is damaged: %w", first, err))
			}
		}
		block = nil
	}
	for line := range bytes.Lines(pemText(content)) {
		n++
		if bytes.HasPrefix(line, pemBegin) {
			endBlock()
			first = n
		}
		if first == n || block != nil {
			block = append(block, line...)
		}
		switch line = bytes.TrimSpace(line); {
		case bytes.HasPrefix(line, pemEnd):
			if block == nil && !disabled {
				damage = cmp.Or(damage, fmt.Errorf("the block that ends in line %d is damaged", n))
			}
			endBlock()
			disabled = false
		case bytes.Contains(line, pemBegin):
			disabled = !bytes.HasPrefix(line, pemBegin)
		case bytes.Contains(line, pemEnd):
			disabled = false
		}
	}
	endBlock()
	return all, damage
}

// Damage returns an error that names the first damaged block of a PEM file, or nil.
func Damage(content []byte) error {
	_, damage := parseBundle(content)
	return damage
}

// KeyPair is like tls.X509KeyPair for the contents of files, which may have byte order marks.
func KeyPair(certificate, key []byte) (tls.Certificate, error) {
	return tls.X509KeyPair(pemText(certificate), pemText(key))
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
