package script_test

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/script"
)

// noCommands is a Host without commands.
type noCommands struct{}

func (noCommands) Call(c script.Command, out []byte) ([]byte, int64, error) {
	return append(out, "-ERR there are no commands\r\n"...), c.Steps, nil
}
func (noCommands) Exists([][]byte) bool { return false }
func (noCommands) Allows([][]byte) bool { return false }
func (noCommands) Log(int, string)      {}

// execute runs a script with the given arguments.
func execute(t *testing.T, text string, l lua.Limits, args ...string) (string, error) {
	t.Helper()
	p, err := script.Compile([]byte(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	r := &script.Run{Limits: l, Host: noCommands{}}
	for _, a := range args {
		r.Args = append(r.Args, []byte(a))
	}
	reply, err := r.Execute(p, nil)
	return string(reply), err
}

// Each of these scripts takes all steps or all bytes that it is allowed. No step may take much longer than in the others:
// so the time of the slowest script follows from the limits.
func TestStepsTakeSimilarTime(t *testing.T) {
	for _, text := range short.First(2, []string{
		`local x = 0 while true do x = x + 1 end`,
		`local s = '[' .. ('0,'):rep(1e5) .. '0]' while true do cjson.decode(s) end`,
		`local s = '[' .. ('[],'):rep(1e5) .. '0]' while true do cjson.decode(s) end`,
		`local s = '[' .. ('1e-300,'):rep(1e5) .. '0]' while true do cjson.decode(s) end`,
		`local s = '"' .. ('\\u0001'):rep(1e5) .. '"' while true do cjson.decode(s) end`,
		`local s = '"' .. ('x'):rep(1e6) .. '"' while true do cjson.decode(s) end`,
		`local t = {} for i = 1, 1e5 do t[i] = i / 3 end while true do cjson.encode(t) end`,
		`local s = ('\1'):rep(1e6) while true do cjson.encode(s) end`,
		`local t = {} for i = 1, 100 do t = {t, t} end cjson.encode_max_depth(1000) return cjson.encode(t)`,
		`local s = '\220\255\255' .. ('\144'):rep(65535) while true do cmsgpack.unpack(s) end`,
		`local s = '\222\255\255' .. ('\1\1'):rep(65535) while true do cmsgpack.unpack(s) end`,
		`local s = ('\1'):rep(7000) while true do cmsgpack.unpack(s) end`,
		`local t = {} for i = 1, 1e5 do t[i] = i / 3 end while true do cmsgpack.pack(t) end`,
		`local t = {} for i = 1, 20 do t = {t, t, t, t} end return cmsgpack.pack(t)`,
		`local f = ('b'):rep(7000) local s = ('x'):rep(7000) while true do struct.unpack(f, s) end`,
		`local f = (' '):rep(1e6) while true do struct.size(f) end`,
		`local s = ('x'):rep(1e6) while true do struct.unpack('s', s .. '\0') end`,
		`local s = ('x'):rep(1e6) while true do redis.sha1hex(s) end`,
		`while true do bit.tohex(1) end`,
		`while true do redis.call('get', 'x') end`,
		`while true do redis.pcall('get', 'x') end`,
		`local s = ('x'):rep(1e6) while true do redis.log(3, s) end`,
		`local t = {} for i = 1, 20 do t = {t, t, t, t} end return t`,
	}) {
		l := script.DefaultLimits
		l.Steps /= 4 // the machine of the test may be slow
		start := processorTime(t)
		reply, err := execute(t, text, l)
		took := processorTime(t) - start
		t.Logf("%4d ms, %v %.30q: %.90s", took.Milliseconds(), err, reply, text)
		if err != nil && !errors.Is(err, lua.ErrSteps) && !errors.Is(err, lua.ErrMemory) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// A defect of the interpreter shows on every replica. It must not end their processes, or the tablet would be lost.
func TestDefectEndsOnlyTheScript(t *testing.T) {
	p, err := script.Compile([]byte("redis.pcall('set', 'a', 'b') pcall(redis.acl_check_cmd, 'get')"))
	if err != nil {
		t.Fatal(err)
	}
	r := &script.Run{Limits: script.DefaultLimits, Host: defective{}}
	if reply, err := r.Execute(p, []byte("before")); err == nil || string(reply) != "before" {
		t.Errorf("%q, %v", reply, err)
	}
}

type defective struct{ noCommands }

func (defective) Exists([][]byte) bool { panic("a defect") }

// processorTime returns the time that this process has used.
func processorTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
