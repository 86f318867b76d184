package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// binary is the result of a compilation.
type binary struct {
	system, arch string
	dir          string // it holds quord, LICENSES and completions/
}

const product = "./cmd/quord"

// environment returns the variables for the go command. Without cgo the binary is static, and needs no C compiler for
// another target. The levels of the processors are the lowest, whatever the user's environment says.
func environment(system, arch string) []string {
	return []string{"GOOS=" + system, "GOARCH=" + arch, "CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0"}
}

// compile builds the binary of a target, and puts the files that accompany it beside it.
func (r *release) compile(target string) (binary, error) {
	system, arch, _ := strings.Cut(target, "/")
	b := binary{system: system, arch: arch, dir: filepath.Join(r.work, system+"_"+arch)}
	profile := "off" // see PGO in the Makefile
	if r.pgo && arch == "amd64" {
		profile = product + "/amd64.pgo"
	}
	_, err := output(environment(system, arch), "go", "build", "-trimpath", "-buildvcs=false", "-pgo", profile, "-o", filepath.Join(b.dir, "quord"),
		"-ldflags", fmt.Sprintf("-s -w -X main.release=%s -X main.commit=%s", r.version, r.commit), product)
	if err != nil {
		return b, err
	}
	licences, err := collectLicences(b)
	if err != nil {
		return b, err
	}
	if r.completions == nil {
		if r.completions, err = makeCompletions(); err != nil {
			return b, err
		}
	}
	return b, writeTree(b.dir, append([]file{{name: "LICENSES", content: licences}}, r.completions...))
}

// makeCompletions returns the scripts for shells. A binary for this machine prints them.
func makeCompletions() (scripts []file, err error) {
	for _, shell := range []string{"bash", "fish", "zsh"} {
		text, err := output(environment(runtime.GOOS, runtime.GOARCH), "go", "run", "-trimpath", "-buildvcs=false", product, "completion", shell)
		if err != nil {
			return nil, err
		}
		scripts = append(scripts, file{name: "completions/quord." + shell, content: []byte(text + "\n")})
	}
	return scripts, nil
}

var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice)([.-](md|txt|mit|apache.*))?$`)

// collectLicences returns the licences of all modules in a binary, Quord's first. Most of them ask to be passed on with it.
func collectLicences(b binary) ([]byte, error) {
	list, err := output(environment(b.system, b.arch), "go", "list", "-deps", "-f",
		"{{with .Module}}{{not .Main}} {{.Path}} {{.Dir}}{{end}}", product) // "false" sorts first
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, line := range slices.Compact(slices.Sorted(strings.SplitSeq(list, "\n"))) {
		fields := strings.SplitN(line, " ", 3)
		if len(fields) < 3 {
			continue // the standard library, whose licence is that of golang.org/x
		}
		entries, err := os.ReadDir(fields[2])
		if err != nil {
			return nil, err
		}
		before := len(all)
		for _, e := range entries {
			if !e.IsDir() && licenceFile.MatchString(e.Name()) {
				text, err := os.ReadFile(filepath.Join(fields[2], e.Name()))
				if err != nil {
					return nil, err
				}
				all = fmt.Appendf(all, "==== %s: %s\n\n%s\n", fields[1], e.Name(), text)
			}
		}
		if len(all) == before {
			return nil, fmt.Errorf("the module %s has no file with a licence", fields[1])
		}
		if fields[0] == "false" {
			if all, err = appendScriptLicences(all, fields[2]); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// appendScriptLicences appends the licences of the libraries in the console's pages.
func appendScriptLicences(all []byte, root string) ([]byte, error) {
	dir := filepath.Join(root, "internal/front/web/pages/lib")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if library, is := strings.CutSuffix(e.Name(), ".LICENSE"); is {
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return nil, err
			}
			all = fmt.Appendf(all, "==== %s: LICENSE\n\n%s\n", library, text)
		}
	}
	return all, nil
}

// writeArchive writes the archive of a binary.
func (r *release) writeArchive(b binary) error {
	name := fmt.Sprintf("quord_%s_%s_%s", r.number(), b.system, b.arch)
	files, err := readTree(b.dir, name)
	if err != nil {
		return err
	}
	return r.writeTar(name+".tar.gz", files)
}
