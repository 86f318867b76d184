//go:build soak && linux

package packaged

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
)

func TestDeb(t *testing.T) {
	deb := released(t, "*_"+runtime.GOARCH+".deb")
	run(t, "dpkg", "--install", deb)
	t.Run("units", testUnits)
	t.Run("links", testLinks)
	t.Run("completion", testCompletion)
	t.Run("node and backup", testServices)
	t.Run("main job", testMainJob)

	// Neither an upgrade nor a removal loses what the operator has written or stored.
	settings := read(t, "/etc/quord/quord.yaml") + "zone: a\n"
	must(t, os.WriteFile("/etc/quord/quord.yaml", []byte(settings), 0))
	run(t, "dpkg", "--install", deb)
	if got := read(t, "/etc/quord/quord.yaml"); got != settings {
		t.Errorf("the settings after an upgrade:\n%s", got)
	}
	run(t, "dpkg", "--purge", "quord")
	for name, stays := range map[string]bool{"/usr/bin/quord": false, "/etc/quord": false, "/var/lib/quord/node.key": true} {
		if _, err := os.Stat(name); (err == nil) != stays {
			t.Errorf("after the purge, %s exists: %t", name, err == nil)
		}
	}
}

func testUnits(t *testing.T) {
	for _, unit := range []string{"quord.service", "quord-backup.service", "quord-backup.timer", "quord-archive.service", "quord-standby.service"} {
		if said := run(t, "systemd-analyze", "verify", unitDir+unit); strings.Contains(said, "quord") {
			t.Errorf("systemd-analyze warns: %s", said)
		}
	}
	for _, unit := range []string{"quord.service", "quord-backup.service", "quord-archive.service", "quord-standby.service"} {
		run(t, "systemd-analyze", "security", "--offline=true", "--threshold=20", unitDir+unit) // an exposure of 2.0 of 10
	}
	for unit, target := range map[string]string{"quord.service": "multi-user", "quord-backup.timer": "timers", "quord-archive.service": "multi-user"} {
		link := "/etc/systemd/system/" + target + ".target.wants/" + unit
		if _, err := os.Lstat(link); err == nil {
			t.Errorf("the installation has enabled %s", unit)
		}
		run(t, "systemctl", "--root=/", "enable", unit)
		_, err := os.Stat(link)
		must(t, err)
	}
}

// The installed pages must not link to files that only the repository has.
func testLinks(t *testing.T) {
	pages, err := filepath.Glob("/usr/share/doc/quord/doc/*.md")
	must(t, err)
	found := 0
	for _, page := range pages {
		for _, link := range regexp.MustCompile(`\]\(([\w./-]+)[#)]`).FindAllStringSubmatch(read(t, page), -1) {
			found++
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), link[1])); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
	if found == 0 {
		t.Errorf("none of %d pages links to a file", len(pages))
	}
}

func testCompletion(t *testing.T) {
	got := run(t, "bash", "-c", `. /usr/share/bash-completion/bash_completion; . /usr/share/bash-completion/completions/quord
		COMP_WORDS=(quord stat) COMP_CWORD=1 COMP_LINE='quord stat' COMP_POINT=10; __start_quord 2>/dev/null; echo "${COMPREPLY[@]}"`)
	if got != "status" {
		t.Errorf("bash completes `quord stat` to %q", got)
	}
}

func testServices(t *testing.T) {
	must(t, os.WriteFile("/etc/quord/env", []byte(read(t, "/etc/quord/env")+"QUORD_PASSWORD=secret\n"), 0))
	node := newService(t, "quord.service")
	var log strings.Builder
	node.Stdout, node.Stderr = &log, &log
	must(t, node.Start())
	if _, err := output(exec.Command("quord", "probe", "servingz", "--wait", "2m")); err != nil {
		_ = node.Process.Kill() // it may have ended
		t.Fatalf("%v\n%v\n%s", err, node.Wait(), &log)
	}
	c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{"127.0.0.1:26379"}, Password: "secret"})
	defer c.Close()
	must(t, c.Set(t.Context(), "greeting", "hello", 0).Err())

	backup := newService(t, "quord-backup.service")
	_, err := output(backup.Cmd)
	must(t, err)
	backup.checkCalls(t)
	run(t, "quord", "verify-backup", "/var/backups/quord")

	pid, err := strconv.Atoi(c.InfoMap(t.Context(), "server").Item("Server", "process_id"))
	must(t, err)
	must(t, syscall.Kill(pid, syscall.SIGTERM))
	if err := node.Wait(); err != nil {
		t.Fatalf("after SIGTERM: %v\n%s", err, &log)
	}
	if calls := node.checkCalls(t); !slices.Contains(calls, "adjtimex") {
		t.Errorf("the trace lacks adjtimex: %v", calls)
	}
	if owner := run(t, "stat", "--format=%U", "/var/lib/quord/node.key"); owner != "quord" {
		t.Errorf("the data belongs to %s", owner)
	}
}

func testMainJob(t *testing.T) {
	cmd := exec.Command(filepath.Join(scratch, "e2e"), "-test.v", "-test.timeout", "20m", "-test.run", "^TestMainJob$")
	cmd.Dir, cmd.Env = "../e2e", append(os.Environ(), "QUORD_BINARY=/usr/bin/quord")
	var report strings.Builder
	cmd.Stdout = io.MultiWriter(&report, t.Output())
	cmd.Stderr = cmd.Stdout
	must(t, cmd.Run())
	if !strings.Contains(report.String(), "--- PASS: TestMainJob") {
		t.Error("the main job has not run")
	}
}
