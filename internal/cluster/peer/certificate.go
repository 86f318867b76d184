package peer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// protocolName identifies the protocol inside TLS, with the version of its handshake (TLS's ALPN).
const protocolName = "quord-peer/1"

// tlsConfig returns the TLS configuration for both roles. The certificate is made here from the node's key, so there is
// nothing to issue or to renew.
func tlsConfig(key ed25519.PrivateKey) (*tls.Config, error) {
	certificate, err := selfSigned(key)
	if err != nil {
		return nil, fmt.Errorf("make a certificate: %w", err)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{certificate},
		MinVersion:   tls.VersionTLS13,
		NextProtos:   []string{protocolName},
		ClientAuth:   tls.RequireAnyClientCert,
		// A certificate only carries a key: no authority has signed it, and its names and times mean nothing. TLS still
		// verifies that the other side has the private key.
		InsecureSkipVerify:          true,
		VerifyConnection:            verifyConnection,
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}, nil
}

// selfSigned returns a certificate for the key that never expires.
func selfSigned(key ed25519.PrivateKey) (tls.Certificate, error) {
	template := x509.Certificate{
		SerialNumber: big.NewInt(1),
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // RFC 5280, section 4.1.2.5: no expiration
	}
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// verifyConnection refuses a side that does not present an Ed25519 key or speaks another protocol.
func verifyConnection(s tls.ConnectionState) error {
	if s.NegotiatedProtocol != protocolName {
		return fmt.Errorf("%w: protocol %q", ErrNotQuord, s.NegotiatedProtocol)
	}
	if _, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey); !ok {
		return errors.New("the certificate has no Ed25519 key")
	}
	return nil
}

// channel is a TLS connection whose handshake is complete. Close closes the socket at once: TLS would first send a
// notification, which can block.
type channel struct{ *tls.Conn }

func (c channel) Close() error { return c.NetConn().Close() }

// encrypt performs the TLS handshake on nc. It returns the connection and the node at the other end.
func (t *Transport) encrypt(nc net.Conn, as role) (channel, Peer, error) {
	c := channel{tls.Client(nc, t.tls)}
	if as == acceptor {
		c = channel{tls.Server(nc, t.tls)}
	}
	if err := c.Handshake(); err != nil {
		if _, notTLS := errors.AsType[tls.RecordHeaderError](err); notTLS {
			err = fmt.Errorf("%w: %w", ErrNotQuord, err)
		} else if errors.Is(err, os.ErrDeadlineExceeded) {
			err = fmt.Errorf("%w: %w", ErrNoAnswer, err)
		}
		return c, Peer{}, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	state := c.ConnectionState()
	binding, err := state.ExportKeyingMaterial("EXPORTER-Channel-Binding", nil, 32)
	if err != nil {
		return c, Peer{}, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	key := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	return c, Peer{
		ID: ident.NodeOf(key), Key: key, Remote: nc.RemoteAddr().String(), Dialled: as == dialler, Binding: binding,
	}, nil
}
