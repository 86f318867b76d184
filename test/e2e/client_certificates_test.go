package e2e

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/authority"
	"github.com/quorddb/quord/test/cluster"
)

// clientAuthority returns the certificate of a new authority, and a function that returns a file with a client's certificate and key.
func clientAuthority(t *testing.T) (certificate string, issue func(name string) string) {
	ca, err := authority.New("clients", time.Now())
	must(t, err)
	parent, err := x509.ParseCertificate(ca.Certificate)
	must(t, err)
	signer, err := x509.ParsePKCS8PrivateKey(ca.Key)
	must(t, err)
	return authority.Describe(ca).Certificate, func(name string) string {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		must(t, err)
		template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: parent.NotBefore, NotAfter: parent.NotAfter}
		public, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
		must(t, err)
		private, err := x509.MarshalPKCS8PrivateKey(key)
		must(t, err)
		return fileWith(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}))+
			string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	}
}

// A team keeps the client certificates that it had with Redis: at all ports, for the verbs, and when it replaces their authority.
func TestClientCertificates(t *testing.T) {
	t.Parallel()
	first, issue := clientAuthority(t)
	second, issueOther := clientAuthority(t)
	trusted, app, other := fileWith(t, first), issue("app"), issueOther("app")
	n := newCluster(t, cluster.Config{
		Nodes: 1, Tablets: 1, Password: applicationPassword, Flags: []string{"--tls-client-ca", trusted, "--tls-client-user", "CN"},
	}).Nodes[0]
	own, _ := asOperator(t, 0, "ca", "--addr", n.Addr)
	cacert := fileWith(t, own)
	redisCLI := func(addr, certificate string, words ...string) string {
		host, port, _ := net.SplitHostPort(addr)
		args := []string{"--tls", "--cacert", cacert, "-h", host, "-p", port, "--no-auth-warning"}
		if certificate != "" {
			args = append(args, "--cert", certificate, "--key", certificate)
		}
		out, _ := exec.CommandContext(t.Context(), "redis-cli", append(args, words...)...).CombinedOutput() // the output tells the result
		return strings.TrimSpace(string(out))
	}
	for _, addr := range []string{n.Addr, n.ClusterAddr} {
		for certificate, want := range map[string]bool{app: true, other: false, "": false} {
			if got := redisCLI(addr, certificate, "-a", applicationPassword, "ping"); got == "PONG" != want {
				t.Errorf("at %s with the certificate %q: %s", addr, certificate, got)
			}
		}
	}
	redisCLI(n.Addr, app, "-a", applicationPassword, "acl", "setuser", "app", "on", "+@all", "~*")
	if got := redisCLI(n.Addr, app, "acl", "whoami"); got != "app" {
		t.Errorf("the user is %s", got)
	}
	asOperator(t, 0, "status", "--addr", n.Addr, "--cacert", cacert, "--client-cert", app)
	asOperator(t, 0, "scan", "--addr", n.ClusterAddr, "--cacert", cacert, "--client-cert", app, "--client-key", app)
	asOperator(t, 1, "status", "--addr", n.Addr, "--cacert", cacert)
	asOperator(t, 0, "probe", "healthz", "--http-addr", n.HTTPAddr)

	must(t, os.WriteFile(trusted, []byte(second), 0o600))
	until(within(t, time.Minute, "the new authority"), t, func() bool { return redisCLI(n.Addr, other, "acl", "whoami") == "app" },
		func() string { return n.Tail(10) })
	if got := redisCLI(n.Addr, app, "ping"); got == "PONG" {
		t.Error("the old authority is still trusted")
	}
}

// The console of a node without a password shows nothing to a certificate whose user was deleted.
func TestTheConsoleRefusesARevokedCertificate(t *testing.T) {
	t.Parallel()
	trusted, issue := clientAuthority(t)
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1, Flags: []string{"--tls-client-ca", fileWith(t, trusted), "--tls-client-user", "CN"}}).Nodes[0]
	file := issue("app")
	certificate, err := tls.LoadX509KeyPair(file, file)
	must(t, err)
	own, _, _, err := cluster.Run(t.Context(), "ca", "--addr", n.Addr)
	must(t, err)
	trust := &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM([]byte(own))
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}
	wantUser := func(user string) {
		t.Helper()
		res, err := browser.Get("https://" + n.HTTPAddr + "/console/session")
		must(t, err)
		defer res.Body.Close()
		if body, err := io.ReadAll(res.Body); !strings.Contains(string(body), `"user":"`+user+`"`) {
			t.Errorf("got %s, %v; want the user %q", body, err, user)
		}
	}
	must(t, client(t, n).ACLSetUser(t.Context(), "app", "on").Err())
	wantUser("default")
	must(t, client(t, n).ACLDelUser(t.Context(), "app").Err())
	wantUser("")
	res, err := browser.PostForm("https://"+n.HTTPAddr+"/console/login", map[string][]string{"user": {"default"}, "password": {"any"}})
	must(t, err)
	if res.Body.Close(); res.StatusCode != http.StatusForbidden {
		t.Errorf("a login without a password has the status %d", res.StatusCode)
	}
}
