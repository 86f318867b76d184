package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// The go command compiles a package again whenever an imported one has changed. But the compiler reads only the export data of imports, and
// most mutations leave that as it is. So this program stands between the go command and its tools (-toolexec), and reuses the
// compiler's earlier results. The linker checks that all export data fit together.

// asTool is the first argument with which the go command calls this program. The directory of the results and the tool follow.
const asTool = "-as-tool"

// reuseFlag returns the flag with which the go command keeps the compiler's results in dir.
func reuseFlag(dir string) (string, error) {
	self, err := os.Executable()
	return fmt.Sprintf("-toolexec=%q %s %q", self, asTool, dir), err
}

// runTool runs a tool of the go command, unless dir has its result.
func runTool(dir, tool string, args []string) error {
	cmd := exec.Command(tool, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), "GOGC=off", "GOMEMLIMIT=1GiB") // as GOTEST in the Makefile
	out, id := valueOf(args, "-o"), []byte(valueOf(args, "-buildid"))
	if filepath.Base(tool) != "compile" || out == "" || len(id) == 0 || slices.Contains(args, "-asmhdr") || slices.Contains(args, "-embedcfg") {
		return cmd.Run() // the last two have further inputs or results
	}
	key, err := inputsOf(args)
	if err != nil {
		return err
	}
	kept, noID := filepath.Join(dir, key+".a"), bytes.Repeat([]byte{'?'}, len(id))
	if b, err := os.ReadFile(kept); err == nil {
		return os.WriteFile(out, bytes.Replace(b, noID, id, 2), 0o600) // in the export data, and in the code
	}
	if err := cmd.Run(); err != nil {
		return err
	}
	b, err := os.ReadFile(out)
	if err != nil {
		return err
	}
	temporary := kept + strconv.Itoa(os.Getpid())
	return errors.Join(os.WriteFile(temporary, bytes.Replace(b, id, noID, 2), 0o600), os.Rename(temporary, kept))
}

func valueOf(args []string, flag string) string {
	if i := slices.Index(args, flag); i >= 0 && i+1 < len(args) {
		return args[i+1]
	}
	return ""
}

// inputsOf returns a hash of all that the compiler reads.
func inputsOf(args []string) (string, error) {
	h := sha256.New()
	for i := 0; i < len(args); i++ {
		var err error
		switch arg := args[i]; {
		case arg == "-o" || arg == "-buildid" || arg == "-trimpath": // these differ in each build
			i++
		case arg == "-importcfg":
			i++
			err = addImports(h, args[i])
		case strings.HasSuffix(arg, ".go"):
			var text []byte
			text, err = os.ReadFile(arg)
			fmt.Fprintf(h, "%s %x\n", filepath.Base(arg), sha256.Sum256(text))
		case !strings.HasPrefix(arg, "-c="): // the number of threads
			fmt.Fprintln(h, arg)
		}
		if err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil)), nil
}

// addImports adds the export data of the packages that a file of the go command lists.
func addImports(h hash.Hash, file string) error {
	list, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(list)) {
		name, path, _ := strings.Cut(strings.TrimSpace(line), "=")
		if !strings.HasPrefix(name, "packagefile ") {
			fmt.Fprint(h, line)
			continue
		}
		data, err := exportData(path)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		fmt.Fprintf(h, "%s %x\n", name, sha256.Sum256(data))
	}
	return nil
}

// exportData returns the first member of an archive of the compiler, without the lines that name its build.
func exportData(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var head [68]byte // of the archive and of the member
	if _, err := f.ReadAt(head[:], 0); err != nil {
		return nil, err
	}
	size, err := strconv.ParseUint(string(bytes.TrimSpace(head[56:66])), 10, 30)
	if err != nil {
		return nil, err
	}
	member := make([]byte, size)
	if _, err := f.ReadAt(member, int64(len(head))); err != nil {
		return nil, err
	}
	_, data, found := bytes.Cut(member, []byte("\n$$B\n"))
	if !found {
		return nil, errors.New("the archive has no export data")
	}
	return data, nil
}

// keepLines returns the text after an edit. The declarations behind it keep their lines if possible, because export data has these.
func keepLines(before, after string, e edit) string {
	grown := strings.Count(e.new, "\n") - strings.Count(e.old, "\n")
	rest, later, found := strings.Cut(after, "\n}\n")
	if !found || grown == 0 {
		return before + e.new + after
	}
	lines := append(make([]string, max(-grown, 0)), strings.Split(later, "\n")...)
	for ; grown > 0 && len(lines) > 1 && (lines[0] == "" || strings.HasPrefix(lines[0], "// ")); grown-- {
		lines = lines[1:]
	}
	return before + e.new + rest + "\n}\n" + strings.Join(lines, "\n")
}
