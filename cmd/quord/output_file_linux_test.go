package main

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// An export must never put a file in the place of a pipe or of a link, such as /dev/stdout.
func TestAnExportLeavesPipesAndLinksInPlace(t *testing.T) {
	f := newFixture(t)
	f.start(redisServer)
	f.want("OK", "SET k exported-value")
	at := func(name string) string { return filepath.Join(f.dir, name) }
	f.write("file", "old")
	f.write("output", "earlier\n")
	f.must(syscall.Mkfifo(at("pipe"), 0o600))
	f.must(os.Mkdir(at("dir"), 0o700))
	kinds := map[string]fs.FileMode{"pipe": fs.ModeNamedPipe, "dir": fs.ModeDir}
	for _, target := range []string{"file", "pipe", "output", "nothing"} {
		f.must(os.Symlink(target, at("to-"+target)))
		kinds["to-"+target] = fs.ModeSymlink
	}
	const export = "real-quord export --addr 127.0.0.1:$PORT "

	for _, args := range []string{"pipe", "to-pipe --format rdb"} {
		pipe, err := os.OpenFile(at("pipe"), os.O_RDONLY|syscall.O_NONBLOCK, 0)
		f.must(err)
		f.run(export+args, 0, "exported 1 key")
		got, err := io.ReadAll(pipe)
		if err != nil || !strings.Contains(string(got), "exported-value") {
			t.Errorf("export %s: the pipe has %q: %v", args, got, err)
		}
		f.must(pipe.Close())
	}

	f.run(export+"to-file", 0, "exported 1 key")
	keys := f.read("file")
	if !strings.Contains(keys, "exported-value") {
		t.Errorf("the file behind the link has %q", keys)
	}

	output, err := os.OpenFile(at("output"), os.O_WRONLY|os.O_APPEND, 0)
	f.must(err)
	defer output.Close()
	cmd := f.command(export + "to-output")
	cmd.Stdout = output
	f.must(cmd.Run())
	if got := f.read("output"); got != "earlier\n"+keys {
		t.Errorf("standard output has %q, want the keys behind its earlier content", got)
	}

	f.run(export+"to-nothing", 1, "to-nothing is a link to nothing, which does not exist")
	f.run(export+"dir", 1, "cannot write to dir: want a file, a pipe, or -")
	for name, want := range kinds {
		if info, err := os.Lstat(at(name)); err != nil || info.Mode().Type() != want {
			t.Errorf("%s is %v, want %v: %v", name, info, want, err)
		}
	}
}
