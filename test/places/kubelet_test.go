//go:build soak && linux

package places

import (
	"os"
	"testing"
)

// startKubernetes starts a Kubernetes with one machine, which has the images of both releases and eight empty volumes.
func startKubernetes(t *testing.T) {
	must(t, os.Setenv("KUBECONFIG", "/var/lib/kube/config"))
	sh(t, `cp -r testdata/kubernetes /var/lib/kube; cd /var/lib/kube
		ip link add pods up type bridge
		ip address add 10.88.0.1/24 dev pods
		ip route add 10.96.0.0/24 dev pods
		openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out certificate -subj /CN=sandbox -addext subjectAltName=IP:127.0.0.1
		echo %s,admin,admin,system:masters >tokens`, password)
	start := func(program, flags string) { daemon(t, program, "cd /var/lib/kube; exec %s %s", program, flags) }
	start("etcd", "--data-dir /run/etcd")
	start("containerd", "--config containerd.toml")
	start("kube-apiserver", `--etcd-servers http://127.0.0.1:2379 --advertise-address 10.88.0.1 --service-cluster-ip-range 10.96.0.0/24 \
		--cert-dir . --tls-cert-file certificate --tls-private-key-file key --token-auth-file tokens --kubelet-preferred-address-types InternalIP \
		--service-account-issuer sandbox --service-account-key-file key --service-account-signing-key-file key`)

	// Each pod needs a process that only holds its namespaces.
	configurePodman(t)
	sh(t, `tar -C /usr/bin -c catatonit | podman import --change 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause:1
		podman save --output /var/tmp/pause.tar localhost/pause:1`)
	for _, image := range []string{"/var/tmp/pause.tar", last.file("quord_VERSION_ARCH.docker.tar"), current.file("quord_VERSION_ARCH.docker.tar")} {
		await(t, "ctr --namespace k8s.io images import %s", image)
	}

	await(t, "kubectl get --raw /readyz")
	const common = "--kubeconfig config --leader-elect=false --secure-port 0"
	start("kube-controller-manager", common+" --service-account-private-key-file key --root-ca-file certificate --flex-volume-plugin-dir plugins")
	start("kube-scheduler", common)
	start("kubelet", "--kubeconfig config --config kubelet.yaml --node-ip 10.88.0.1 --housekeeping-interval 1m")
	// With these zeros, it changes no setting of the whole kernel.
	start("kube-proxy", `--kubeconfig config --cluster-cidr 10.88.0.0/24 --oom-score-adj 0 \
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0`)
	start("coredns", "-conf Corefile")
	// Like a new file system, each volume belongs to root, and has lost+found.
	sh(t, `for number in {1..8}; do
			mkdir -p /var/lib/volume$number/lost+found; sed s/NUMBER/$number/ /var/lib/kube/volume.yaml
		done | kubectl apply -f -`)
	await(t, "kubectl wait --for condition=Ready node/sandbox && kubectl get serviceaccount default")
}
