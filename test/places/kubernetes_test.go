//go:build soak && linux

package places

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

type kubernetes struct{}

func newKubernetes(t *testing.T) place {
	startKubernetes(t)
	sh(t, "kubectl create secret generic storage --from-literal %s", strings.Join(storageVariables, " --from-literal "))
	return kubernetes{}
}

func (kubernetes) saveLogs() {
	// The kubelet has put the logs of the pods there. The test has failed already.
	_, _ = try("kubectl get pods,pvc,events -o wide >/var/log/objects.log")
}

// chart is an installed release of the chart.
type chart struct {
	name    string // of the release and its objects
	release release
	nodes   int
	address string
}

// installChart installs the chart so that all pods fit on one small machine.
func installChart(t *testing.T, name string, r release, nodes int) *chart {
	sh(t, "helm install %s %s --set replicaCount=%d,initialNodes=%[3]d,antiAffinity=preferred,resources.requests.cpu=100m,resources.requests.memory=256Mi",
		name, r.file("quord-VERSION.tgz"), nodes)
	c := &chart{name: name, release: r, nodes: nodes, address: fmt.Sprintf("redis://:%s@%s:6379",
		sh(t, "kubectl get secret %s -o jsonpath='{.data.password}' | base64 -d", name), sh(t, "kubectl get service %s -o jsonpath='{.spec.clusterIP}'", name))}
	c.awaitReady(t)
	return c
}

func (kubernetes) three(t *testing.T, r release) mainCluster { return installChart(t, "quord", r, 3) }

func (kubernetes) single(t *testing.T, name string) singleCluster {
	c := installChart(t, "quord-"+name, current, 1)
	await(t, "%s status --addr %s", operator, c.url()) // kube-proxy may lag
	return c
}

// replaceRedis runs a pod in the shape that manifests give to the image of Redis, with a volume of root.
func (kubernetes) replaceRedis(t *testing.T) {
	sh(t, "ctr --namespace k8s.io images import %s", current.file("quord_VERSION_ARCH.docker-redis.tar"))
	sh(t, "sed s/IMAGE/quord:v%s-redis/ testdata/redis-pod.yaml | kubectl apply -f -", current)
	sh(t, "kubectl wait --for condition=Ready pod/redis --timeout 3m")
	sh(t, "%s put greeting hello --addr $(kubectl get pod redis -o jsonpath='{.status.podIP}')", operator)
	sh(t, "kubectl exec redis -- redis-cli get greeting | grep hello; kubectl delete pod,service redis")
}

// set changes values. The others stay.
func (c *chart) set(t *testing.T, values string) {
	t.Helper()
	sh(t, "helm upgrade %s %s --reuse-values --set %s", c.name, c.release.file("quord-VERSION.tgz"), values)
}

func (c *chart) url() string    { return c.address }
func (c *chart) urls() []string { return []string{c.address} }

func (c *chart) awaitReady(t *testing.T) {
	for i := range c.nodes {
		await(t, "kubectl wait --for condition=Ready pod/%s-%d", c.name, i)
	}
}

func (c *chart) upgrade(t *testing.T) {
	c.release = current
	sh(t, "helm upgrade %s %s --reuse-values", c.name, current.file("quord-VERSION.tgz"))
	sh(t, "kubectl rollout status statefulset %s", c.name)
}

func (c *chart) addFourth(t *testing.T) {
	c.nodes = 4
	c.set(t, "replicaCount=4")
}

func (c *chart) removeFourth(t *testing.T) {
	c.nodes = 3
	await(t, "kubectl exec quord-0 -- quord status --addr quord-3.quord-peers") // DNS remembers for a while that the name was missing
	sh(t, "kubectl exec quord-0 -- quord leave --addr quord-3.quord-peers")
	c.set(t, "replicaCount=3")
	sh(t, "kubectl delete pvc data-quord-3")
}

func (c *chart) loseDisk(t *testing.T) {
	sh(t, "kubectl delete pvc data-quord-2 --wait=false; kubectl delete pod quord-2 --grace-period=1")
}

// backup takes the first backup of an archive, because the chart has no other kind.
func (c *chart) backup(t *testing.T, destination string) {
	sh(t, "kubectl exec quord-0 -- quord set history 1h")
	c.archive(t, destination)
}

func (c *chart) archive(t *testing.T, destination string) {
	c.set(t, "archive.secret=storage,archive.destination="+destination)
}

func (c *chart) follow(t *testing.T, source string) {
	c.set(t, "standby.secret=storage,standby.source="+source+" --set 'standby.flags={--users,--keyspaces}'")
}

// restartFollower replaces the pod, because Kubernetes may have restarted its container before the keys were written.
func (c *chart) restartFollower(t *testing.T) {
	follower := "--selector app.kubernetes.io/name=quord-standby,app.kubernetes.io/instance=" + c.name
	sh(t, "kubectl delete pod %s", follower)
	await(t, "kubectl logs --tail=-1 %s | grep %s", follower, quote(refusal))
}

// uninstallWithin covers the 30 s for which DNS remembers the Service of the pods, and the 30 s in which a node stops.
const uninstallWithin = 90 * time.Second

// remove first takes one of several nodes away, so that no other one is expendable. A deleted pod must then stay until the uninstallation.
func (c *chart) remove(t *testing.T) {
	if c.nodes > 1 {
		sh(t, "kubectl cordon sandbox; kubectl delete pod %s-2", c.name)
		await(t, "kubectl exec %s-0 -- quord status | grep 'not healthy'", c.name)
		sh(t, "kubectl delete pod %s-1 --wait=false; sleep 15; kubectl exec %[1]s-1 -- quord probe servingz", c.name)
	}
	began := time.Now()
	sh(t, "helm uninstall %s", c.name)
	await(t, `pods=$(kubectl get pods --no-headers --selector app.kubernetes.io/instance=%s); echo "$pods"; test -z "$pods"`, c.name)
	if took := time.Since(began); took > uninstallWithin {
		t.Errorf("the pods are gone %.0fs after helm uninstall, want at most %.0fs", took.Seconds(), uninstallWithin.Seconds())
	}
}
