package node

import (
	"context"
	"crypto/ed25519"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/cluster/peer"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/node/config"
)

// newReachableMachine returns a machine whose peer address other machines can reach, so that it asks for join tokens.
func newReachableMachine(t testing.TB) *machine {
	m := newMachine(t)
	_, port, err := net.SplitHostPort(m.peer)
	if err != nil {
		t.Fatal(err)
	}
	m.flags = []string{"--peer-addr", "0.0.0.0:" + port, "--advertise", "127.0.0.1"}
	return m
}

// tokenFile writes a token to a file and returns the flag for it.
func tokenFile(t testing.TB, token string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(name, []byte(token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return "--token-file=" + name
}

// --init writes a token with which others join. A node without a valid token waits, and the logs of both nodes say why.
// A node that has joined needs no token any more.
func TestJoinWithAToken(t *testing.T) {
	t.Parallel()
	first, second, third := newReachableMachine(t), newReachableMachine(t), newReachableMachine(t)
	first.start("--init")
	path := filepath.Join(first.dir, config.TokenName)
	token, err := os.ReadFile(path)
	if info, statErr := os.Stat(path); err != nil || statErr != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("%s: %v, %v, %v", path, info, err, statErr)
	}
	var want *config.Error
	if _, err := second.open(t.Context(), "--join", first.peer); !errors.As(err, &want) || want.Key != "token-file" {
		t.Errorf("without a token: %v", err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := second.open(ctx, "--join", first.peer, tokenFile(t, jointoken.Token{1}.Text()))
		ended <- err
	}()
	eventually(t, "both logs say why", func() error {
		if !strings.Contains(second.log.String(), "without an answer") || !strings.Contains(first.log.String(), "has no valid join token") {
			return errors.New("not yet")
		}
		return nil
	})
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("with a wrong token: %v", err)
	}

	second.start("--join", first.peer, tokenFile(t, string(token)))
	second.stop()
	second.start()

	// A token for one node admits one. The other node ends once it is refused, or waits.
	b := &backend{node: second.node}
	once := jointoken.Token{2}
	if err := b.AddJoinToken(t.Context(), once.Verifier(), time.Hour, 1); err != nil {
		t.Fatal(err)
	}
	third.start("--join", first.peer, tokenFile(t, once.Text()))
	eventually(t, "the token is used up on every node", func() error {
		for _, m := range []*machine{first, second, third} {
			if all, err := (&backend{node: m.node}).JoinTokens(t.Context()); err != nil || len(all.Tokens) != 1 {
				return errors.Join(err, errors.New(m.addr+" has it"))
			}
		}
		return nil
	})

	// An expired token and a revoked one are forgotten.
	if err := b.AddJoinToken(t.Context(), once.Verifier(), time.Millisecond, 0); err != nil {
		t.Fatal(err)
	}
	if id, err := b.RevokeJoinToken(t.Context(), jointokenID(t, string(token))[:4]); err != nil || id != jointokenID(t, string(token)) {
		t.Errorf("revoked %s, %v", id, err)
	}
	eventually(t, "no token is left", func() error {
		if all, err := b.JoinTokens(t.Context()); err != nil || len(all.Tokens) != 0 {
			return errors.Join(err, errors.New("there are some"))
		}
		return nil
	})
}

func jointokenID(t testing.TB, text string) string {
	t.Helper()
	token, err := jointoken.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return token.String()
}

// The connection of a node that has not joined ends with its token.
func TestRevokedTokenEndsConnections(t *testing.T) {
	t.Parallel()
	member := newReachableMachine(t)
	token := jointoken.Token{5}
	member.start("--init", tokenFile(t, token.Text()))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	key := newTestKey(t)
	self := ident.NodeOf(key.Public().(ed25519.PublicKey))
	visitor, err := peer.Open(peer.Config{
		Identity: key, Listener: l, Handler: eavesdropper{},
		Hello: func(to peer.Peer) peer.Hello {
			return peer.Hello{Proof: string(token.Introduce(to.Binding, self))}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer visitor.Close() //nolint:errcheck // the test is over
	if _, err := visitor.DialSeed(t.Context(), member.peer); err != nil {
		t.Fatal(err)
	}
	if _, err := (&backend{node: member.node}).RevokeJoinToken(t.Context(), token.String()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the connection is closed", func() error {
		if len(visitor.Peers()) > 0 {
			return errors.New("it is open")
		}
		return nil
	})
}

// A token may end after the check of a node, and before its connection is known.
func TestTokenEndsDuringTheHandshake(t *testing.T) {
	t.Parallel()
	member := newReachableMachine(t)
	member.start("--init")
	handler, late := peerHandler{member.node.worker, member.node.publisher}, ident.NodeID{1}
	handler.Connected(peer.Peer{ID: late})
	defer handler.Disconnected(late, nil)
	closes := false
	member.node.worker.do(t.Context(), func(*core.Core) { _, closes = member.node.worker.removed[late] })
	if !closes {
		t.Error("the connection stays open")
	}
}

// Nodes that create a cluster together recognise each other by their common token.
func TestCreateTogetherWithAToken(t *testing.T) {
	t.Parallel()
	ms := []*machine{newReachableMachine(t), newReachableMachine(t), newReachableMachine(t)}
	flags := []string{"--init", "--join", ms[0].peer + "," + ms[1].peer + "," + ms[2].peer, tokenFile(t, jointoken.Token{3}.Text())}
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range ms {
		wg.Go(func() {
			var err error
			if m.node, err = m.open(ctx, flags...); err != nil {
				t.Errorf("start %s: %v", m.addr, err)
			}
		})
	}
	wg.Wait()
	if t.Failed() {
		return
	}
	ms[0].healthy(3)
}

// Nodes that start with --init and --join create no second cluster if a node of the list is in one and refuses their
// token, although they are a majority of the list.
func TestNoSecondClusterWithAnEndedToken(t *testing.T) {
	t.Parallel()
	member, a, b := newReachableMachine(t), newReachableMachine(t), newReachableMachine(t)
	member.start("--init")
	flags := []string{"--init", "--join", member.peer + "," + a.peer + "," + b.peer, tokenFile(t, jointoken.Token{6}.Text())}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for _, m := range []*machine{a, b} {
		wg.Go(func() {
			if n, err := m.open(ctx, flags...); !errors.Is(err, context.Canceled) {
				t.Errorf("%s: %v", m.addr, err)
				m.node = n
			}
		})
		eventually(t, "the node says why it waits", func() error {
			if !strings.Contains(m.log.String(), "does not accept this node's join token") {
				return errors.New("not yet")
			}
			return nil
		})
	}
}

// eavesdropper is a handler that ignores all events.
type eavesdropper struct{}

func (eavesdropper) Connected(peer.Peer)                 {}
func (eavesdropper) Disconnected(ident.NodeID, error)    {}
func (eavesdropper) Receive(ident.NodeID, []byte)        {}
func (eavesdropper) Refused(string, ident.NodeID, error) {}

// A machine between a new node and the cluster can neither join with the proof of the new node, nor pass for the
// cluster.
func TestManInTheMiddle(t *testing.T) {
	t.Parallel()
	member, joiner := newReachableMachine(t), newReachableMachine(t)
	token := tokenFile(t, jointoken.Token{4}.Text())
	member.start("--init", token)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	proofs := make(chan string, 100)
	proof := ""
	middle, err := peer.Open(peer.Config{
		Identity: newTestKey(t), Listener: l, Handler: eavesdropper{},
		Hello: func(to peer.Peer) peer.Hello {
			h := peer.Hello{}
			if to.Dialled {
				h.Proof = proof
			}
			return h
		},
		Check: func(p peer.Peer) error {
			if !p.Dialled {
				proofs <- p.Hello.Proof
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer middle.Close() //nolint:errcheck // the test is over
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := joiner.open(ctx, "--join", l.Addr().String(), token)
		ended <- err
	}()
	proof = <-proofs
	if _, err := middle.DialSeed(t.Context(), member.peer); len(proof) == 0 || !errors.Is(err, peer.ErrStranger) {
		t.Errorf("with the proof of another node, %q: %v", proof, err)
	}
	eventually(t, "the new node refuses it", func() error {
		if !strings.Contains(joiner.log.String(), "does not know this node's join token") {
			return errors.New("not yet")
		}
		return nil
	})
	cancel()
	<-ended
}

// A member reads and changes all keys. So a local process without the password must not become one.
func TestAPasswordGuardsThePeerAddressOnLoopback(t *testing.T) {
	t.Parallel()
	for _, guard := range []string{"", "CONFIG SET requirepass secret", "ACL SETUSER default -@all +ping"} {
		first, second := newMachine(t), newMachine(t)
		if guard == "" {
			first.start("--password", "secret")
		} else {
			first.start()
			first.client().must("+OK", strings.Fields(guard)...)
		}
		var want *config.Error
		if _, err := second.open(t.Context(), "--join", first.peer, "--password", "secret"); !errors.As(err, &want) || want.Key != "token-file" {
			t.Errorf("with the password, but without a token: %v", err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() {
			_, err := second.open(ctx, "--join", first.peer)
			ended <- err
		}()
		eventually(t, "both logs say why", func() error {
			if !strings.Contains(second.log.String(), "wants a join token") || !strings.Contains(first.log.String(), "has no valid join token") {
				return errors.New(second.log.String())
			}
			return nil
		})
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Fatalf("without a token: %v", err)
		}
		second.start("--join", first.peer, "--token-file", filepath.Join(first.dir, config.TokenName))
		second.stop()
		second.start()
	}
}

// A default user that was changed, but is still open, asks for no token.
func TestAnOpenUserGuardsNoPeerAddress(t *testing.T) {
	t.Parallel()
	first, second := newMachine(t), newMachine(t)
	first.start()
	first.client().must("+OK", "ACL", "SETUSER", "default", ">secret")
	c := first.client()
	c.must("+OK", "AUTH", "secret")
	c.must("+OK", "ACL", "SETUSER", "default", "nopass")
	second.start("--join", first.peer)
}
