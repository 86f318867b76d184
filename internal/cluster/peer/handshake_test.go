package peer

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quorddb/quord/internal/base/ident"
	"pgregory.net/rapid"
)

func drawGreeting(t *rapid.T) greeting {
	var g greeting
	g.instance = rapid.Uint64().Draw(t, "instance")
	copy(g.hello.Cluster[:], rapid.SliceOfN(rapid.Byte(), ident.Size, ident.Size).Draw(t, "cluster"))
	g.hello.Boot, g.hello.SyncedAtStart = rapid.Uint64().Draw(t, "boot"), rapid.Uint64().Draw(t, "begun")
	g.hello.Synced = rapid.Uint64().Draw(t, "synced")
	g.hello.WallMillis = rapid.Int64().Draw(t, "wall")
	g.hello.Address = rapid.StringMatching(`[a-z0-9.:\[\]-]{0,255}`).Draw(t, "address")
	g.hello.Proof = string(rapid.SliceOfN(rapid.Byte(), 0, proofMax).Draw(t, "proof"))
	return g
}

// The receiver decodes the same greeting, and ignores additional fields of later versions.
func TestGreetingRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := drawGreeting(t)
		b := g.encode()
		more := rapid.SliceOfN(rapid.Byte(), 0, 50).Draw(t, "more")
		binary.BigEndian.PutUint16(b, uint16(len(b)-2+len(more)))
		r := bytes.NewReader(append(append(b, more...), "what follows"...))
		got, err := readGreeting(r)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(g, got, cmp.AllowUnexported(greeting{})); diff != "" {
			t.Fatalf("(-said +heard):\n%s", diff)
		}
		if rest, _ := io.ReadAll(r); string(rest) != "what follows" {
			t.Fatalf("%q was left", rest)
		}
	})
}

// A verdict arrives with its reason, which is truncated to its maximum length and printable.
func TestVerdictRoundTrip(t *testing.T) {
	for reason, want := range map[string]string{
		"": "", "removed on 3 May": "removed on 3 May", "clear\x1b[2J\n": "clear?[2J?", "\xff\xfe": "?",
		strings.Repeat("x", 2000): strings.Repeat("x", reasonMax),
	} {
		v := verdict{code: refused, ticket: 77, reason: reason, detail: "\x00 as it is"}
		got, err := readVerdict(bytes.NewReader(v.encode()))
		if err != nil || got.code != refused || got.ticket != 77 || got.reason != want || got.detail != v.detail {
			t.Errorf("%q arrived as %+v (%v), want %q", reason, got, err, want)
		}
	}
}

// dialTLS connects to a node like another one, with any TLS configuration.
func dialTLS(t testing.TB, addr string, key ed25519.PrivateKey, change func(*tls.Config)) (channel, error) {
	t.Helper()
	cfg, err := tlsConfig(key)
	if err != nil {
		t.Fatal(err)
	}
	change(cfg)
	nc, err := tls.Dial("tcp", addr, cfg)
	if err != nil {
		return channel{}, err
	}
	t.Cleanup(func() { _ = channel{nc}.Close() })
	if err := nc.SetDeadline(time.Now().Add(eventTimeout)); err != nil {
		t.Fatal(err)
	}
	return channel{nc}, nil
}

// A node must prove its identity. Otherwise another machine could vote in its name.
func TestIdentityMustBeProved(t *testing.T) {
	keys := testKeys(3)
	for name, forge := range map[string]func(cfg *tls.Config){
		"no certificate":         func(cfg *tls.Config) { cfg.Certificates = nil },
		"another node's":         func(cfg *tls.Config) { cfg.Certificates[0].PrivateKey = keys[2] },
		"a key of another kind":  func(cfg *tls.Config) { cfg.Certificates[0] = certificateECDSA(t) },
		"an older version":       func(cfg *tls.Config) { cfg.MinVersion, cfg.MaxVersion = tls.VersionTLS12, tls.VersionTLS12 },
		"another protocol":       func(cfg *tls.Config) { cfg.NextProtos = []string{"h2"} },
		"no protocol":            func(cfg *tls.Config) { cfg.NextProtos, cfg.VerifyConnection = nil, nil },
		"a later handshake only": func(cfg *tls.Config) { cfg.NextProtos = []string{"quord-peer/2"} },
	} {
		t.Run(name, func(t *testing.T) {
			a := open(t, keys[0], listen(t))
			nc, err := dialTLS(t, a.addr, keys[1], forge)
			if err == nil { // in TLS 1.3 the client is ready before the server has checked its certificate
				g := greeting{}
				_, _ = nc.Write(g.encode()) // the node may have closed the connection already
				if n, err := nc.Read(make([]byte, 1)); n != 0 || errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("the node sent %d bytes (%v), want the connection to be closed", n, err)
				}
			}
			a.quiet(t)
			if peers := a.Metrics().Peers; len(peers) != 0 {
				t.Errorf("links are left: %+v", peers)
			}
		})
	}
}

func certificateECDSA(t testing.TB) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// A node of format 4 or earlier would end the connection at each long frame. Both logs tell the operator what to do instead.
func TestATooOldGreetingIsRefused(t *testing.T) {
	keys := testKeys(2)
	a := open(t, keys[0], listen(t))
	nc, err := dialTLS(t, a.addr, keys[1], func(*tls.Config) {})
	if err != nil {
		t.Fatal(err)
	}
	old := (&greeting{}).encode()
	old = old[:len(old)-1] // it has no features
	binary.BigEndian.PutUint16(old, uint16(len(old)-2))
	err = writeMessage(nc, old)
	_, errGreeting := readGreeting(nc)
	_, errClaim := readClaim(nc)
	if err := errors.Join(err, errGreeting, errClaim, writeMessage(nc, (&verdict{code: accepted, ticket: 1}).encode())); err != nil {
		t.Fatal(err)
	}
	const advice = "stop all nodes, and upgrade them together"
	if v, err := readVerdict(nc); err != nil || v.code != refused || !strings.Contains(v.reason, advice) {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
	if e := a.next(t, "refused"); !strings.Contains(e.err.Error(), advice) {
		t.Errorf("the node reports %v", e.err)
	}
	a.quiet(t)
}

// The same client with a valid certificate is accepted, so the tests above fail for the expected reason. An invalid
// frame ends its connection with ErrFrame as the cause.
func TestHandshakeByHand(t *testing.T) {
	keys := testKeys(2)
	a := open(t, keys[0], listen(t))
	nc, err := dialTLS(t, a.addr, keys[1], func(*tls.Config) {})
	if err != nil {
		t.Fatal(err)
	}
	if id := ident.NodeOf(nc.ConnectionState().PeerCertificates[0].PublicKey.(ed25519.PublicKey)); id != a.ID() {
		t.Fatalf("the certificate is that of node %s, want %s", id, a.ID())
	}
	g := greeting{}
	if err := writeMessage(nc, g.encode()); err != nil {
		t.Fatal(err)
	}
	if _, err := readGreeting(nc); err != nil {
		t.Fatal(err)
	}
	if c, err := readClaim(nc); err != nil || c != (claim{}) {
		t.Fatalf("the claim is %+v, %v", c, err)
	}
	v := verdict{code: accepted, ticket: 1} // keys[1] is the junior
	if err := writeMessage(nc, v.encode()); err != nil {
		t.Fatal(err)
	}
	if v, err := readVerdict(nc); err != nil || v.code != accepted {
		t.Fatalf("the verdict is %+v, %v", v, err)
	}
	a.next(t, "connected")
	if err := writeMessage(nc, append(frameOf(kindData, []byte("valid")), frameOf(kindCopyPiece+1, nil)...)); err != nil {
		t.Fatal(err)
	}
	if e := a.next(t, "receive"); string(e.payload) != "valid" {
		t.Errorf("received %q", e.payload)
	}
	if e := a.next(t, "disconnected"); !errors.Is(e.err, ErrFrame) {
		t.Errorf("the cause is %v, want ErrFrame", e.err)
	}
}

// A client of another protocol is disconnected, and does not mistake the response for its own protocol.
func TestOtherProtocols(t *testing.T) {
	a := open(t, testKeys(1)[0], listen(t))
	for name, hello := range map[string]string{
		"redis": "*1\r\n$4\r\nPING\r\n", "http": "GET / HTTP/1.1\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			nc, err := net.Dial("tcp", a.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			if err := errors.Join(writeMessage(nc, []byte(hello)), nc.SetReadDeadline(time.Now().Add(eventTimeout))); err != nil {
				t.Fatal(err)
			}
			if n, err := nc.Read(make([]byte, 1)); n != 0 || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("the node sent %d bytes (%v), want the connection to be closed", n, err)
			}
		})
	}
	a.quiet(t)
}

// A node that dials the port of another service reports that, also if that service waits for more data.
func TestOtherServices(t *testing.T) {
	keys := testKeys(2)
	for name, c := range map[string]struct {
		reply     string
		timeout   time.Duration
		want, not error
	}{
		"redis":   {"-ERR unknown command\r\n", time.Minute, ErrNotQuord, ErrNoAnswer},
		"silence": {"", 50 * time.Millisecond, ErrNoAnswer, ErrNotQuord},
	} {
		t.Run(name, func(t *testing.T) {
			a := open(t, keys[0], listen(t), func(cfg *Config) { cfg.HandshakeTimeout = c.timeout })
			l := listen(t)
			defer l.Close()
			go func() {
				if nc, err := l.Accept(); err == nil {
					_, _ = nc.Write([]byte(c.reply)) // the node reads until it gives up
					_, _ = io.Copy(io.Discard, nc)
					nc.Close()
				}
			}()
			if _, err := a.DialSeed(t.Context(), l.Addr().String()); !errors.Is(err, c.want) || errors.Is(err, c.not) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

// An address that is too long for the greeting returns an error on this node.
func TestLongAddress(t *testing.T) {
	keys := testKeys(2)
	a := open(t, keys[0], listen(t), func(cfg *Config) {
		cfg.Hello = func(Peer) Hello { return Hello{Address: strings.Repeat("a", addressMax+1)} }
	})
	b := open(t, keys[1], listen(t))
	if _, err := a.DialSeed(t.Context(), b.addr); err == nil || !strings.Contains(err.Error(), "256 bytes") {
		t.Errorf("got %v", err)
	}
}

// Neither a node that is refused every second fills the log, nor one that comes with a new key each time.
func TestRefusalsAreLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r refusalLog
		e := &RefusedError{ID: ident.NodeID{1}, Reason: "removed"}
		if !r.record(e) || r.record(e) {
			t.Error("the same refusal is news once")
		}
		if !r.record(&RefusedError{ID: ident.NodeID{1}, Reason: "another cluster"}) {
			t.Error("another reason is news")
		}
		for period := range 3 {
			logged := 0
			for i := range 2 * maxRefusals {
				if r.record(&RefusedError{ID: ident.NodeID{2, byte(period), byte(i), byte(i >> 8)}}) {
					logged++
				}
			}
			if len(r.last) > maxRefusals || logged > maxRefusals || logged < maxRefusals-2 {
				t.Errorf("%d refusals are remembered and %d logged, want at most %d", len(r.last), logged, maxRefusals)
			}
			time.Sleep(refusalPeriod)
		}
	})
}

// Decoding and encoding any accepted greeting returns the same one, and no input causes a panic.
func FuzzGreeting(f *testing.F) {
	g := greeting{instance: 7, hello: Hello{Address: "db1.example:17001", Proof: "\x00 as it is"}}
	f.Add(g.encode())
	f.Add(g.encode()[:60])
	f.Add([]byte{0xff, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		g, err := readGreeting(bytes.NewReader(b))
		if err != nil {
			return
		}
		if len(g.hello.Address) > addressMax {
			t.Fatalf("an address of %d bytes", len(g.hello.Address))
		}
		if again, err := readGreeting(bytes.NewReader(g.encode())); err != nil || again != g {
			t.Fatalf("%+v became %+v (%v)", g, again, err)
		}
	})
}

// The same holds for claims and verdicts.
func FuzzVerdict(f *testing.F) {
	for _, v := range []verdict{{code: accepted, ticket: 9}, {code: refused, reason: "no", detail: "why"}, {code: duplicate}} {
		f.Add(v.encode())
	}
	f.Add(claim{lastTicket: 5, live: true}.encode())
	f.Add([]byte{2, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := readClaim(bytes.NewReader(b)); err == nil && !bytes.HasPrefix(b, c.encode()) {
			t.Fatalf("%x was read as the claim %+v", b, c)
		}
		v, err := readVerdict(bytes.NewReader(b))
		if err != nil {
			return
		}
		if len(v.reason) > reasonMax || v.code < accepted || v.code > duplicate {
			t.Fatalf("%x was read as %+v", b, v)
		}
		if again, err := readVerdict(bytes.NewReader(v.encode())); err != nil || again != v {
			t.Fatalf("%+v became %+v (%v)", v, again, err)
		}
	})
}

// scripted is a connection whose other side sends fixed data.
type scripted struct {
	net.Conn
	io.Reader
}

func (s scripted) Read(b []byte) (int, error)     { return s.Reader.Read(b) }
func (scripted) Write(b []byte) (int, error)      { return len(b), nil }
func (scripted) Close() error                     { return nil }
func (scripted) SetDeadline(time.Time) error      { return nil }
func (scripted) SetWriteDeadline(time.Time) error { return nil }
func (scripted) RemoteAddr() net.Addr             { return pipeAddr("scripted") }

// No fixed data completes the TLS handshake. After it, any data is either refused or ends with the connection, and no link
// is left.
func FuzzHandshake(f *testing.F) {
	keys := testKeys(3)
	g, v := greeting{}, verdict{code: accepted, ticket: 1}
	junior := append(g.encode(), v.encode()...)
	senior := append(append(g.encode(), claim{}.encode()...), v.encode()...)
	f.Add(junior, true, false)
	f.Add(append(junior, frameOf(kindData, []byte("hello"))...), false, false)
	f.Add(senior, true, true)
	f.Add(senior[:40], false, true)
	a := open(f, keys[1], listen(f), func(cfg *Config) { cfg.Handler = recorderless{} })
	f.Fuzz(func(t *testing.T, said []byte, dials, older bool) {
		as, key := acceptor, keys[2]
		if dials {
			as = dialler
		}
		if older {
			key = keys[0]
		}
		if _, err := a.handshake(t.Context(), scripted{Reader: bytes.NewReader(said)}, as, target{}); err == nil {
			t.Fatalf("%x completes the TLS handshake", said)
		}
		p := Peer{ID: idOf(key), Dialled: dials, Remote: "scripted"}
		c, refusal, err := a.greet(scripted{Reader: bytes.NewReader(said)}, p, ident.NodeID{})
		if err == nil && a.agree(c, refusal) == nil {
			c.serve()
		}
		if n := len(a.Metrics().Peers); n != 0 {
			t.Fatalf("%d links are left", n)
		}
	})
}

func ExampleRefusedError() {
	fmt.Println(&RefusedError{ID: ident.NodeID{0xab, 0xcd}, ByPeer: true, Reason: "node was removed"})
	// Output: refused by node abcd0000: node was removed
}
