//go:build soak && linux

package packaged

import (
	"debug/elf"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestChecksumsAreRight(t *testing.T) {
	cmd := exec.Command("sha256sum", "--check", "--strict", "SHA256SUMS")
	cmd.Dir = *distDir
	out, err := output(cmd)
	must(t, err)
	files, err := filepath.Glob(filepath.Join(*distDir, "quord*"))
	if err != nil || len(files) != strings.Count(out, ": OK") {
		t.Errorf("the release has %v (%v), and these have checksums:\n%s", files, err, out)
	}
}

// The licence of the image's shell demands its source.
func TestTheReleaseHasTheSourceOfBusyBox(t *testing.T) {
	if list := run(t, "tar", "-tf", released(t, "*.busybox-source.tar")); !strings.Contains(list, "/busybox_") || !strings.Contains(list, "/glibc_") {
		t.Errorf("the archive has:\n%s", list)
	}
}

func TestArchiveHasAStaticBinary(t *testing.T) {
	archive, dir := released(t, "*_linux_"+runtime.GOARCH+".tar.gz"), newDir(t)
	run(t, "tar", "-xf", archive, "-C", dir, "--strip-components=1")
	program, err := elf.Open(dir + "/quord")
	must(t, err)
	defer program.Close()
	if program.Section(".interp") != nil {
		t.Error("the binary needs a dynamic loader")
	}
	if got, want := run(t, dir+"/quord", "version"), "quord v"+strings.Split(filepath.Base(archive), "_")[1]+"\n"; !strings.HasPrefix(got, want) {
		t.Errorf("the version is %q, want %q", got, want)
	}
	if licences := read(t, dir+"/LICENSES"); !strings.Contains(licences, "==== go.etcd.io/raft") {
		t.Error("the licences of the dependencies are missing")
	}
}

func TestRPMHasTheFilesAndTheirOwners(t *testing.T) {
	rpm := released(t, "*."+run(t, "uname", "-m")+".rpm")
	run(t, "rpm", "--checksig", "--nosignature", rpm)
	files := run(t, "rpm", "-qp", "--queryformat", "[%{FILENAMES} %{FILEMODES:perms} %{FILEUSERNAME}:%{FILEGROUPNAME} %{FILEFLAGS:fflags}\n]", rpm)
	for _, want := range []string{
		"/usr/bin/quord -rwxr-xr-x root:root", "/etc/quord/quord.yaml -rw-r----- root:quord cn", "/etc/quord/env -rw------- root:root cn",
		"/var/lib/quord drwx------ quord:quord", "/usr/lib/systemd/system/quord.service -rw-r--r--",
		"/usr/lib/systemd/system/quord-backup.timer -rw-r--r--", "/usr/share/zsh/site-functions/_quord -rw-r--r--",
	} {
		if !strings.Contains(files, want) {
			t.Errorf("%q is missing in\n%s", want, files)
		}
	}
	if scripts := run(t, "rpm", "-qp", "--scripts", rpm); !strings.Contains(scripts, "useradd") {
		t.Errorf("no script makes the user:\n%s", scripts)
	}
}
