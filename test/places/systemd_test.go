//go:build soak && linux

package places

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/workload"
)

// machines is a network of small Debians, which systemd-nspawn boots.
type machines struct{ all []*machine }

type machine struct {
	name, ip string
	init     string // the id of its systemd in the sandbox
}

func newMachines(t *testing.T) place {
	sh(t, "ip link add machines up type bridge; ip address add 10.0.0.254/24 dev machines")
	return &machines{}
}

// boot starts a new machine with an address. It has the releases in /mnt.
func (p *machines) boot(t *testing.T, number int) *machine {
	m := &machine{name: fmt.Sprint("machine", number), ip: fmt.Sprint("10.0.0.", number)}
	sh(t, `name=%s; mkdir -p /var/lib/$name/{root,changes,work}; cd /var/lib/$name
		mount -t overlay -o lowerdir=%s,upperdir=$PWD/changes,workdir=$PWD/work overlay root
		: >root/etc/machine-id; echo $name >root/etc/hostname; cp /etc/resolv.conf root/etc
		rm root/etc/systemd/system/multi-user.target.wants/redis-server.service
		ip netns add $name
		ip link add $name up master machines type veth peer name eth0 netns $name
		ip -n $name address add %s/24 dev eth0
		ip -n $name link set eth0 up
		ip -n $name link set lo up
		ip -n $name route add %s via 10.0.0.254`, m.name, filepath.Join(root, "bin/tools/debian"), m.ip, storageHost)
	// Each systemd needs a control group of its own. Root may lack the right to raise the limit of files.
	nspawn := daemon(t, m.name, `name=%s
		for tree in $(findmnt -nro TARGET -t cgroup2; findmnt -nro TARGET -t cgroup -O name=systemd); do mkdir -p $tree/$name; echo 0 >$tree/$name/cgroup.procs; done
		exec systemd-nspawn --boot --directory /var/lib/$name/root --machine $name --register=no --keep-unit --console=read-only --resolv-conf=off \
			--link-journal=no --network-namespace-path /run/netns/$name --rlimit=NOFILE=$(ulimit -Hn) --bind-ro %s:/mnt`, m.name, releasesDir)
	m.init = await(t, "pgrep --parent %d --exact systemd", nspawn)
	await(t, "%s", m.command("systemctl is-active multi-user.target"))
	p.all = append(p.all, m)
	return m
}

// command returns the sandbox's command that runs a script on the machine.
func (m *machine) command(script string) string {
	return fmt.Sprintf("nsenter --all --target %s env -i PATH=/usr/sbin:/usr/bin bash -ec %s", m.init, quote(script))
}

func (m *machine) sh(t *testing.T, format string, args ...any) string {
	t.Helper()
	script := fmt.Sprintf(format, args...)
	return runLogged(t, m.name+": "+script, m.command(script))
}

// appendTo adds lines to a file of the machine.
func (m *machine) appendTo(t *testing.T, file string, lines ...string) {
	t.Helper()
	m.sh(t, "echo %s >>%s", quote(strings.Join(lines, "\n")), file)
}

func (m *machine) installPackage(t *testing.T, r release) {
	t.Helper()
	deb := "/mnt" + strings.TrimPrefix(r.file("quord_VERSION_ARCH.deb"), releasesDir)
	m.sh(t, "apt install -y --no-install-recommends -o Dpkg::Options::=--force-confold %s", deb)
}

// install takes the four steps of the manual.
func (m *machine) install(t *testing.T, r release, join string) {
	m.installPackage(t, r)
	m.appendTo(t, "/etc/quord/env", "QUORD_PASSWORD="+password, "QUORD_TOKEN="+token)
	m.sh(t, `sed -i "s/127.0.0.1/%s/; s/^#init/init/; s/^#join:.*/join: %s/" /etc/quord/quord.yaml`, m.ip, join)
	m.sh(t, "systemctl enable systemd-time-wait-sync.service; systemctl enable --now quord")
}

func (m *machine) probe(t *testing.T, check string) {
	t.Helper()
	m.sh(t, "quord probe %s --http-addr %s:7379 --wait 10m", check, m.ip)
}

func (m *machine) url() string { return urlOf(m.ip, 6379) }

func (m *machine) follow(t *testing.T, source string) {
	m.appendTo(t, "/etc/quord/standby.env", append([]string{"STANDBY_SOURCE=" + source, `STANDBY_FLAGS="--users --keyspaces"`}, storageVariables...)...)
	m.sh(t, "systemctl enable --now quord-standby.service")
}

// restartFollower then disables the unit, as the manual says. The unit may count as failed if that interrupts one of its attempts.
func (m *machine) restartFollower(t *testing.T) {
	m.sh(t, "systemctl restart quord-standby.service")
	await(t, "%s", m.command("journalctl | grep "+quote(refusal)))
	m.sh(t, "systemctl disable --now quord-standby.service; systemctl reset-failed quord-standby.service || true")
}

// remove also checks that no unit has failed, and that the data stays.
func (m *machine) remove(t *testing.T) {
	if failed := m.sh(t, "systemctl list-units --failed --no-legend quord\\*"); failed != "" {
		t.Errorf("on %s: %s", m.name, failed)
	}
	m.sh(t, "apt purge -y quord; test -e /var/lib/quord/node.key")
}

func (p *machines) single(t *testing.T, _ string) singleCluster {
	m := p.boot(t, 10+len(p.all))
	m.install(t, current, m.ip)
	m.probe(t, "readyz")
	return m
}

func (p *machines) saveLogs() {
	for _, m := range p.all {
		_, _ = try(m.command("journalctl") + " >/var/log/" + m.name + ".journal") // the test has failed already
	}
}

// Debian's own unit, with its redis.conf and its filter of system calls, runs Quord. The keys of Redis are there, and Quord can save them.
func (p *machines) replaceRedis(t *testing.T) {
	m := p.boot(t, 100)
	m.sh(t, `printf "bind %s\nrequirepass %s\n" >>/etc/redis/redis.conf; systemctl start redis-server`, m.ip, password)
	client := workload.NewClient(m.url(), 1)
	defer client.Close()
	must(t, client.Set(t.Context(), "old", "of Redis", 0).Err())
	m.installPackage(t, current)
	m.sh(t, `systemctl stop redis-server; mkdir /etc/systemd/system/redis-server.service.d
		echo "[Service]
		ExecStart=
		ExecStart=/usr/bin/quord redis-server /etc/redis/redis.conf --supervised systemd --daemonize no
		ExecPaths=/usr/bin/quord" >/etc/systemd/system/redis-server.service.d/quord.conf
		systemctl daemon-reload; systemctl start redis-server`)
	// The unit has started only when the node accepts clients.
	m.sh(t, "redis-cli -h %s -a %s set new 'of Quord' | grep OK", m.ip, password)
	killAndAwaitRestart(t, "redis-server", 1)
	eventually(t, func() error {
		values, err := client.MGet(t.Context(), "old", "new").Result()
		if got := fmt.Sprint(values); err == nil && got != "[of Redis of Quord]" {
			t.Fatalf("the keys are %s", got)
		}
		return err
	})
	must(t, client.Save(t.Context()).Err())
	const stop = "systemctl stop redis-server; systemctl show redis-server | grep -x Result=success"
	m.sh(t, "systemctl start redis-server; "+stop)
	m.sh(t, "echo 'appendonly yes' >>/etc/redis/redis.conf; systemctl start redis-server")
	eventually(t, func() error { return client.Set(t.Context(), "last", "of Quord", 0).Err() })
	m.sh(t, stop+"; ls /var/lib/redis/appendonlydir/*.manifest")
}

// packagedCluster has a node on each of its machines.
type packagedCluster struct {
	place   *machines
	release release
	nodes   []*machine
}

func (p *machines) three(t *testing.T, r release) mainCluster {
	c := &packagedCluster{place: p, release: r}
	for range 3 {
		c.add(t)
	}
	return c
}

func (c *packagedCluster) add(t *testing.T) {
	m := c.place.boot(t, len(c.nodes)+1)
	m.install(t, c.release, "10.0.0.1,10.0.0.2,10.0.0.3")
	c.nodes = append(c.nodes, m)
}

func (c *packagedCluster) urls() (all []string) {
	for _, m := range c.nodes {
		all = append(all, m.url())
	}
	return all
}

func (c *packagedCluster) awaitReady(t *testing.T) {
	for _, m := range c.nodes {
		m.probe(t, "readyz")
	}
}

// upgrade also checks that an edited backup.env stays as it is, and that the daily backup works with it before the nodes restart.
func (c *packagedCluster) upgrade(t *testing.T) {
	c.release = current
	edited := c.nodes[2]
	edited.sh(t, `sed -i "s/^BACKUP_ADDR=.*/BACKUP_ADDR=%s:6379/; s/^BACKUP_KEEP=.*/BACKUP_KEEP=3/" /etc/quord/backup.env`, edited.ip)
	before := edited.sh(t, "cat /etc/quord/backup.env")
	for _, m := range c.nodes {
		m.installPackage(t, current)
	}
	if after := edited.sh(t, "cat /etc/quord/backup.env"); after != before || !strings.Contains(after, "BACKUP_KEEP=3") {
		t.Fatalf("backup.env was\n%s\nand is after the upgrade\n%s", before, after)
	}
	edited.sh(t, "systemctl start quord-backup.service; quord verify-backup /var/backups/quord")
	for _, m := range c.nodes {
		m.probe(t, "expendable")
		m.sh(t, "systemctl restart quord")
	}
}

func (c *packagedCluster) addFourth(t *testing.T) { c.add(t) }

// removeFourth also checks that the node stays down, even if its machine starts it again.
func (c *packagedCluster) removeFourth(t *testing.T) {
	m := c.nodes[3]
	m.sh(t, "QUORD_PASSWORD=%s quord leave --addr %s:6379", password, m.ip)
	await(t, "%s", m.command("systemctl show quord | grep -x ActiveState=inactive"))
	m.sh(t, "systemctl start quord")
	await(t, "%s", m.command("systemctl show quord | grep -x ActiveState=failed"))
	c.nodes = c.nodes[:3]
}

func (c *packagedCluster) loseDisk(t *testing.T) {
	c.nodes[2].sh(t, "systemctl kill --signal=KILL quord; systemctl stop quord; rm -r /var/lib/quord; systemctl start quord")
}

// backup does not wait for the night, but starts the unit of the timer.
func (c *packagedCluster) backup(t *testing.T, destination string) {
	c.nodes[0].appendTo(t, "/etc/quord/backup.env", append([]string{"BACKUP_DEST=" + destination}, storageVariables...)...)
	c.nodes[0].sh(t, "systemctl enable --now quord-backup.timer; systemctl start quord-backup.service")
}

// archive replaces the daily backup on the same machine.
func (c *packagedCluster) archive(t *testing.T, destination string) {
	c.nodes[0].appendTo(t, "/etc/quord/backup.env", append([]string{"BACKUP_DEST=" + destination}, storageVariables...)...)
	c.nodes[0].sh(t, "systemctl enable --now quord-archive.service")
}

func (c *packagedCluster) remove(t *testing.T) {
	for _, m := range c.nodes {
		m.remove(t)
	}
}
