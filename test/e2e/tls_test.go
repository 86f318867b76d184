package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/authority"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// asOperator runs a verb of quord with the applications' password, and returns its output. It requires the exit code.
func asOperator(t *testing.T, want int, args ...string) (stdout, stderr string) {
	t.Helper()
	out, errs, code, err := cluster.Run(within(t, time.Minute, "quord "+args[0]), append(args, "--password", applicationPassword)...)
	if err != nil || code != want {
		t.Fatalf("quord %v: exit code %d, %v, want %d\n%s%s", args, code, err, want, out, errs)
	}
	return string(out), string(errs)
}

func fileWith(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file.pem")
	must(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func trusting(certificates string) *tls.Config {
	c := &tls.Config{RootCAs: x509.NewCertPool()}
	c.RootCAs.AppendCertsFromPEM([]byte(certificates))
	return c
}

// Clients connect with the output of `quord ca`, directly and by Sentinel, and survive the death of their node.
func TestClientsWithTLS(t *testing.T) {
	t.Parallel()
	f := newFailoverCluster(t, "--require-tls", "--tls-name", "db.example", "--metrics-auth")
	n := f.others()[0]
	certificate, _ := asOperator(t, 0, "ca", "--addr", n.Addr)
	file := fileWith(t, certificate)
	if saved, _ := asOperator(t, 0, "ca", "--dir", n.Dir); saved != certificate {
		t.Errorf("the node's directory has the certificate %q", saved)
	}
	settings := filepath.Join(t.TempDir(), "quord.yaml")
	must(t, os.WriteFile(settings, fmt.Appendf(nil, "addr: %s\ndir: %s\n", n.Addr, n.Dir), 0o600))
	if asked, _ := asOperator(t, 0, "ca", "--tls", "--addr", settings); asked != certificate {
		t.Errorf("with TLS and the node's settings, the certificate is %q", asked)
	}
	if _, why := asOperator(t, 1, "ca", "--tls", "--addr", n.Addr); !strings.Contains(why, "quord ca --dir") {
		t.Errorf("with TLS and without the directory: %s", why)
	}
	var all []*application
	for _, addresses := range [][]string{{n.Addr}, f.sentinels()} {
		for _, l := range quickLibraries {
			a := &application{name: l.name + " at " + strings.Join(addresses, " ")}
			l.start(t, a, addresses, "CA_FILE="+file)
			all = append(all, a)
		}
	}
	for _, addr := range []string{n.Addr, n.ClusterAddr, n.FailoverAddr, n.SentinelAddr} {
		host, port, _ := net.SplitHostPort(addr)
		out, err := exec.CommandContext(t.Context(), "redis-cli", "--tls", "--cacert", file, "-h", host, "-p", port,
			"--no-auth-warning", "-a", applicationPassword, "ping").CombinedOutput()
		if string(out) != "PONG\n" {
			t.Errorf("redis-cli at %s: %s, %v", addr, out, err)
		}
	}

	asOperator(t, 0, "status", "--cacert", file, "--addr", n.Addr)
	asOperator(t, 0, "scan", "--cacert", file, "--addr", n.SentinelAddr)
	asOperator(t, 0, "scan", "--addr", "rediss://"+n.SentinelAddr+"?sni=db.example&cacert="+file)
	asOperator(t, 0, "bench", "--cacert", file, "--addr", n.ClusterAddr, "--requests", "100", "--keys", "10", "--clients", "2")
	for _, name := range []string{"status", "bench"} {
		if _, why := asOperator(t, 1, name, "--tls", "--addr", n.Addr); !strings.Contains(why, "give --cacert") {
			t.Errorf("%s without the authority: %s", name, why)
		}
	}
	if _, why := asOperator(t, 1, "status", "--addr", "rediss://"+n.Addr+"?sni=other.example", "--cacert", file); !strings.Contains(why, "--tls-name") {
		t.Errorf("with another name: %s", why)
	}

	https := http.Client{Transport: &http.Transport{TLSClientConfig: trusting(certificate), DisableKeepAlives: true}}
	operator := redis.NewClient(&redis.Options{Addr: n.Addr, Password: applicationPassword})
	defer operator.Close()
	must(t, operator.Do(t.Context(), "ACL", "SETUSER", "scraper", "on", ">s", "+info").Err())
	must(t, operator.Do(t.Context(), "ACL", "SETUSER", "reader", "on", ">r", "+get").Err())
	for login, want := range map[string]int{"": 401, "reader:r@": 401, "scraper:r@": 401, "scraper:s@": 200, "default:" + applicationPassword + "@": 200} {
		r, err := https.Get("https://" + login + n.HTTPAddr + "/metrics")
		must(t, err)
		if r.Body.Close(); r.StatusCode != want {
			t.Errorf("/metrics for %q: %s, want %d", login, r.Status, want)
		}
	}

	for _, a := range all {
		a.await(t, time.Time{})
	}
	f.kill(t)
	killed := time.Now()
	for _, a := range all {
		a.await(t, killed)
	}
}

// connecting sends each command on a new TLS connection, to one node after the other, until the test ends. A failure fails the test.
// The result waits for some more commands.
func connecting(t *testing.T, config *tls.Config, nodes ...*cluster.Node) (more func()) {
	var done atomic.Int64
	var load sync.WaitGroup
	load.Go(func() {
		for i := 0; t.Context().Err() == nil; i++ {
			c := redis.NewClient(&redis.Options{
				Addr: nodes[i%len(nodes)].Addr, Password: applicationPassword, TLSConfig: config,
				MaxRetries: -1, DialerRetries: 1, DialTimeout: time.Minute, ReadTimeout: time.Minute,
			})
			if err := errors.Join(c.Incr(context.Background(), "connections").Err(), c.Close()); err != nil {
				t.Errorf("a request has failed: %v", err)
			}
			done.Add(1)
		}
	})
	t.Cleanup(load.Wait)
	return func() {
		goal := done.Load() + 10
		until(within(t, time.Minute, "the load"), t, func() bool { return done.Load() >= goal }, func() string { return "" })
	}
}

// awaitTrust waits until a node shows a certificate of the given authorities.
func awaitTrust(t *testing.T, n *cluster.Node, certificates string) {
	t.Helper()
	var err error
	until(within(t, time.Minute, "the new certificate"), t, func() bool {
		var conn *tls.Conn
		if conn, err = tls.Dial("tcp", n.Addr, trusting(certificates)); err == nil {
			err = conn.Close()
		}
		return err == nil
	}, func() string { return err.Error() })
}

func TestAuthorityIsRotatedUnderLoad(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Tablets: 1, Password: applicationPassword, Flags: []string{"--log-level", "debug"}})
	ca := func(want int, args ...string) (string, string) {
		t.Helper()
		return asOperator(t, want, append([]string{"ca", "--addr", c.Nodes[1].Addr}, args...)...)
	}
	old, _ := ca(0)
	if _, why := ca(1, "rotate", "--finish"); !strings.Contains(why, "no rotation is under way") {
		t.Errorf("an early --finish: %s", why)
	}
	ca(0, "rotate")
	if left, _ := ca(0, "rotate", "--cancel"); left != old {
		t.Errorf("after --cancel: %s", left)
	}
	both, _ := ca(0, "rotate")
	ca(1, "rotate")
	awaitTrust(t, c.Nodes[1], old)
	open := redis.NewClient(&redis.Options{Addr: c.Nodes[1].Addr, Password: applicationPassword, TLSConfig: trusting(old)})
	defer open.Close()
	must(t, open.Ping(t.Context()).Err())

	t.Run("with load", func(t *testing.T) {
		more := connecting(t, trusting(both), c.Nodes...)
		more()
		next, _ := asOperator(t, 0, "ca", "rotate", "--finish", "--addr", c.Nodes[1].Addr)
		if both != old+next {
			t.Fatalf("the authorities were\n%s\nand are\n%s", both, next)
		}
		for _, n := range c.Nodes {
			awaitTrust(t, n, next)
		}
		more()
	})
	must(t, open.Ping(t.Context()).Err())
	asOperator(t, 1, "status", "--cacert", fileWith(t, old), "--addr", c.Nodes[0].Addr)

	var now admin.Authorities
	text, _ := ca(0, "--json")
	must(t, json.Unmarshal([]byte(text), &now))
	for _, n := range c.Nodes {
		const keyPrefix = "MIGHAgEAMBMGByqGSM49" // of every key of P-256 in PKCS #8 and base64
		if log := n.Tail(1 << 20); !strings.Contains(log, now.Current.Fingerprint) || strings.Contains(log+text, keyPrefix) {
			t.Errorf("%s has logged a key, or not the fingerprint %s", n.Name, now.Current.Fingerprint)
		}
	}

	// A node needs no other node for its certificate.
	must(t, c.Nodes[2].Terminate(within(t, time.Minute, "the stop")))
	c.Stop()
	must(t, c.Nodes[2].Start())
	awaitTrust(t, c.Nodes[2], now.Current.Certificate)
}

func TestOperatorsCertificateIsReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	cert, key := fileWith(t, ""), fileWith(t, "")
	issue := func() (trust string, write func()) {
		ca, err := authority.New("of the operator", time.Now())
		must(t, err)
		pair, err := authority.Issue(ca, []string{"127.0.0.1"}, time.Now())
		must(t, err)
		private, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		must(t, err)
		return authority.Describe(ca).Certificate, func() {
			must(t, os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}), 0o600))
			must(t, os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
		}
	}
	first, writeFirst := issue()
	second, writeSecond := issue()
	writeFirst()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1, Password: applicationPassword, Flags: []string{"--tls-cert", cert, "--tls-key", key}}).Nodes[0]
	more := connecting(t, trusting(first+second), n)
	must(t, os.WriteFile(key, []byte("half a file"), 0o600))
	until(within(t, time.Minute, "the warning"), t, func() bool { return strings.Contains(n.Tail(50), "the earlier certificate stays in use") },
		func() string { return n.Tail(10) })
	more()
	writeSecond()
	awaitTrust(t, n, second)
	more()
}
