//go:build soak && linux

package places

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/bucket/mocks3"
	"github.com/quorddb/quord/test/workload"
)

var (
	placeName = flag.String("place", "", "systemd, podman or kubernetes")
	chosen    = flag.String("steps", "", "some of kill,upgrade,grow,disk,backup,standby,remove,redis (default all)")
)

// The secrets of all clusters for which the operator chooses them.
const (
	password = "secret"
	token    = "quord1-5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a"
)

// place runs clusters.
type place interface {
	// three installs a cluster of three nodes.
	three(t *testing.T, r release) mainCluster
	// single installs an empty cluster of one node, of the current release.
	single(t *testing.T, name string) singleCluster
	// replaceRedis runs Quord where the place's usual files start a Redis.
	replaceRedis(t *testing.T)
	// saveLogs puts the logs of the nodes into /var/log, as far as it can.
	saveLogs()
}

// mainCluster has the tasks of the manual that differ between the places. They need not wait for their results.
type mainCluster interface {
	// urls returns the addresses for clients, with the password.
	urls() []string
	// awaitReady returns when the place's own checks pass for all nodes.
	awaitReady(t *testing.T)
	// upgrade replaces the nodes one by one with those of the current release.
	upgrade(t *testing.T)
	addFourth(t *testing.T)
	removeFourth(t *testing.T)
	// loseDisk starts the third node again without its data.
	loseDisk(t *testing.T)
	backup(t *testing.T, destination string)
	archive(t *testing.T, destination string)
	remove(t *testing.T)
}

type singleCluster interface {
	url() string
	// follow makes the cluster a standby, by a follower that the place supervises.
	follow(t *testing.T, source string)
	// restartFollower starts the follower again after the promotion, and returns when its log has the refusal.
	restartFollower(t *testing.T)
	remove(t *testing.T)
}

// refusal is what a follower says about a cluster that is no standby any more.
const refusal = "this cluster was promoted"

var places = map[string]func(*testing.T) place{"systemd": newMachines, "podman": newPodman, "kubernetes": newKubernetes}

// story is the life of one cluster.
type story struct {
	place place
	main  mainCluster
	load  *load
}

// Each task of the manual works, and loses no write.
func TestStory(t *testing.T) {
	var s story
	steps := []struct {
		name string
		run  func(*testing.T)
	}{
		{"kill", s.kill}, {"upgrade", s.upgrade}, {"grow", s.grow}, {"disk", s.disk}, {"backup", s.backup}, {"standby", s.standby}, {"remove", s.remove},
	}
	names := []string{"redis"}
	for _, step := range steps {
		names = append(names, step.name)
	}
	wanted := names
	if *chosen != "" {
		wanted = strings.Split(*chosen, ",")
	}
	if places[*placeName] == nil || slices.ContainsFunc(wanted, func(name string) bool { return !slices.Contains(names, name) }) {
		t.Fatalf("want -place systemd, podman or kubernetes, and -steps with some of %v", names)
	}
	startStorage(t)
	// The operator's own machine has the new binary.
	sh(t, "tar -xf %s -C /var/lib --strip-components=1", current.file("quord_VERSION_linux_ARCH.tar.gz"))
	s.place = places[*placeName](t)
	t.Cleanup(func() {
		if t.Failed() {
			s.place.saveLogs()
		}
	})
	if slices.Contains(wanted, "redis") {
		t.Run("redis", s.place.replaceRedis)
	}
	if *chosen == "redis" {
		return
	}
	first := current
	if slices.Contains(wanted, "upgrade") {
		first = last
	}
	s.main = s.place.three(t, first)
	s.settle(t, 3)
	s.load = startLoad(t, s.main.urls())
	s.load.awaitWrites(t)
	for _, step := range steps {
		if slices.Contains(wanted, step.name) && !t.Run(step.name, step.run) {
			return
		}
	}
	if !slices.Contains(wanted, "remove") {
		s.load.verify(t, s.main.urls()...)
	}
}

// storageHost is the address of the sandbox itself, which all nodes reach.
const storageHost = "10.99.0.1"

// storageVariables lead a client to the S3 storage.
var storageVariables = []string{
	"AWS_ENDPOINT_URL=http://" + storageHost + ":9000", "AWS_REGION=here", "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=secret",
}

func startStorage(t *testing.T) {
	inner, err := url.Parse(mocks3.Start(t).Variable("AWS_ENDPOINT_URL"))
	must(t, err)
	listener, err := net.Listen("tcp", storageHost+":9000")
	must(t, err)
	server := http.Server{Handler: httputil.NewSingleHostReverseProxy(inner)}
	go func() { _ = server.Serve(listener) }() // it ends with Close
	t.Cleanup(func() { server.Close() })
	for _, variable := range storageVariables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func urlOf(host string, port int) string {
	return fmt.Sprintf("redis://:%s@%s:%d", password, host, port)
}

// operator is quord on the operator's own machine.
const operator = "/var/lib/quord"

// quord returns the operator's command for the first node.
func (s *story) quord() string { return "QUORD_NODE=" + s.main.urls()[0] + " " + operator }

// members returns the nodes of the cluster.
func (s *story) members(t *testing.T) []admin.Node {
	var ring admin.Ring
	must(t, json.Unmarshal([]byte(await(t, "%s ring --json", s.quord())), &ring))
	return ring.Nodes
}

// awaitStatus waits until the status has a property.
func (s *story) awaitStatus(t *testing.T, has func(admin.Status) bool) {
	t.Helper()
	eventually(t, func() error {
		var status admin.Status
		text, err := try(s.quord() + " status --json")
		if err == nil && (json.Unmarshal([]byte(text), &status) != nil || !has(status)) {
			err = fmt.Errorf("the status is still %s", text)
		}
		return err
	})
}

// settle waits until the cluster is healthy with so many nodes, and takes the writes of the load.
func (s *story) settle(t *testing.T, nodes int) {
	t.Helper()
	s.main.awaitReady(t)
	s.awaitStatus(t, func(status admin.Status) bool { return status.Healthy && status.Nodes == admin.NodeCounts{Up: nodes} })
	if s.load != nil {
		s.load.awaitWrites(t)
	}
}

// killAndAwaitRestart kills the first n processes of a verb, and waits until the place has started as many.
func killAndAwaitRestart(t *testing.T, verb string, n int) {
	t.Helper()
	before := running(verb)
	if len(before) < n {
		t.Fatalf("%d processes run quord %s, want %d", len(before), verb, n)
	}
	for _, pid := range before[:n] {
		must(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	eventually(t, func() error {
		if started := slices.DeleteFunc(running(verb), func(pid int) bool { return slices.Contains(before, pid) }); len(started) < n {
			return fmt.Errorf("of %d killed processes of quord %s, %d run again", n, verb, len(started))
		}
		return nil
	})
}

func (s *story) kill(t *testing.T) {
	for _, n := range []int{1, 3} {
		killAndAwaitRestart(t, "serve", n)
		s.settle(t, 3)
	}
}

func (s *story) upgrade(t *testing.T) {
	s.main.upgrade(t)
	s.settle(t, 3)
	var upgrade admin.Upgrade
	s.awaitStatus(t, func(status admin.Status) bool {
		upgrade = status.Upgrade
		return !slices.ContainsFunc(upgrade.Nodes, func(n admin.NodeVersion) bool { return !strings.HasPrefix(n.Version, "v"+string(current)) })
	})
	sh(t, "%s set format %d", s.quord(), upgrade.NewestFormat)
	s.awaitStatus(t, func(status admin.Status) bool { return status.Upgrade.NextStep == "" })
	s.settle(t, 3)
	// All nodes must start from what both releases have written.
	killAndAwaitRestart(t, "serve", 3)
	s.settle(t, 3)
}

func (s *story) grow(t *testing.T) {
	s.main.addFourth(t)
	s.settle(t, 4)
	// Without more tablets, the fourth node might have nothing to hand over.
	sh(t, "%s split 0", s.quord())
	s.settle(t, 4)
	s.main.removeFourth(t)
	s.settle(t, 3)
}

func (s *story) disk(t *testing.T) {
	before := s.members(t)
	s.main.loseDisk(t)
	var lost string
	eventually(t, func() error {
		now := s.members(t)
		for _, n := range now {
			if len(now) == 4 && n.State == "down" && slices.ContainsFunc(before, func(b admin.Node) bool { return b.ID == n.ID }) {
				lost = n.ID
				return nil
			}
		}
		return fmt.Errorf("want a new member, and an old one that is down: %+v", now)
	})
	sh(t, "%s remove %s", s.quord(), lost)
	s.settle(t, 3)
}

func (s *story) backup(t *testing.T) {
	const destination = mocks3.Place + "/daily"
	before := counts(t, s.main.urls()[0])
	s.main.backup(t, destination)
	await(t, "%s verify-backup %s", operator, destination)
	after := counts(t, s.main.urls()[0])
	target := s.place.single(t, "restored")
	sh(t, "%s restore %s --addr %s", operator, destination, target.url())
	for i, restored := range counts(t, target.url()) {
		if restored < before[i] || restored > after[i] {
			t.Errorf("counter %d was %d before the backup and %d after it, but is restored as %d", i, before[i], after[i], restored)
		}
	}
	target.remove(t)
	s.settle(t, 3)
}

func (s *story) standby(t *testing.T) {
	const archive = mocks3.Place + "/archive"
	sh(t, "%s set history 1h", s.quord())
	s.main.archive(t, archive)
	standby := s.place.single(t, "standby")
	standby.follow(t, archive)
	awaitFollowing := func() {
		s.load.awaitWrites(t)
		source := counts(t, s.main.urls()[0])
		eventually(t, func() error {
			for i, copied := range counts(t, standby.url()) {
				if copied < source[i] {
					return fmt.Errorf("counter %d is %d at the standby, and was %d at its source", i, copied, source[i])
				}
			}
			return nil
		})
	}
	awaitFollowing()
	killAndAwaitRestart(t, "backup", 1)
	killAndAwaitRestart(t, "standby", 1)
	client := workload.NewClient(standby.url(), 1)
	defer client.Close()
	if err := client.Set(t.Context(), "stray", "v", 0).Err(); err == nil || !strings.HasPrefix(err.Error(), "READONLY") {
		t.Errorf("a write to the standby gets %v", err)
	}
	awaitFollowing()

	s.load.stop()
	time.Sleep(2 * time.Second) // as the manual says
	t.Log(sh(t, "%s standby promote --addr %s", operator, standby.url()))
	s.load.verify(t, standby.url())
	s.followAgain(t, standby)
	standby.remove(t)
}

// followAgain lets the two clusters differ after the promotion. A follower that starts again must then change no key.
func (s *story) followAgain(t *testing.T, promoted singleCluster) {
	source, client := workload.NewClient(s.main.urls()[0], 1), workload.NewClient(promoted.url(), 1)
	defer source.Close()
	defer client.Close()
	must(t, client.MSet(t.Context(), "surplus", "own", "contested", "own").Err())
	must(t, source.MSet(t.Context(), "contested", "copied", "late", "copied").Err())
	time.Sleep(2 * time.Second) // until the archive has them
	before := counts(t, promoted.url())
	promoted.restartFollower(t)
	values, err := client.MGet(t.Context(), "surplus", "contested", "late").Result()
	must(t, err)
	if got, want := fmt.Sprint(values), "[own own <nil>]"; got != want {
		t.Errorf("after the restart of the follower, the keys are %s, want %s", got, want)
	}
	if after := counts(t, promoted.url()); after != before {
		t.Errorf("the restart of the follower has changed the counters from %v to %v", before, after)
	}
	must(t, client.Set(t.Context(), "writable", "v", 0).Err())
}

// remove also checks the counters for the last time.
func (s *story) remove(t *testing.T) {
	s.load.verify(t, s.main.urls()...)
	began := time.Now()
	s.main.remove(t)
	eventually(t, func() error {
		if len(running("serve"))+len(running("backup")) > 0 {
			return errors.New("a process of the cluster still runs")
		}
		return nil
	})
	t.Logf("all processes have ended after %.0fs", time.Since(began).Seconds())
}
