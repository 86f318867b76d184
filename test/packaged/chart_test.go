//go:build soak && linux

package packaged

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"go.yaml.in/yaml/v3"
)

const namespace = "data"

// object holds the fields of the chart's objects that decide how a pod runs.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		ClusterIP   string `yaml:"clusterIP"`
		ServiceName string `yaml:"serviceName"`
		Unready     bool   `yaml:"publishNotReadyAddresses"`
		Replicas    int
		Template    struct {
			Spec struct {
				Containers []podContainer
				Volumes    []volume
				Grace      int `yaml:"terminationGracePeriodSeconds"`
			}
		}
	}
}

type podContainer struct {
	Args []string
	Env  []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			Secret struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
	Startup   probe `yaml:"startupProbe"`
	Readiness probe `yaml:"readinessProbe"`
	Liveness  probe `yaml:"livenessProbe"`
	Lifecycle struct {
		PreStop struct {
			Exec struct{ Command []string }
		} `yaml:"preStop"`
	}
}

type volume struct {
	Name   string
	Secret struct {
		Name  string `yaml:"secretName"`
		Items []struct{ Key, Path string }
	}
}

type probe struct {
	Get      struct{ Path, Port string } `yaml:"httpGet"`
	Period   int                         `yaml:"periodSeconds"`
	Failures int                         `yaml:"failureThreshold"`
	Grace    int                         `yaml:"terminationGracePeriodSeconds"`
}

// rendered holds the objects of a release by kind and name, such as "Secret quord".
type rendered map[string]object

func helmTemplate(t *testing.T, values string) (string, error) {
	t.Helper()
	if _, err := os.Stat(*helm); err != nil {
		t.Skip("helm is not installed: tools/conda.sh installs it, or says why it cannot")
	}
	return output(exec.Command(*helm, "template", "quord", released(t, "quord-*.tgz"), "--namespace", namespace, "--set", values))
}

func render(t *testing.T, values string) rendered {
	t.Helper()
	text, err := helmTemplate(t, values)
	must(t, err)
	objects := rendered{}
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var o object
		err := d.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		must(t, err)
		objects[o.Kind+" "+o.Metadata.Name] = o
	}
}

func (r rendered) container() podContainer {
	return r["StatefulSet quord"].Spec.Template.Spec.Containers[0]
}

func (r rendered) secret(t *testing.T, name, key string) string {
	t.Helper()
	value, err := base64.StdEncoding.DecodeString(r["Secret "+name].Data[key])
	if err != nil || len(value) == 0 {
		t.Fatalf("the secret %s has no %s: %v", name, key, err)
	}
	return string(value)
}

// reference matches what Kubernetes replaces in arguments and variables.
var reference = regexp.MustCompile(`\$\$|\$\(\w+\)`)

// addPod adds the next pod of the StatefulSet to the network.
func (r rendered) addPod(n *network) *container {
	service := r["StatefulSet quord"].Spec.ServiceName
	if r["Service "+service].Spec.ClusterIP != "None" {
		n.t.Fatalf("no headless service %s gives the pods their names", service)
	}
	pod := fmt.Sprint("quord-", len(n.containers))
	return r.addPodOf(n, "StatefulSet quord", pod, fmt.Sprintf("%s.%s.%s.svc.cluster.local", pod, service, namespace))
}

// addPodOf adds a pod of any object to the network, with the files of its Secrets.
func (r rendered) addPodOf(n *network, owner, pod, host string) *container {
	spec := r[owner].Spec.Template.Spec
	fields := map[string]string{"metadata.name": pod, "metadata.labels['topology.kubernetes.io/zone']": fmt.Sprint("zone", len(n.containers)%3)}
	values := map[string]string{"$$": "$"}
	expand := func(text string) string {
		return reference.ReplaceAllStringFunc(text, func(name string) string { return values[name] })
	}
	// The chart switches these off, but a pod must also start with them.
	env := []string{"QUORD_CLIENT_SERVICE_HOST=10.96.0.7", "QUORD_CLIENT_PORT=tcp://10.96.0.7:6379"}
	for _, v := range spec.Containers[0].Env {
		value := expand(v.Value) + fields[v.From.Field.Path]
		if s := v.From.Secret; s.Name != "" {
			value = r.secret(n.t, s.Name, s.Key)
		}
		values["$("+v.Name+")"] = value
		env = append(env, v.Name+"="+value)
	}
	var args []string
	for _, arg := range spec.Containers[0].Args {
		args = append(args, expand(arg))
	}
	c := n.add(host, args, env)
	for _, mount := range spec.Containers[0].Mounts {
		i := slices.IndexFunc(spec.Volumes, func(v volume) bool { return v.Name == mount.Name })
		if i < 0 { // a claim
			continue
		}
		secret := spec.Volumes[i].Secret
		for _, item := range secret.Items {
			must(n.t, os.MkdirAll(c.root+mount.Path, 0o755))
			must(n.t, os.WriteFile(c.root+mount.Path+"/"+item.Path, []byte(r.secret(n.t, secret.Name, item.Key)), 0o644))
		}
	}
	return c
}

// awaitProbes waits until every pod passes the three probes.
func (r rendered) awaitProbes(n *network) {
	spec := r.container()
	ports := map[string]int{}
	for _, p := range spec.Ports {
		ports[p.Name] = p.Number
	}
	kubelet := http.Client{Transport: &http.Transport{DialContext: n.dial, DisableKeepAlives: true}}
	for _, c := range n.containers {
		for _, p := range []probe{spec.Startup, spec.Readiness, spec.Liveness} {
			eventually(n.t, func() error {
				resp, err := kubelet.Get(fmt.Sprintf("http://%s:%d%s", c.host, ports[p.Get.Port], p.Get.Path))
				if err != nil {
					return err
				}
				defer resp.Body.Close()
				if why, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
					return fmt.Errorf("%s of %s: %s", p.Get.Path, c.host, why)
				}
				return nil
			})
		}
	}
}

// Three pods create a cluster, two more join it, and all come back with new addresses after they were killed at once.
func TestChart(t *testing.T) {
	const settings = "settings.memory=256MiB,settings.max-value=2000000,settings.log-level=info"
	release, n := render(t, settings), newNetwork(t)
	run(t, *helm, "lint", "--strict", released(t, "quord-*.tgz"))
	scale := func(to int) {
		running := len(n.containers)
		for len(n.containers) < to {
			release.addPod(n)
		}
		n.start(n.containers[running:]...)
		release.awaitProbes(n)
		n.awaitHealthy()
	}
	// connect finds a node as a client in another namespace does, by a Sentinel.
	connect := func() *redis.Client {
		c := redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: "mymaster", SentinelAddrs: []string{n.containers[len(n.containers)-1].host + ":26379"},
			Password: release.secret(t, "quord", "password"), Dialer: n.dial,
		})
		t.Cleanup(func() { c.Close() })
		return c
	}
	const keys = 500

	scale(release["StatefulSet quord"].Spec.Replicas)
	if len(n.containers) != 3 {
		t.Fatalf("the chart has %d pods", len(n.containers))
	}
	writer := connect()
	for i := range keys {
		must(t, writer.Set(t.Context(), fmt.Sprint("key", i), i, 0).Err())
	}
	must(t, writer.Close())

	larger := render(t, settings+",replicaCount=5")
	if !reflect.DeepEqual(larger.container(), release.container()) {
		t.Error("more pods change the template, so all pods would restart")
	}
	scale(larger["StatefulSet quord"].Spec.Replicas)

	n.kill(n.containers...)
	n.start(n.containers...)
	release.awaitProbes(n)
	n.awaitHealthy()
	reader := connect()
	for i := range keys {
		if got, err := reader.Get(t.Context(), fmt.Sprint("key", i)).Int(); err != nil || got != i {
			t.Fatalf("key%d is %d: %v", i, got, err)
		}
	}
	n.containers[4].exec(release.container().Lifecycle.PreStop.Exec.Command...)
}

// An update deletes a pod although another one is down. Its node must stay until that one is back, or the majority is lost.
func TestChartKeepsANeededNode(t *testing.T) {
	release, n := render(t, "settings.memory=256MiB,stopWaitSeconds=1"), newNetwork(t)
	pod := release["StatefulSet quord"].Spec.Template.Spec
	if staying := release["Service quord-staying"].Spec; staying.ClusterIP != "None" || staying.Unready || pod.Grace < 24*60*60 {
		t.Fatalf("the Service of the hook is %+v, and a pod has %d s to stop", staying, pod.Grace)
	}
	if p := release.container().Liveness; p.Period == 0 || p.Grace == 0 || p.Period*p.Failures+p.Grace > 60 {
		t.Errorf("a node that hangs is not restarted within a minute: %+v", p)
	}
	down, staying, stopping := release.addPod(n), release.addPod(n), release.addPod(n)
	n.start(n.containers...)
	n.awaitHealthy()
	n.kill(down)
	eventually(t, func() error {
		if said, err := output(stopping.command([]string{"quord", "probe", "expendable"})); err == nil {
			return errors.New(said)
		}
		return nil
	})
	hook := release.container().Lifecycle.PreStop.Exec.Command
	n.aliases = map[string]*container{
		"quord-staying." + namespace + ".svc.cluster.local": staying, "quord-peers." + namespace + ".svc.cluster.local": staying,
	}
	n.writeHosts()
	ended := make(chan error, 1)
	go func() {
		_, err := output(stopping.command(hook))
		ended <- err
	}()
	select {
	case err := <-ended:
		t.Fatalf("the hook ends while another node is down: %v", err)
	case <-time.After(8 * time.Second): // longer than stopWaitSeconds and one question
	}
	n.start(down)
	must(t, <-ended)
}

// Clients that know the Service by one of its names accept the certificate of any pod.
func TestChartNamesTheServiceInCertificates(t *testing.T) {
	release, n := render(t, "replicaCount=1,initialNodes=1,settings.tls-name=db.example.com"), newNetwork(t)
	pod := release.addPod(n)
	n.start(pod)
	release.awaitProbes(n)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(pod.exec("quord", "ca")))
	for _, name := range []string{"quord", "quord.data", "quord.data.svc", "quord.data.svc.cluster.local", "db.example.com", pod.host} {
		conn, err := tls.Dial("tcp", pod.ip+":6379", &tls.Config{RootCAs: authorities, ServerName: name})
		must(t, err)
		must(t, conn.Close())
	}
	for _, own := range []string{"settings.tls-cert=/c,settings.tls-key=/k", "extraEnv[0].name=QUORD_TLS_CERT", "settings.config=/quord.yaml"} {
		if text, err := helmTemplate(t, own); err != nil || strings.Contains(text, "QUORD_TLS_NAME") {
			t.Errorf("%s: a node refuses names beside its own certificate, and the chart gives it some: %v", own, err)
		}
	}
}

func TestChartOfOneNode(t *testing.T) {
	release, n := render(t, "replicaCount=1,initialNodes=1,antiAffinity=preferred"), newNetwork(t)
	n.start(release.addPod(n))
	release.awaitProbes(n)
	if hook := release.container().Lifecycle.PreStop.Exec.Command; hook != nil {
		t.Errorf("the only node is never expendable, but it waits with %v", hook)
	}
}

func TestChartRefusesWrongValues(t *testing.T) {
	for values, want := range map[string]string{
		"replicaCount=1": "below initialNodes", "replicas=5": "replicas", "antiAffinity=hard": "antiAffinity", "settings.a.b=c": "settings",
		"tls.clientCA=a": "clientCA", "tls.clientCASecret=a,tls.clientSecret=b,archive.destination=s3://b/p": "tls.nodeCASecret",
	} {
		if said, err := helmTemplate(t, values); err == nil || !strings.Contains(said, want) {
			t.Errorf("%s: want an error about %s, got %v", values, want, err)
		}
	}
}

// The pod of the archive exists only on request. It must not be among those that get clients.
func TestChartWithAnArchive(t *testing.T) {
	if _, exists := render(t, "replicaCount=3")["Deployment quord-archive"]; exists {
		t.Error("there is an archive without a destination")
	}
	const values = "archive.destination=s3://backups/quord,archive.secret=s3,archive.flags={--every=6h}"
	got := strings.Join(render(t, values)["Deployment quord-archive"].Spec.Template.Spec.Containers[0].Args, " ")
	if want := "backup s3://backups/quord --follow --keep=7 --addr=quord.data.svc.cluster.local:6379 --every=6h"; got != want {
		t.Errorf("the pod runs %q, want %q", got, want)
	}
	if text, _ := helmTemplate(t, values); strings.Count(text, "app.kubernetes.io/name: quord-archive") != 3 || !strings.Contains(text, `secretRef: {name: "s3"}`) {
		t.Errorf("the pod lacks its own labels, or its secret:\n%s", text)
	}
}

// The follower of a standby keeps all keys in files, although its root is read-only.
func TestChartWithAStandby(t *testing.T) {
	const values = "standby.source=s3://backups/main,standby.flags={--users}"
	got := strings.Join(render(t, values)["Deployment quord-standby"].Spec.Template.Spec.Containers[0].Args, " ")
	if want := "standby follow s3://backups/main --addr=quord.data.svc.cluster.local:6379 --users"; got != want {
		t.Errorf("the pod runs %q, want %q", got, want)
	}
	if text, _ := helmTemplate(t, values); strings.Contains(text, "quord-archive") || !strings.Contains(text, `"mountPath":"/tmp"`) {
		t.Errorf("there is an archive without a destination, or the follower has no room:\n%s", text)
	}
}
