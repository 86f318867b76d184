// Command dist builds the files of a release: archives with static binaries, deb and rpm packages, images, the Helm chart,
// and their checksums. It needs only Go and git, except for the image with a shell (redis_image.go).
//
// Every time in the files is that of the commit.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/quorddb/quord/tools/revision"
)

// allTargets are the systems and processors for which Quord is built.
var allTargets = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64"}

// checksums is the name of the file that `sha256sum --check` reads.
const checksums = "SHA256SUMS"

func main() {
	root := flag.String("root", ".", "the `directory` of the repository; -out is relative to it")
	out := flag.String("out", "dist", "the `directory` for the files; it replaces an earlier release")
	version := flag.String("version", "", "the version, such as v1.2.3 (default: the tag of the commit, or the next release with the commit)")
	targets := flag.String("targets", strings.Join(allTargets, " "), "the systems and processors")
	pgo := flag.Bool("pgo", true, "use the compiler's profile, which takes minutes")
	trial := flag.Bool("trial", false, "build only the image that replaces Redis, for this machine; its default version is the next release")
	flag.Parse()
	if *trial && *version == "" {
		*version = revision.Next
	}
	if err := run(*root, *out, *version, strings.Fields(*targets), *pgo, *trial); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(root, out, version string, targets []string, pgo, trial bool) error {
	if err := os.Chdir(root); err != nil {
		return err
	}
	if len(targets) == 0 || slices.ContainsFunc(targets, func(t string) bool { return !slices.Contains(allTargets, t) }) {
		return fmt.Errorf("targets %q: allowed are %s", targets, strings.Join(allTargets, " "))
	}
	r, err := describe(version)
	if err != nil {
		return err
	}
	r.pgo = pgo
	if err := checkReplaceable(out); err != nil {
		return err
	}
	// The files appear together, when all are complete.
	out = filepath.Clean(out)
	if err := os.MkdirAll(filepath.Dir(out), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(out), ".dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	r.work, r.out = work, filepath.Join(work, "out")
	if err := os.Mkdir(r.out, 0o755); err != nil {
		return err
	}
	if trial {
		err = r.buildTrial()
	} else {
		err = r.build(slices.Compact(slices.Sorted(slices.Values(targets))))
	}
	if err != nil {
		return err
	}
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	fmt.Printf("dist: quord %s is in %s\n", r.version, out)
	if trial {
		fmt.Printf("\nLoad it:\n    docker load -i %s\nThen change one line of your Compose file:\n    image: %s\n",
			filepath.Join(out, r.dockerArchive(redisImage, runtime.GOARCH)), r.tag(redisImage))
	}
	return os.Rename(r.out, out)
}

// checkReplaceable returns an error if a directory has anything but the files of a release.
func checkReplaceable(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	sums, _ := os.ReadFile(filepath.Join(dir, checksums)) // without it, no file belongs to a release
	for _, e := range entries {
		if e.Name() != checksums && !strings.Contains(string(sums), "  "+e.Name()+"\n") {
			return fmt.Errorf("%s has %s, which belongs to no release: move it, or choose another directory", dir, e.Name())
		}
	}
	return err
}

func (r *release) build(targets []string) error {
	var linux []binary
	for _, target := range targets {
		fmt.Println("dist: building", target)
		b, err := r.compile(target)
		if err != nil {
			return err
		}
		if err := r.writeArchive(b); err != nil {
			return err
		}
		if b.system == "linux" {
			linux = append(linux, b)
			if err := errors.Join(r.writePackage(b, "deb"), r.writePackage(b, "rpm")); err != nil {
				return err
			}
		}
	}
	if len(linux) > 0 {
		if err := errors.Join(r.writeImages(plainImage, linux), r.writeChart()); err != nil {
			return err
		}
	}
	if len(linux) > 0 && hasShells(linux) {
		if err := errors.Join(r.writeImages(redisImage, linux), r.writeShellSource(linux)); err != nil {
			return err
		}
	}
	return r.writeChecksums()
}

func (r *release) writeChecksums() error {
	files, err := readTree(r.out, "")
	if err != nil {
		return err
	}
	var sums []byte
	for _, f := range files {
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(f.content), f.name)
	}
	return os.WriteFile(filepath.Join(r.out, checksums), sums, 0o644)
}
