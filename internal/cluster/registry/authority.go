package registry

import (
	"bytes"
	"errors"

	"github.com/quorddb/quord/internal/base/format"
)

// maxAuthorityPart bounds the certificate and the key of an authority, in bytes.
const maxAuthorityPart = 4 << 10

// Authority is a certificate authority for the connections of clients. The registry does not parse it, because the result of
// that could differ between versions of Go. It is never changed in place.
type Authority struct {
	Certificate []byte `json:"certificate"` // X.509, DER
	Key         []byte `json:"key"`         // PKCS #8, DER
}

// Is reports whether both are the same authority. A nil one is no authority.
func (a *Authority) Is(o *Authority) bool {
	return a != nil && o != nil && bytes.Equal(a.Certificate, o.Certificate)
}

// String hides the key from logs and errors.
func (Authority) String() string { return "a certificate authority" }

// Authorities are the authority that signs, and the one that will after a rotation. Either may be nil, but not only Current.
type Authorities struct {
	Current *Authority `json:"current,omitempty"`
	Next    *Authority `json:"next,omitempty"`
}

func (a Authorities) check(s Settings) error {
	if a.Current == nil && a.Next != nil || a.Current != nil && !s.Has(format.Authority) {
		return errors.New("authorities: want a current one, and format 2")
	}
	for _, one := range []*Authority{a.Current, a.Next} {
		if one != nil && (min(len(one.Certificate), len(one.Key)) == 0 || max(len(one.Certificate), len(one.Key)) > maxAuthorityPart) {
			return errors.New("authority: want a certificate and a key of at most 4 KiB each")
		}
	}
	return nil
}

// ChangeAuthorities replaces the authorities. It is refused as ErrStale unless they are those on which the change is based. So two
// nodes cannot both create the first one, and a rotation ends with the authority that its operator has seen.
type ChangeAuthorities struct {
	From Authorities `json:"from"`
	To   Authorities `json:"to"`
}

// Equal reports whether both have the same certificates.
func (a Authorities) Equal(o Authorities) bool {
	same := func(a, b *Authority) bool { return a == b || a.Is(b) }
	return same(a.Current, o.Current) && same(a.Next, o.Next)
}

// Authorities returns the certificate authorities of the cluster, with their keys.
func (r *Registry) Authorities() Authorities { return r.authorities }

func (r *Registry) changeAuthorities(c *ChangeAuthorities) *Error {
	switch err := c.To.check(r.settings); {
	case !r.settings.Has(format.Authority):
		return refuse(ErrFormat, "a certificate authority needs format %d, and the cluster uses format %d", format.Authority.Since, r.settings.Format)
	case err != nil:
		return refuse(ErrInvalid, "%v", err)
	case c.To.Current == nil:
		return refuse(ErrInvalid, "authorities: want a current one")
	case c.To.Equal(r.authorities):
		return nil
	case !c.From.Equal(r.authorities):
		return refuse(ErrStale, "the certificate authorities have changed meanwhile: `quord ca` shows them")
	}
	r.authorities = c.To
	r.revision++
	return nil
}
