package differential

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
)

// The verbs on data see all keys at the --cluster-addr of every node, although most nodes lead nothing. Expiries keep
// their millisecond, and functions move with the keys.
func TestVerbsAtTheClusterAddress(t *testing.T) {
	short.Skip(t, short.Program)
	from, back := newTestValkey(t), newTestValkey(t)
	c, err := cluster.Start(t.Context(), cluster.Config{Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	fill(t, from, 507)
	must(t, from, "SET lock me EX 5000")
	must(t, from, "HSET session a 1 b 2")
	must(t, from, "HEXPIRE session 6000 FIELDS 1 a")
	must(t, from, "EXPIRE session 7000")
	do(t, from, "FUNCTION", "LOAD", testLibrary)
	verb(t, 0, "imported 509 keys and 1 library", "import", "--from", addrOf(from), "--addr", c.Nodes[0].ClusterAddr)

	file := filepath.Join(t.TempDir(), "keys")
	for _, n := range c.Nodes {
		at := "--addr=" + n.ClusterAddr
		verb(t, 0, "exported 509 keys and 1 library", "export", file, "--db", "0", at)
		verb(t, 0, "would have imported 509 keys", "import", "--from", "redis://"+n.ClusterAddr+"/0", "--addr", addrOf(back), "--dry-run")
		if keys := strings.Count(verb(t, 0, "", "scan", at), "\n"); keys != 509 {
			t.Errorf("scan prints %d keys, want 509", keys)
		}
		verb(t, 0, "would delete 507 keys", "del", "--match", "k*", "--dry-run", at)
		verb(t, 0, "OK", "put", "bull:my queue", "1", "--db", "3", at)
		verb(t, 0, "OK", "put", "queue", "2", "--addr", "redis://"+n.ClusterAddr+"/3")
		verb(t, 0, "deleted 1 key", "del", "--match", "bull:*", "--db", "3", at)
		verb(t, 0, "2", "get", "queue", "--db", "3", at)
		verb(t, 1, "no such key", "get", "queue", at)
		verb(t, 0, "leader", "lookup", "queue", at)
		verb(t, 0, `"errors":{}`, "bench", "--requests", "5", "--clients", "1", "--keys", "5", "--db", "4", "--json", at)
	}

	verb(t, 0, "imported 509 keys and 1 library", "import", file, "--addr", addrOf(back))
	for _, command := range []string{"PEXPIRETIME lock", "PEXPIRETIME session", "HPEXPIRETIME session FIELDS 2 a b", "FCALL hello 0"} {
		if want, got := must(t, from, "%s", command), must(t, back, "%s", command); got != want {
			t.Errorf("%s answers %q, want %q", command, got, want)
		}
	}

	run := startFollowing(t, c.Nodes[1].ClusterAddr+"/0", addrOf(back))
	must(t, dialNode(t, c.Nodes[2].Addr), "SET later 1")
	untilReply(t, back, "EXISTS later", ":1")
	run.interrupt(t, 0, "imported 510 keys")
}

// Files load as editors save them. A key that has expired since its export does not live again.
func TestImportOfFiles(t *testing.T) {
	t.Parallel()
	to := newTestRedis(t)
	load := func(code int, text, content string, flags ...string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "keys")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		verb(t, code, text, append([]string{"import", file, "--replace", "--addr", addrOf(to)}, flags...)...)
	}
	load(0, "imported 2 keys; 2 keys had expired", "\ufeff"+`{"key":"a","value":"1","ttl":-1}`+"\r\n \t \r\n\r\n"+
		`{"key":"lock","value":"1","ttl":30,"expires_at_ms":1700000000000}`+"\n"+
		`{"key":"list","type":"list","value":["1"],"expires_at_ms":1700000000000}`+"\n"+
		`{"key":"list","type":"list","value":["2"],"more":true}`+"\n"+
		` {"key":"old","value":"1","ttl":5000} `)
	wantKeys(t, to, "*", 2)
	untilReply(t, to, "TTL a", ":-1")
	untilReply(t, to, "EXPIRE old 4000 LT", ":1")
	load(0, "imported 1 key", "\xfe\xff\x00"+strings.Join(strings.Split(`{"key":"a","value":"wide"}`+"\r\n", ""), "\x00"))
	untilReply(t, to, "GET a", "wide")

	load(0, "imported 2 keys", "\ufeff[\n"+`{"key":"a","value":42},`+"\n"+`{"key":"b","value":5.0}]`+"\n")
	load(0, "imported 2 keys", "{\n"+` "key": "a", "value": "42"`+"\n}\n{\n"+` "key": "b", "value": "5.0"`+"\n}\n")
	untilReply(t, to, "MGET a b", "42\r\n$3\r\n5.0")
	load(1, "object 2: the file is cut off", `[{"key":"a","value":42}`)
	load(1, "object 2: the file is cut off", `[{"key":"a","value":42},`)
	load(1, "in the order of the export", `{"key":"a","value":1}`+"\n"+`{"key":"l","type":"list","value":[2],"more":true}`)
	load(1, `"far" in database 20: `+addrOf(to)+" has no database 20", `{"db":20,"key":"far","value":1}`+"\n"+`{"key":"near","value":1}`)
	untilReply(t, to, "EXISTS near", ":1")

	load(1, "has those of 0 and 2", `{"key":"x","value":"1"}`+"\n"+`{"db":2,"key":"y","value":"1"}`, "--db", "3")
	load(0, "imported 1 key", `{"db":2,"key":"y","value":"1"}`, "--db", "3")
	must(t, to, "SELECT 3")
	wantKeys(t, to, "*", 1)

	other := newTestRedis(t)
	verb(t, 0, "imported 1 key", "import", "--from", "redis://"+addrOf(to)+"/3", "--db", "5", "--addr", addrOf(other))
	verb(t, 0, "1", "get", "y", "--db", "5", "--addr", addrOf(other))
}

// A source may have a certificate of a private CA, and want one from its clients. Each error names the missing option.
func TestImportWithTLS(t *testing.T) {
	t.Parallel()
	cert, key := selfSigned(t)
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := strings.Cut(addr, ":")
	from := startProcess(t, "redis-server", fmt.Sprintf("tls-port %s\ntls-cert-file %s\ntls-key-file %s\ntls-ca-cert-file %[2]s", port, cert, key))
	fill(t, from.Redis, 10)
	to := "--addr=" + addrOf(newTestRedis(t))
	verb(t, 1, "rediss://", "import", to, "--from", "redis://"+addr)
	verb(t, 1, "cacert=FILE", "import", to, "--from", "rediss://"+addr)
	verb(t, 1, "cert=FILE&key=FILE", "import", to, "--from", "rediss://"+addr+"?cacert="+cert)
	verb(t, 0, "imported 10 keys", "import", to, "--from", "rediss://"+addr+"?cacert="+cert+"&cert="+cert+"&key="+key)
}

// selfSigned returns the files of a certificate for 127.0.0.1, which is its own CA, and of its key.
func selfSigned(t *testing.T) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	write := func(kind string, der []byte, err error) string {
		file := filepath.Join(t.TempDir(), "pem")
		if err == nil {
			err = os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	cert = write("CERTIFICATE", der, err)
	der, err = x509.MarshalPKCS8PrivateKey(private)
	return cert, write("PRIVATE KEY", der, err)
}
