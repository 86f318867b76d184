//go:build soak && linux

package packaged

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/authority"
	"github.com/redis/go-redis/v9"
)

// addSecret adds a Secret that the user has created.
func (r rendered) addSecret(name string, files map[string]string) {
	o := object{Data: map[string]string{}}
	for key, text := range files {
		o.Data[key] = base64.StdEncoding.EncodeToString([]byte(text))
	}
	r["Secret "+name] = o
}

// Nodes that require client certificates refuse other clients. The probes, the hook, the archive and the manual's verbs go on.
func TestChartWithClientCertificates(t *testing.T) {
	release, n := render(t, "settings.memory=256MiB,tls.clientCASecret=client-ca,tls.clientSecret=client,tls.nodeCASecret=node-ca,"+
		"archive.destination=/data/archive,standby.source=s3://backups/main"), newNetwork(t)
	own, err := authority.New("client", time.Now()) // a certificate that is its own authority
	must(t, err)
	public, private := authority.Describe(own).Certificate, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: own.Key})
	release.addSecret("client-ca", map[string]string{"ca.crt": public})
	release.addSecret("client", map[string]string{"tls.crt": public, "tls.key": string(private)})
	first, second, third := release.addPod(n), release.addPod(n), release.addPod(n)
	n.aliases = map[string]*container{"quord." + namespace + ".svc.cluster.local": second, "quord-2.quord-peers": third}
	n.start(n.containers...)
	release.awaitProbes(n)
	n.awaitHealthy()
	third.exec(release.container().Lifecycle.PreStop.Exec.Command...)

	nodeCA, authorities := first.exec("quord", "ca"), x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(nodeCA))
	certificate, err := tls.X509KeyPair([]byte(public), private)
	must(t, err)
	for name, config := range map[string]*tls.Config{
		"plain text":     nil,
		"no certificate": {RootCAs: authorities, ServerName: "quord"},
		"a certificate":  {RootCAs: authorities, ServerName: "quord", Certificates: []tls.Certificate{certificate}},
	} {
		for _, port := range []string{":6379", ":8379", ":26379", ":27379"} {
			options := &redis.Options{Addr: first.ip + port, TLSConfig: config, MaxRetries: -1}
			if port != ":26379" {
				options.Password = release.secret(t, "quord", "password")
			}
			c := redis.NewClient(options)
			if err := c.Ping(t.Context()).Err(); (err == nil) != (name == "a certificate") {
				t.Errorf("with %s at %s: %v", name, port, err)
			}
			must(t, c.Close())
		}
	}
	first.exec("quord", "status", "--addr", "quord-2.quord-peers",
		"--cacert", "/data/"+authority.File, "--client-cert", "/tls/client/tls.crt", "--client-key", "/tls/client/tls.key")

	first.exec("quord", "set", "history", "1h")
	first.exec("quord", "put", "greeting", "hello")
	release.addSecret("node-ca", map[string]string{"ca.crt": nodeCA})
	n.start(release.addPodOf(n, "Deployment quord-archive", "archive", "archive"))
	eventually(t, func() error {
		if status := first.exec("quord", "status", "--json"); !strings.Contains(status, `"latest":{`) || !strings.Contains(status, `"archive":{`) {
			return fmt.Errorf("there is no backup, or no archive: %s", status)
		}
		return nil
	})
	archive, standby := release["Deployment quord-archive"].Spec.Template.Spec, release["Deployment quord-standby"].Spec.Template.Spec
	if !reflect.DeepEqual(standby.Containers[0].Env, archive.Containers[0].Env) || !reflect.DeepEqual(standby.Volumes[:2], archive.Volumes) {
		t.Errorf("the standby lacks the certificates of the archive: %+v", standby)
	}
}
