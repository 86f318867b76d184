package authority

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func newCertificate() string { return Describe(must(New("test", time.Now()))).Certificate }

// damaged returns a certificate with each kind of damage.
func damaged(c string) map[string]string {
	body := strings.Index(c, "\n") + 1
	return map[string]string{
		"a character of no alphabet": c[:body+70] + "?" + c[body+71:],
		"a wrong character":          c[:body] + "A" + c[body+1:],
		"a lost line":                c[:body] + c[body+65:],
		"no end":                     c[:len(c)/2] + "\n",
		"no beginning":               c[body:],
		"an indented beginning":      " " + c[:body] + " ?" + c[body:],
		"an indented block":          " " + strings.ReplaceAll(strings.TrimSpace(c), "\n", "\n ") + "\n",
	}
}

// Some clients would be locked out without a word.
func TestADamagedBlockIsNamed(t *testing.T) {
	good, other := newCertificate(), newCertificate()
	const key = "# a comment\n-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"
	if all, damage := parseBundle([]byte(key + good + strings.ReplaceAll(other, "\n", "\r\n") + "the end")); len(all) != 2 || damage != nil {
		t.Errorf("an intact file has %d certificates: %v", len(all), damage)
	}
	for kind, bad := range damaged(other) {
		for _, text := range []string{bad + good, good + bad, good + bad + good} {
			if all, damage := parseBundle([]byte(text)); len(all) != strings.Count(text, good) || damage == nil {
				t.Errorf("with %s: %d certificates, %v", kind, len(all), damage)
			}
		}
	}
	if _, damage := parseBundle([]byte(key + other[:100])); damage == nil || !strings.Contains(damage.Error(), "in line 5 ") {
		t.Errorf("the error is %v", damage)
	}
}

// A running node would go on trusting an authority that its operator has commented out, or a new one would trust it again.
func TestADisabledBlockDoesNotCount(t *testing.T) {
	ca := must(New("test", start))
	own := must(Issue(ca, []string{"node"}, start))
	good := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]}))
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(own.PrivateKey))})
	other := newCertificate()
	var want Bundle
	must(want.Adopt([]byte(good)))
	for _, mark := range []string{"#", "# ", "  # ", ";", "// ", "revoked ", "\ufeff# "} {
		for _, disabled := range []string{
			mark + other,
			strings.ReplaceAll(mark+other, "-----END", mark+"-----END"),
			mark + strings.ReplaceAll(strings.TrimSpace(other), "\n", "\n"+mark) + "\n",
		} {
			for _, text := range []string{disabled + good, good + disabled + disabled} {
				var b Bundle
				must(b.Adopt([]byte(good + other)))
				if _, err := b.Adopt([]byte(text)); err != nil || !b.Pool.Equal(want.Pool) {
					t.Errorf("the wrong authorities count (%v) in\n%s", err, text)
				}
				if pair, err := KeyPair([]byte(text), key); len(pair.Certificate) != 1 || err != nil {
					t.Errorf("a chain of %d (%v) in\n%s", len(pair.Certificate), err, text)
				}
			}
			if Damage([]byte(disabled+damaged(other)["no beginning"])) == nil {
				t.Errorf("a damaged block is not named after\n%s", disabled)
			}
		}
	}
}

// An editor's byte order mark must not cost a certificate, also in the middle of files that cat has joined.
func TestFilesWithAByteOrderMark(t *testing.T) {
	ca := must(New("test", start))
	own := must(Issue(ca, []string{"node"}, start))
	leaf := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]}))
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(own.PrivateKey))}))
	marked := func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") }
	wide := func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	issuer := Describe(ca).Certificate
	for name, file := range map[string]struct{ chain, key string }{
		"UTF-8":  {marked(leaf + issuer), marked(key)},
		"UTF-16": {wide(leaf + issuer), wide(key)},
		"joined": {marked(leaf) + marked(issuer), marked(leaf) + marked(key)},
	} {
		if all, damage := parseBundle([]byte(file.chain)); len(all) != 2 || damage != nil {
			t.Errorf("%s: %d authorities, %v", name, len(all), damage)
		}
		if pair, err := KeyPair([]byte(file.chain), []byte(file.key)); len(pair.Certificate) != 2 || err != nil {
			t.Errorf("%s: a chain of %d, %v", name, len(pair.Certificate), err)
		}
	}
}

// A node must start with the file that it has always had, and must not exchange an intact file for a damaged one.
func TestADamagedBundleReplacesNoIntactOne(t *testing.T) {
	first, second := newCertificate(), newCertificate()
	bad := damaged(newCertificate())["a lost line"]
	file, now := filepath.Join(t.TempDir(), "clients.pem"), time.Now()
	var log bytes.Buffer
	var c *Clients
	for _, step := range []struct{ text, trusted, warning string }{
		{first + bad, first, "only the intact authorities"},
		{bad + second, second, "only the intact authorities"},
		{first, first, ""},
		{second + bad, first, "the earlier authorities"},
		{second + bad, first, ""},
		{first + second, first + second, ""},
	} {
		if err := os.WriteFile(file, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		log.Reset()
		if now = now.Add(readEvery); c == nil {
			c = must(NewClients(file, func() time.Time { return now }, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))))
		}
		var want Bundle
		must(want.Adopt([]byte(step.trusted)))
		right, said := c.Pool().Equal(want.Pool), log.String()
		if !right || !strings.Contains(said, step.warning) || strings.Contains(said, "is damaged") != (step.warning != "") {
			t.Fatalf("the right authorities: %t; the log has %q, want %q", right, said, step.warning)
		}
	}
}

func FuzzParseBundle(f *testing.F) {
	c := newCertificate()
	for _, bad := range damaged(c) {
		f.Add([]byte(c + bad + c))
	}
	f.Add([]byte("# " + c + c))
	f.Fuzz(func(t *testing.T, text []byte) {
		all, damage := parseBundle(text)
		if blocks := bytes.Count(text, []byte("\n-----BEGIN CERTIFICATE-----\n")); damage == nil && len(all) < blocks {
			t.Errorf("%d of %d certificates, and no error", len(all), blocks)
		}
	})
}
