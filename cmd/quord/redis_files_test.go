package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	shorttest "github.com/quorddb/quord/internal/base/short"
)

const realRedis = "/usr/bin/redis-server"

// withRealRedis runs a test with and without appendonly. args are those of both servers.
func withRealRedis(t *testing.T, test func(f *fixture, args string)) {
	shorttest.Skip(t, shorttest.Program)
	if _, err := os.Stat(realRedis); err != nil {
		t.Skip("needs " + realRedis)
	}
	t.Parallel()
	for _, appendOnly := range []string{"no", "yes"} {
		t.Run("appendonly "+appendOnly, func(t *testing.T) {
			test(newFixture(t), " --bind 127.0.0.1 --port $PORT --appendonly "+appendOnly)
		})
	}
}

// serve starts a server, checks the reply to some commands, and stops it.
func (f *fixture) serve(line, reply, commands string) {
	f.Helper()
	n := f.start(line)
	f.want(reply, commands)
	f.stop(n)
}

// stopUnsaved stops a server whose latest save fails.
func (f *fixture) stopUnsaved(cmd *exec.Cmd) {
	f.Helper()
	f.must(cmd.Process.Signal(syscall.SIGTERM))
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 1 {
		f.Errorf("the server has ended with %v, want 1:\n%s", err, f.read(f.log))
	}
}

// A user may change the image back and forth without reading the manual, and loses no write in silence.
func TestChangingServersBackAndForth(t *testing.T) {
	withRealRedis(t, func(f *fixture, args string) {
		redis, quord := realRedis+args, "redis-server"+args
		f.serve(redis, "1", "INCR n")
		f.serve(quord, "1", "GET n") // a trial
		f.serve(redis, "2", "INCR n")
		f.env = []string{"QUORD_SAVE_AND_EXIT=true"}
		if f.run(quord, 0, "nothing to save"); f.read("quord-node.before-import/node.key") != "" {
			f.Error("the way back has retired the node")
		}
		f.env = nil
		f.serve(quord, "3", "INCR n")
		if f.read("quord-node.before-import/node.key") == "" {
			f.Error("the node of the trial is not kept")
		}
		f.serve(redis, "4", "INCR n")
		f.run(quord, 1, "To go on with the node's data, start once with QUORD_IGNORE_REDIS_FILES=true")
		f.env = []string{"QUORD_IGNORE_REDIS_FILES=true"}
		f.serve(quord, "3", "GET n")
		f.env = nil
		f.serve(quord, "13", "INCRBY n 10")
		f.serve(redis, "13", "GET n")
	})
}

// After a trial that began before Redis had any file, the way back must leave the files of Redis alone.
func TestTheWayBackFromAnEmptyTrial(t *testing.T) {
	withRealRedis(t, func(f *fixture, args string) {
		f.serve("redis-server"+args, "0", "DBSIZE")
		f.serve(realRedis+args, "1", "INCR n")
		f.env = []string{"QUORD_SAVE_AND_EXIT=true"}
		f.run("redis-server"+args, 0, "nothing to save")
		f.serve(realRedis+args, "1", "GET n")
	})
}

// `quord serve` takes writes without telling, so its node must never count as a trial.
func TestANodeThatHasServedIsNoTrial(t *testing.T) {
	withRealRedis(t, func(f *fixture, args string) {
		f.serve(realRedis+args, "1", "INCR n")
		f.serve("redis-server"+args, "1", "GET n")
		f.serve(realRedis+args, "2", "INCR n")
		f.stop(f.startUntil("real-quord serve --dir . --addr 127.0.0.1:0 --peer-addr 127.0.0.1:0", "quord: clients"))
		if !strings.Contains(f.read(f.log), "is not loaded") {
			f.Errorf("no warning:\n%s", f.read(f.log))
		}
		f.run("redis-server"+args, 1, "each may have writes that the other lacks")
	})
}

// Backups change the inodes, the times and the owners of the files. That must cost no space, no save and no start.
func TestOnlyTheContentOfAFileCounts(t *testing.T) {
	f := newFixture(t)
	const line = redisServer + "--appendonly yes"
	backUp := func() {
		for _, name := range []string{"dump.rdb", "appendonlydir/appendonly.aof.1.base.rdb"} {
			path := filepath.Join(f.dir, name)
			f.write("new", f.read(name))
			f.must(errors.Join(os.Rename(filepath.Join(f.dir, "new"), path), os.Chtimes(path, time.Unix(1e9, 0), time.Unix(1e9, 0))))
		}
	}
	n := f.start(line)
	f.want("OK", "RPUSH jobs first; SAVE")
	backUp()
	f.want("2", "RPUSH jobs second")
	f.stop(n)
	if kept, _ := fs.Glob(os.DirFS(f.dir), "*.before-quord*"); len(kept) > 0 || !strings.Contains(f.read("dump.rdb"), "second") {
		t.Fatalf("the stop has kept %v, or has not saved:\n%s", kept, f.read(f.log))
	}

	saved := f.read("dump.rdb")
	n = f.start(line)
	f.want("1", "DEL jobs")
	backUp()
	f.kill(n)
	if f.serve(line, "0", "DBSIZE"); f.read("dump.rdb.before-quord") != saved {
		t.Error("the node without keys has not kept its file")
	}
}

// `redis-cli --rdb dump.rdb` in the directory of the server stops neither a start nor a save. An outdated copy must stop the start.
func TestAFetchedFile(t *testing.T) {
	f := newFixture(t)
	const fetch = "redis-cli -p $PORT --rdb "
	n := f.start(redisServer)
	f.want("OK", "SET k first")
	f.run(fetch+"dump.rdb", 0, "")
	outdated := f.read("dump.rdb")
	f.want("OK", "SET k second")
	f.run(fetch+"elsewhere", 0, "")
	f.kill(n)
	n = f.start(redisServer)
	f.run(fetch+"elsewhere", 0, "")
	if f.stop(n); !strings.Contains(f.read("dump.rdb"), "second") || f.read("dump.rdb.before-quord") != outdated {
		t.Errorf("the stop has not saved, or has not kept the file:\n%s", f.read(f.log))
	}
	f.write("dump.rdb", outdated)
	f.run(redisServer, 1, "dump.rdb has other data")
	f.write("dump.rdb", f.read("elsewhere"))
	f.serve(redisServer, "OK", "SET k third")
	f.write("dump.rdb", f.read("elsewhere"))
	f.run(redisServer, 1, "dump.rdb has other data")
}

// A cron job that copies dump.rdb gets the present data, and a backup does not fail because of these saves.
func TestSavePoints(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer + "--save 0 1")
	for _, value := range []string{"first", "second"} {
		f.want("OK", "SET k "+value)
		f.await("a save", func() bool { return strings.Contains(f.read("dump.rdb"), value) })
	}
	f.write("dump.rdb", "of another server")
	f.want("OK", "SET k third")
	f.await("a warning", func() bool { return strings.Contains(f.read(f.log), "another program has written dump.rdb") })
	f.wantInfo("rdb_last_bgsave_status:err")
	if f.stopUnsaved(n); f.read("dump.rdb") != "of another server" || !strings.Contains(f.read(f.log), "QUORD_SAVE_AND_EXIT=true") {
		t.Errorf("the stop has replaced the file, or does not name the way back:\n%s", f.read(f.log))
	}
}

// A stop saves after a write, also one before a kill, unless the user has turned that off.
func TestWhichStopsSave(t *testing.T) {
	f := newFixture(t)
	f.serve(redisServer, "<nil>", "GET k")
	n := f.start(redisServer)
	f.want("OK", "SET k value")
	f.run("redis-cli -p $PORT shutdown nosave", 0, "")
	f.must(n.Wait())
	for _, variable := range []string{"QUORD_AUTO_SAVE=false", "QUORD_BACKUP_TO=backups"} {
		f.env = []string{variable}
		f.stop(f.start(redisServer + "--appendonly yes"))
	}
	f.env = nil
	if f.stop(f.start(redisServer + "--save")); f.read("dump.rdb") != "" {
		t.Fatal("a stop has saved")
	}
	n = f.start(redisServer)
	f.run("redis-cli -p $PORT shutdown", 0, "")
	saved := f.read("dump.rdb")
	f.must(n.Wait())
	if f.serve(redisServer, "value", "GET k"); !strings.Contains(saved, "value") || f.read("dump.rdb") != saved {
		t.Errorf("the first stop has saved %q, and the second %q", saved, f.read("dump.rdb"))
	}
}

// The settings of Redis choose by the signal whether a stop saves. A pause holds up neither that save nor the next start.
func TestSignalsAndPauses(t *testing.T) {
	f := newFixture(t)
	for i, c := range []struct {
		settings string
		signal   syscall.Signal
		saves    bool
	}{
		{"--shutdown-on-sigterm nosave", syscall.SIGTERM, false},
		{"--shutdown-on-sigterm nosave", syscall.SIGINT, true},
		{"--save --shutdown-on-sigterm save", syscall.SIGTERM, true},
		{"--shutdown-on-sigint nosave", syscall.SIGINT, false},
	} {
		n, value := f.start(redisServer+c.settings), fmt.Sprint("value", i)
		f.want("OK", "SET k "+value+"; CLIENT PAUSE 3600000")
		f.must(errors.Join(n.Process.Signal(c.signal), n.Wait()))
		if strings.Contains(f.read("dump.rdb"), value) != c.saves {
			t.Errorf("%+v:\n%s", c, f.read(f.log))
		}
	}
}

// After `serve` has taken over, a script that copies the files must fail rather than copy old ones. Files of others stay as they are.
func TestServeRenamesTheLastSave(t *testing.T) {
	f := newFixture(t)
	const serve = "real-quord serve --dir . --addr 127.0.0.1:0 --peer-addr 127.0.0.1:0"
	f.serve(redisServer+"--appendonly yes", "OK", "SET k old")
	old := f.read("dump.rdb")
	n := f.start(redisServer + "--appendonly yes")
	f.want("OK", "SET k new; SAVE")
	saved := f.read("dump.rdb")
	if f.run(serve, 1, "in use"); f.read("dump.rdb") != saved {
		t.Error("a start that has failed has renamed the file")
	}
	f.stop(n)
	f.write("copy.rdb", saved)
	f.stop(f.startUntil(serve, "quord: clients"))
	left, _ := fs.Glob(os.DirFS(f.dir), "appendonlydir/*[tb]")
	if len(left) > 0 || f.read("dump.rdb") != "" || f.read("dump.rdb.before-serve") != saved || f.read("copy.rdb") != saved {
		t.Errorf("%v are left, or the wrong files are renamed:\n%s", left, f.read(f.log))
	}
	f.write("dump.rdb", old)
	if f.stop(f.startUntil(serve, "quord: clients")); f.read("dump.rdb") != old {
		t.Error("a file that was put back is renamed")
	}

	f.write("redis/dump.rdb", old)
	f.run(serve+" --dir redis", 2, "quord import")
	f.run(serve+" --dir redis --init", 2, "quord import")
	f.write("redis/dump.rdb", "REDIS0010\xff\x00\x00\x00\x00\x00\x00\x00\x00")
	f.stop(f.startUntil(serve+" --dir redis", "quord: clients"))
}

// A trial beside an idle Redis must not rename the file to which that appends its next write.
func TestAnOpenAppendOnlyFileStays(t *testing.T) {
	f := newFixture(t)
	const line = redisServer + "--appendonly yes"
	f.write("appendonly.aof", appendOnlyFile("SET k old"))
	redis, err := os.OpenFile(filepath.Join(f.dir, "appendonly.aof"), os.O_WRONLY|os.O_APPEND, 0)
	f.must(err)
	n := f.start(line)
	f.want("OK", "SET k new")
	if f.stopUnsaved(n); f.read("appendonly.aof") == "" || !strings.Contains(f.read(f.log), "running Redis") {
		t.Errorf("the file is renamed, or there is no warning:\n%s", f.read(f.log))
	}
	f.must(redis.Close())
	if f.stop(f.start(line)); runtime.GOOS == "linux" && f.read("appendonly.aof.before-quord") == "" {
		t.Errorf("the next stop has not saved:\n%s", f.read(f.log))
	}
}

// A script that copies appendonlydir after BGREWRITEAOF gets the present data, or an error.
func TestBGRewriteAOF(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer)
	db := f.client()
	rewrite := func(status string) {
		f.want("Background append only file rewriting started", "SET k value; BGREWRITEAOF")
		f.await("the end", func() bool {
			return strings.Contains(fmt.Sprint(f.do(db, "INFO persistence")), "aof_rewrite_in_progress:0")
		})
		f.wantInfo("aof_last_bgrewrite_status:" + status)
	}
	if rewrite("ok"); !strings.Contains(f.read("appendonlydir/appendonly.aof.1.base.rdb"), "value") {
		t.Error("the append-only file lacks the key")
	}
	f.write("appendonly.aof", appendOnlyFile("SET k other"))
	rewrite("err")
	f.kill(n)
	f.env = []string{"QUORD_BACKUP_TO=backups"}
	f.serve(redisServer, "ERR with QUORD_BACKUP_TO", "BGREWRITEAOF")
}

// After the restore of a volume that was copied badly, the user learns that the dump in it still helps.
func TestUnusableFilesNameTheDump(t *testing.T) {
	f := newFixture(t)
	f.serve(redisServer, "OK", "JSON.SET doc $ 1; SET k v")
	if !strings.Contains(f.read(f.log), "the module valkey-json") {
		t.Errorf("the log does not say which servers load the file:\n%s", f.read(f.log))
	}
	f.must(os.RemoveAll(filepath.Join(f.dir, "quord-node/store")))
	f.run(redisServer, 1, "dump.rdb has data from 2")
	f.must(os.Rename(filepath.Join(f.dir, "quord-node"), filepath.Join(f.dir, "broken")))
	f.serve(redisServer, "v", "GET k")
}

// Redis loads an archive that is unpacked over its volume. The node's store would ignore it, or mix two states.
func TestAnArchiveOverTheVolume(t *testing.T) {
	f := newFixture(t)
	unpack := func(from, to string) {
		f.must(fs.WalkDir(os.DirFS(filepath.Join(f.dir, from)), ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				path := filepath.Join(f.dir, to, name)
				err = errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(f.read(filepath.Join(from, name))), 0o600))
			}
			return err
		}))
	}
	f.write("data/notes", "")
	f.serve(redisServer+"--dir data", "OK", "SET k old")
	unpack("data", "archive")
	unpack("data", "mirror")
	f.serve(redisServer+"--dir data", "OK", "SET k new")
	unpack("data", "mirror") // as by rsync without --delete
	f.serve(redisServer+"--dir mirror", "new", "GET k")

	unpack("archive", "data")
	f.run(redisServer+"--dir data", 1, "a copy was put over it")
	f.must(os.Rename(filepath.Join(f.dir, "data/quord-node"), filepath.Join(f.dir, "mixture")))
	unpack("archive", "data")
	f.serve(redisServer+"--dir data", "old", "GET k")
}

// Release 0.7.0 took a new manifest of its store for a copy. It stopped without a save, and left the file of the next run, which refused
// every start. doc/upgrading.md says to start the new binary with the same directory and settings.
func TestANodeThatHasSuspectedACopyStartsAgain(t *testing.T) {
	f := newFixture(t)
	f.serve(redisServer, "OK", "SET saved 1")
	n := f.start(redisServer)
	f.want("OK", "SET unsaved 2")
	f.kill(n)
	runs, err := fs.Glob(os.DirFS(f.dir), "quord-node/run-*")
	f.must(err)
	var number uint64
	var key string
	_, err = fmt.Sscanf(runs[0], "quord-node/run-%d-%s", &number, &key)
	f.must(err)
	f.write(fmt.Sprintf("quord-node/run-%d-%s", number+1, key), "")
	for range 2 {
		f.serve(redisServer, "2", "EXISTS saved unsaved")
	}
}

// A stop saves if somebody has removed the file of the latest save, in the same run or before it.
func TestAStopReplacesAMissingFile(t *testing.T) {
	f := newFixture(t)
	for _, commands := range []string{"SET k value; SAVE", "SELECT 0"} {
		n := f.start(redisServer)
		f.want("OK", commands)
		f.must(os.Remove(filepath.Join(f.dir, "dump.rdb")))
		if f.stop(n); !strings.Contains(f.read("dump.rdb"), "value") {
			t.Fatalf("after %s, the stop has not saved:\n%s", commands, f.read(f.log))
		}
	}
}

// A stop dismisses the client of a backup, and so must not wait for its cut.
func TestAStopDuringABackupSaves(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer)
	f.want("OK", "SET k value")
	f.do(f.client(), "QUORD.BACKUP CUT 7")
	f.want("ERR another backup", "QUORD.BACKUP CUT 9")
	if f.stop(n); !strings.Contains(f.read("dump.rdb"), "value") {
		t.Errorf("the stop has not saved:\n%s", f.read(f.log))
	}
}
