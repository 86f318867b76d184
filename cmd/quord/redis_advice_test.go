package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// advice matches all steps with which a message tells how to load a file of Redis.
var advice = regexp.MustCompile(`(?:copy (\S+) to another directory, (stop the server), )?move (\S+(?: and any \S+)*) away, ` +
	`(put the copy back, )?and start (?:again|once with (--appendonly (?:yes|no)))`)

// copyTree copies a file or a directory over another one.
func (f *fixture) copyTree(from, to string) {
	entries, err := os.ReadDir(filepath.Join(f.dir, from))
	if err != nil {
		f.write(to, f.read(from))
	}
	for _, e := range entries {
		f.copyTree(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
	}
}

// A user who follows a message word for word gets the data of the file that it names, and keeps it with the usual settings.
func TestTheAdviceLoadsTheFile(t *testing.T) {
	const dump, parts, single = "dump.rdb", "appendonlydir", "appendonly.aof"
	for name, c := range map[string]struct {
		appendOnly string
		putBack    string // "" leaves the latest save
		refused    bool
		more       string
	}{
		"a dump":                          {"no", dump, true, ""},
		"a dump beside a rewrite":         {"no", dump, true, "rewrite"},
		"a dump with appendonly":          {"yes", dump, false, ""},
		"a dump instead of the directory": {"yes", dump, true, "remove"},
		"a directory":                     {"yes", parts, true, ""},
		"a directory without appendonly":  {"no", parts, false, ""},
		"the file of Redis 6":             {"yes", single, false, ""},
		"a directory at the first start":  {"no", parts, false, "first"},
		"the latest save":                 {"no", "", false, ""},
		"the latest save with appendonly": {"yes", "", false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			line := redisServer + "--appendonly " + c.appendOnly
			f.write("backup/"+single, appendOnlyFile("SET k good"))
			f.write("backup/"+dump, "REDIS0010\xfa\x05ctime\x011\x00\x01k\x04good\xff\x00\x00\x00\x00\x00\x00\x00\x00")
			f.write("backup/"+parts+"/appendonly.aof.1.base.rdb", f.read("backup/"+dump))
			f.write("backup/"+parts+"/appendonly.aof.manifest", "file appendonly.aof.1.base.rdb seq 1 type b\n")
			var n *exec.Cmd
			switch {
			case c.more == "first":
				f.copyTree("backup/"+parts, parts)
				f.write(dump, strings.Replace(f.read("backup/"+dump), "good", "past", 1))
			case c.putBack == "":
				n = f.start(line)
				f.want("OK", "SET k good; SAVE; SET k spoiled")
				f.kill(n)
			default:
				n = f.start(line)
				f.want("OK", "SET k spoiled")
				if c.more == "rewrite" {
					f.want("OK", "BGREWRITEAOF; SAVE")
				}
				f.stop(n)
				f.copyTree("backup/"+c.putBack, c.putBack)
			}
			if c.more == "remove" {
				f.must(os.RemoveAll(filepath.Join(f.dir, parts)))
			}

			n = f.startUntil(line, map[bool]string{false: "* Ready to accept", true: "QUORD_IGNORE_REDIS_FILES"}[c.refused])
			steps := advice.FindStringSubmatch(f.read(f.log))
			if steps == nil || c.refused == (steps[2] != "") {
				t.Fatalf("the log has no advice for this state:\n%s", f.read(f.log))
			}
			if c.refused {
				_ = n.Wait() // it has failed
			} else {
				f.want("OK", "SET k later")
				f.copyTree(steps[1], "aside")
				f.stop(n)
			}
			for name := range strings.SplitSeq(steps[3], " and any ") {
				f.must(os.Rename(filepath.Join(f.dir, name), filepath.Join(f.dir, "backup", "moved-"+name)))
			}
			if steps[4] != "" {
				f.copyTree("aside", steps[1])
			}
			f.serve(line+" "+steps[5], "good", "GET k")
			if steps[5] != "" {
				f.serve(line, "good", "GET k")
			}
		})
	}
}

// The command in a warning imports all keys of the file, also those of an increment.
func TestTheAdviceAddsTheKeys(t *testing.T) {
	const serve = "real-quord serve --dir . --addr 127.0.0.1:$PORT --peer-addr 127.0.0.1:0"
	warning := regexp.MustCompile("`(quord import [^`]*)FILE`.*?file(?:=|\":\")([^\\s\"]+)")
	for name, c := range map[string]struct{ first, then, ready string }{
		"redis-server": {redisServer, redisServer, "* Ready to accept"},
		"serve":        {redisServer + "--appendonly yes", serve, "quord: clients"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.serve(c.first, "OK", "MSET base spoiled increment spoiled own kept")
			f.write("appendonlydir/appendonly.aof.2.base.aof", appendOnlyFile("SET base good"))
			f.write("appendonlydir/appendonly.aof.2.incr.aof", appendOnlyFile("SET increment good"))
			f.write("appendonlydir/appendonly.aof.manifest", "file appendonly.aof.2.base.aof seq 2 type b\nfile appendonly.aof.2.incr.aof seq 2 type i\n")
			f.startUntil(c.then, c.ready)
			for _, words := range warning.FindAllStringSubmatch(f.read(f.log), -1) {
				f.run("real-"+words[1]+words[2]+" --addr 127.0.0.1:$PORT", 0, "")
			}
			f.want("[good good kept]", "MGET base increment own")
		})
	}
}
