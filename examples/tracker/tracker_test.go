package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/rig"
	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/base/short"
)

func TestMain(m *testing.M) { rig.Main(m, main) }

// A seed announces itself once. Then the leader of its swarm dies, and a leecher still finds it, through another tracker.
func TestTwoClientsExchangeAFile(t *testing.T) {
	short.Skip(t, short.Program)
	t.Parallel()
	c, dir := rig.Cluster(t), t.TempDir()
	file := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(file) // it never fails
	rig.Must(t, os.WriteFile(filepath.Join(dir, "file"), file, 0o644))
	first := rig.Serve(t, rig.Prefer(c, c.Nodes[0]))
	torrent := filepath.Join(dir, "file.torrent")
	if out, err := exec.Command("mktorrent", "-a", first+"/announce", "-o", torrent, filepath.Join(dir, "file")).CombinedOutput(); err != nil {
		t.Fatalf("mktorrent (`make examples` installs it): %v\n%s", err, out)
	}
	seed := aria2(t, "--dir", dir, "--check-integrity", "--seed-ratio=0", "--bt-tracker-interval=3600", torrent)
	rig.Must(t, seed.Start())
	t.Cleanup(func() { t.Log("the seed:", seed.Wait()) })

	db := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr})
	defer db.Close()
	var swarms []string
	rig.Eventually(t, func() (err error) {
		if swarms, err = db.Keys(t.Context(), "swarm:*:seeds").Result(); len(swarms) != 1 {
			return errors.Join(err, errors.New("the seed has not announced itself"))
		}
		return nil
	})
	leader := rig.Leader(t, c, swarms[0])
	second := rig.Serve(t, rig.Prefer(c, leader))
	rig.Must(t, leader.Kill())

	into := t.TempDir()
	leecher := aria2(t, "--dir", into, "--seed-time=0", "--bt-exclude-tracker=*", "--bt-tracker="+second+"/announce", torrent)
	if out, err := leecher.CombinedOutput(); err != nil {
		t.Fatalf("the leecher: %v\n%s", err, out)
	}
	if got, err := os.ReadFile(filepath.Join(into, "file")); !bytes.Equal(got, file) {
		t.Errorf("the leecher has another file, of %d bytes (%v)", len(got), err)
	}
}

func aria2(t *testing.T, args ...string) *exec.Cmd {
	addr, err := freeport.Addr()
	rig.Must(t, err)
	_, port, err := net.SplitHostPort(addr)
	rig.Must(t, err)
	common := []string{"--conf-path=aria2.conf", "--listen-port=" + port, fmt.Sprint("--stop-with-process=", os.Getpid())}
	return exec.CommandContext(rig.Within(t), "aria2c", append(common, args...)...)
}

// The replies are those of BEP 3 and BEP 23, also from an embedded node.
func TestAnnouncements(t *testing.T) {
	t.Parallel()
	url := rig.Serve(t) + "/announce?info_hash=" + strings.Repeat("%FF", 20)
	reply := func(seeds, leechers int, peers string) string {
		return fmt.Sprintf("d8:completei%de10:incompletei%de8:intervali60e5:peers%s6:peers60:e", seeds, leechers, peers)
	}
	for _, step := range [][2]string{
		{"&port=1&left=0&ip=127.0.0.9", reply(1, 0, "0:")},
		{"&port=2&left=5", reply(1, 1, "6:\x7f\x00\x00\x01\x00\x01")},
		{"&port=1&left=0", reply(1, 1, "6:\x7f\x00\x00\x01\x00\x02")},
		{"&port=2&left=0&event=completed", reply(2, 0, "0:")},
		{"&port=1&left=0&event=stopped", reply(1, 0, "0:")},
		{"&port=65536", "d14:failure reason37:port must be a number from 1 to 65535e"},
		{"x&port=1", "d14:failure reason28:info_hash must have 20 bytese"},
	} {
		if got := rig.Get(url + step[0]); got != "200 "+step[1] {
			t.Errorf("%s: %q, want %q", step[0], got, step[1])
		}
	}
}
