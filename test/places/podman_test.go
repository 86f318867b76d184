//go:build soak && linux

package places

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// podman runs the manual's commands for Docker. Without systemd it runs no health checks by itself, so `up --wait` would hang.
type podman struct{ singles int }

// configurePodman lets podman run without systemd, and without the right to raise limits.
func configurePodman(t *testing.T) {
	sh(t, `mkdir -p /etc/containers; cat >/etc/containers/containers.conf <<-END
		[containers]
		default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
		[network]
		network_backend = "netavark"
		END`)
}

func newPodman(t *testing.T) place {
	configurePodman(t)
	must(t, os.Setenv("DOCKER_HOST", "unix:///run/podman.sock"))
	must(t, os.Setenv("QUORD_PASSWORD", password))
	must(t, os.Setenv("QUORD_TOKEN", token))
	sh(t, "mkdir ~/.docker; echo {} >~/.docker/config.json")
	sh(t, "podman load -i %s", current.file("quord_VERSION_ARCH.docker.tar"))
	daemon(t, "podman", "exec podman system service --time 0 $DOCKER_HOST")
	await(t, "podman --url $DOCKER_HOST version")
	return &podman{}
}

func (r release) image() string { return "localhost/quord:v" + string(r) }

func (*podman) saveLogs() {
	// The test has failed already.
	_, _ = try(`podman ps -a >/var/log/containers.log; for name in $(podman ps -a --format {{.Names}}); do podman logs $name &>/var/log/$name.log; done`)
}

// storageFlags pass the variables of the S3 storage to a container.
func storageFlags() string { return "-e " + strings.Join(storageVariables, " -e ") }

// container is a single node of `docker run`.
type container struct {
	name string
	port int
}

func (p *podman) single(t *testing.T, name string) singleCluster {
	p.singles++
	c := container{name, 6378 + p.singles}
	sh(t, "podman run -d --name %s -p %d:6379 -v %[1]s:/data -e QUORD_PASSWORD %[3]s serve --init --advertise localhost", name, c.port, current.image())
	await(t, "podman exec %s quord probe readyz", name)
	return c
}

func (c container) url() string { return urlOf("127.0.0.1", c.port) }

func (c container) follow(t *testing.T, source string) {
	sh(t, "podman run -d --name %s-follower --restart on-failure --network container:%[1]s -e QUORD_PASSWORD %s %s standby follow %s --users --keyspaces",
		c.name, storageFlags(), current.image(), source)
}

// restartFollower then removes the container, which podman would restart without a pause.
func (c container) restartFollower(t *testing.T) {
	sh(t, "podman wait %s-follower; podman start %[1]s-follower", c.name)
	await(t, "podman logs %s-follower 2>&1 | grep %s", c.name, quote(refusal))
	await(t, "podman rm --force --ignore %s-follower", c.name)
}

func (c container) remove(t *testing.T) { sh(t, "podman rm --force --depend %s", c.name) }

// composedCluster is a copy of deploy/compose.yaml, to which the operator adds services.
type composedCluster struct{ nodes []string }

const composeFile = "/var/lib/compose.yaml"

func (*podman) three(t *testing.T, r release) mainCluster {
	sh(t, "podman load -i %s; cp %s %s", r.file("quord_VERSION_ARCH.docker.tar"), filepath.Join(root, "deploy/compose.yaml"), composeFile)
	must(t, os.Setenv("QUORD_IMAGE", r.image()))
	must(t, os.Setenv("COMPOSE_FILE", composeFile))
	sh(t, "docker-compose up -d")
	return &composedCluster{nodes: []string{"quord1", "quord2", "quord3"}}
}

// addService adds a service in YAML's short form to the file, and starts it.
func addService(t *testing.T, name, fields string) {
	t.Helper()
	text, err := os.ReadFile(composeFile)
	must(t, err)
	edited := strings.Replace(string(text), "\nservices:\n", fmt.Sprintf("\nservices:\n  %s: {%s}\n", name, fields), 1)
	edited = strings.Replace(edited, "\nvolumes: {", "\nvolumes: {"+name+": {}, ", 1)
	must(t, os.WriteFile(composeFile, []byte(edited), 0))
	sh(t, "docker-compose up -d %s", name)
}

func (c *composedCluster) urls() []string {
	return []string{urlOf("127.0.0.1", 7001), urlOf("127.0.0.1", 7002), urlOf("127.0.0.1", 7003)}
}

func (c *composedCluster) awaitReady(t *testing.T) {
	for _, node := range c.nodes {
		await(t, "podman healthcheck run quord-%s-1", node)
	}
}

func (c *composedCluster) upgrade(t *testing.T) {
	must(t, os.Setenv("QUORD_IMAGE", current.image()))
	for _, node := range c.nodes {
		sh(t, "docker-compose exec %s quord probe expendable --wait 10m && docker-compose up -d %[1]s", node)
	}
}

func (c *composedCluster) addFourth(t *testing.T) {
	addService(t, "quord4", `<<: *node, command: [serve, --advertise, quord4], volumes: ["quord4:/data"]`)
	c.nodes = append(c.nodes, "quord4")
}

func (c *composedCluster) removeFourth(t *testing.T) {
	sh(t, "docker-compose exec quord1 quord leave --addr quord4")
	sh(t, "docker-compose down --volumes quord4")
	c.nodes = c.nodes[:3]
}

func (c *composedCluster) loseDisk(t *testing.T) {
	sh(t, "docker-compose kill quord3; docker-compose down --volumes quord3; docker-compose up -d quord3")
}

func (c *composedCluster) backup(t *testing.T, destination string) {
	sh(t, "docker-compose exec %s quord1 quord backup %s --keep 7", storageFlags(), destination)
}

func (c *composedCluster) archive(t *testing.T, destination string) {
	addService(t, "archive", fmt.Sprintf(`image: %s, restart: unless-stopped, command: [backup, %q, --follow, --addr, quord1], environment: [QUORD_PASSWORD, "%s"]`,
		current.image(), destination, strings.Join(storageVariables, `", "`)))
}

func (c *composedCluster) remove(t *testing.T) { sh(t, "docker-compose down") }
