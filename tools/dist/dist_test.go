package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/zip"
)

func TestOnlyAReleaseIsReplaced(t *testing.T) {
	dir := t.TempDir()
	check := func(name, content string, ok bool) {
		t.Helper()
		if err := writeTree(dir, []file{{name: name, content: []byte(content)}}); err != nil {
			t.Fatal(err)
		}
		if err := checkReplaceable(dir); (err == nil) != ok {
			t.Errorf("with %s: %v", name, err)
		}
	}
	check("quord.deb", "", false)
	check(checksums, "00  quord.deb\n", true)
	check("notes", "", false)
	if err := checkReplaceable(filepath.Join(dir, "new")); err != nil {
		t.Error(err)
	}
}

func TestDockerfileRunsAsTheImageDoes(t *testing.T) {
	text, err := os.ReadFile("../../deploy/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), "for name in "+strings.Join(redisNames, " ")+";") {
		t.Errorf("the Dockerfile does not give the binary the names %q", redisNames)
	}
	_, redis, _ := strings.Cut(string(text), "FROM scratch AS redis\n")
	redis, plain, _ := strings.Cut(redis, "FROM scratch\n")
	wantConfig(t, plain, imageConfig())
	wantConfig(t, redis, redisImageConfig())
}

// wantConfig compares a stage of the Dockerfile with the configuration of an image.
func wantConfig(t *testing.T, stage string, c v1.Config) {
	got := map[string][]string{}
	for line := range strings.Lines(stage) {
		instruction, rest, _ := strings.Cut(line, " ")
		var words []string
		if json.Unmarshal([]byte(rest), &words) != nil {
			words = strings.Fields(rest)
		}
		got[instruction] = words
	}
	var ports []string
	for port := range c.ExposedPorts {
		ports = append(ports, strings.TrimSuffix(port, "/tcp"))
	}
	slices.Sort(ports)
	slices.Sort(got["EXPOSE"])
	for instruction, want := range map[string][]string{
		"USER": {c.User}, "ENV": c.Env, "EXPOSE": ports, "VOLUME": slices.Collect(maps.Keys(c.Volumes)), "ENTRYPOINT": c.Entrypoint, "CMD": c.Cmd,
		"WORKDIR": strings.Fields(c.WorkingDir),
	} {
		if !slices.Equal(got[instruction], want) {
			t.Errorf("%s is %q, but the image has %q", instruction, got[instruction], want)
		}
	}
}

// The health check of a container finds redis-cli through a link.
func TestArchivesKeepLinks(t *testing.T) {
	var archive bytes.Buffer
	if err := new(release).pack(&archive, []file{{name: "redis-cli", link: "quord"}}); err != nil {
		t.Fatal(err)
	}
	if h, err := tar.NewReader(&archive).Next(); err != nil || h.Typeflag != tar.TypeSymlink || h.Linkname != "quord" {
		t.Errorf("got %+v, %v", h, err)
	}
}

// `go install PACKAGE@VERSION` refuses a module with replacements, and one with names of files that some system forbids.
func TestGoCanInstallTheModule(t *testing.T) {
	if testing.Short() { // it needs git and a clone
		t.Skip("not with -short: runs an outside program")
	}
	t.Chdir("../..")
	text, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if mod, err := modfile.Parse("go.mod", text, nil); err != nil || len(mod.Replace)+len(mod.Exclude) > 0 {
		t.Errorf("go.mod is invalid, or replaces or excludes modules: %v", err)
	}
	names, err := output(nil, "git", "ls-files", "-z")
	if err != nil {
		t.Fatal(err)
	}
	var files []zip.File
	for name := range strings.SplitSeq(strings.TrimSuffix(names, "\x00"), "\x00") {
		files = append(files, trackedFile(name))
	}
	if _, err := zip.CheckFiles(files); err != nil {
		t.Error(err)
	}
}

// trackedFile implements zip.File.
type trackedFile string

func (f trackedFile) Path() string                 { return string(f) }
func (f trackedFile) Lstat() (os.FileInfo, error)  { return os.Lstat(string(f)) }
func (f trackedFile) Open() (io.ReadCloser, error) { return os.Open(string(f)) }

// A reader of the installed manual can follow its links, also those out of doc, but the package does not get the whole source.
func TestTheManualHasItsLinks(t *testing.T) {
	t.Chdir("../..")
	files, err := manual()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"doc/adr/README.md": true, "examples/README.md": true, "deploy/Dockerfile": true, "go.sum": false} {
		if slices.ContainsFunc(files, func(f file) bool { return f.name == name }) != want {
			t.Errorf("the manual should have %s: %t", name, want)
		}
	}
}
