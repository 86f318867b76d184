//go:build soak && linux

package packaged

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// network is a bridge with containers, and their names.
type network struct {
	t          *testing.T
	image      *image
	containers []*container
	aliases    map[string]*container // further names
}

// container is a process in the unpacked image. Its files outlive the process.
type container struct {
	*network
	host      string // the only name by which others find it
	args, env []string
	root, log string
	user      string // "" is that of the image

	ip      string // a new one at each start
	process *exec.Cmd
}

// starts counts the starts of containers, to number their addresses.
var starts int

func newNetwork(t *testing.T) *network { return newNetworkOf(t, loadImage(t, "")) }

func newNetworkOf(t *testing.T, im *image) *network {
	n := &network{t: t, image: im}
	run(t, "ip", "link", "add", "name", "pods", "up", "type", "bridge")
	run(t, "ip", "address", "add", "10.77.0.254/24", "dev", "pods")
	t.Cleanup(func() {
		n.kill(n.containers...)
		run(t, "ip", "link", "delete", "pods")
		for _, c := range n.containers {
			if t.Failed() {
				t.Logf("the end of the log of %s:\n%s", c.host, run(t, "tail", "-n", "15", c.log))
			}
		}
	})
	return n
}

func (n *network) add(host string, args, env []string) *container {
	c := &container{network: n, host: host, args: args, env: env, root: n.image.unpack(n.t), log: newDir(n.t) + "/log"}
	must(n.t, os.Mkdir(c.root+"/proc", 0o755))
	must(n.t, syscall.Mount("proc", c.root+"/proc", "proc", 0, ""))
	n.containers = append(n.containers, c)
	return c
}

// start gives containers their addresses, tells all others of them, and starts their processes.
func (n *network) start(containers ...*container) {
	t := n.t
	for _, c := range containers {
		starts++
		c.ip = fmt.Sprint("10.77.0.", starts)
		link := fmt.Sprint("veth", starts)
		run(t, "ip", "netns", "add", c.ip)
		run(t, "ip", "link", "add", "name", link, "up", "master", "pods", "type", "veth", "peer", "name", "eth0", "netns", c.ip)
		run(t, "ip", "-n", c.ip, "address", "add", c.ip+"/24", "dev", "eth0")
		run(t, "ip", "-n", c.ip, "link", "set", "eth0", "up")
		run(t, "ip", "-n", c.ip, "link", "set", "lo", "up")
	}
	n.writeHosts()
	for _, c := range containers {
		log, err := os.OpenFile(c.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		must(t, err)
		c.process = c.command(slices.Concat(n.image.Config.Entrypoint, c.args))
		c.process.Stdout, c.process.Stderr = log, log
		must(t, c.process.Start())
		must(t, log.Close())
	}
}

// writeHosts tells all containers the names in the network.
func (n *network) writeHosts() {
	hosts := "127.0.0.1 localhost\n"
	for _, c := range n.containers {
		hosts += c.ip + " " + c.host + "\n"
	}
	for name, c := range n.aliases {
		hosts += c.ip + " " + name + "\n"
	}
	for _, c := range n.containers {
		must(n.t, os.WriteFile(c.root+"/etc/hosts.new", []byte(hosts), 0o644))
		must(n.t, os.Rename(c.root+"/etc/hosts.new", c.root+"/etc/hosts"))
	}
}

// kill ends containers with SIGKILL, all at once. Each must have been running.
func (n *network) kill(containers ...*container) {
	containers = slices.DeleteFunc(slices.Clone(containers), func(c *container) bool { return c.process == nil })
	for _, c := range containers {
		must(n.t, c.process.Process.Kill())
	}
	for _, c := range containers {
		if err := c.process.Wait(); c.process.ProcessState.Exited() {
			n.t.Errorf("%s had ended by itself: %v", c.host, err)
		}
		c.process = nil
		run(n.t, "ip", "netns", "delete", c.ip)
	}
}

// dial connects to a container by its name, as a client elsewhere in the network does.
func (n *network) dial(ctx context.Context, kind, addr string) (net.Conn, error) {
	host, port, _ := strings.Cut(addr, ":")
	for _, c := range n.containers {
		if c.host == host {
			return new(net.Dialer).DialContext(ctx, kind, c.ip+":"+port)
		}
	}
	return nil, fmt.Errorf("the name %s does not resolve", host)
}

// command returns a command with the container's network, root, user and variables.
func (c *container) command(words []string) *exec.Cmd {
	chroot, err := exec.LookPath("chroot")
	must(c.t, err)
	cmd := exec.Command("ip", append([]string{"netns", "exec", c.ip, chroot, "--userspec=" + cmp.Or(c.user, c.image.Config.User), c.root}, words...)...)
	cmd.Env = slices.Concat(c.image.Config.Env, c.env)
	return cmd
}

// exec runs a command that must succeed in the container, and returns its output.
func (c *container) exec(words ...string) string {
	c.t.Helper()
	out, err := output(c.command(words))
	must(c.t, err)
	return out
}

// awaitHealthy waits until the cluster is healthy, with all containers as its members.
func (n *network) awaitHealthy() {
	n.t.Helper()
	eventually(n.t, func() error {
		out, err := output(n.containers[0].command([]string{"quord", "status"}))
		if err == nil && (!strings.HasPrefix(out, "healthy") || !strings.Contains(out, fmt.Sprintf(" %d up,", len(n.containers)))) {
			err = fmt.Errorf("the cluster says: %s", out)
		}
		return err
	})
}
