package script_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/script"
)

// keeper is a Host that keeps the arguments of all commands without a copy, as a tablet may until the end of its entry. It replies with
// the last argument.
type keeper struct {
	noCommands
	kept [][]byte
}

func (k *keeper) Call(c script.Command, out []byte) ([]byte, int64, error) {
	k.kept = append(k.kept, c.Args[1:]...)
	last := c.Args[len(c.Args)-1]
	return fmt.Appendf(out, "*2\r\n$%d\r\n%s\r\n+OK\r\n", len(last), last), c.Steps, nil
}

// run runs a script with one argument, and returns its reply and its steps.
func (k *keeper) run(t *testing.T, text, arg string, l lua.Limits) (reply string, steps int64, err error) {
	t.Helper()
	p, err := script.Compile([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	r := &script.Run{Limits: l, Host: k, Args: [][]byte{[]byte(arg)}}
	b, err := r.Execute(p, nil)
	return string(b), r.Steps, err
}

// A later script uses the memory of an earlier one. If it overwrote a key or a value that a command has received, the tablet would store
// the wrong data.
func TestArgumentsOfCommandsOutliveTheRun(t *testing.T) {
	const text = `local echo = redis.call('echo', 'key:' .. ARGV[1], tonumber(ARGV[1]), tostring(ARGV[1] + 1), cjson.encode({ARGV[1]}), ARGV[1])
		redis.call('echo', echo[1])`
	var k keeper
	var want []string
	for i := range 500 {
		if reply, _, err := k.run(t, text, fmt.Sprint(i), script.DefaultLimits); err != nil || reply[0] == '-' {
			t.Fatal(reply, err)
		}
		want = append(want, strings.Fields(fmt.Sprintf(`key:%d %[1]d %d ["%[1]d"] %[1]d %[1]d`, i, i+1))...)
	}
	for i := range want {
		if string(k.kept[i]) != want[i] {
			t.Fatalf("a later run has changed the argument %q into %q", want[i], k.kept[i])
		}
	}
}

// Replicas run different scripts in the same memory. If a script saw a trace of an earlier one, they would diverge.
func TestNoValueOutlivesItsRun(t *testing.T) {
	const (
		leave = `local t = {}
			for i = 1, 300 do t[i] = setmetatable({i, i, i, a = 'x' .. i, b = function() return i end}, {__index = t}) tostring(t[i]) end
			for _, shared in ipairs({_G, string, redis, cjson, getmetatable('')}) do
				pcall(function() shared.left = t end) pcall(rawset, shared, 'left', t) pcall(setmetatable, shared, {__index = t})
				pcall(table.insert, shared, t)
			end`
		look = `local n = 0
			for i = 1, 300 do
				local t = {nil, nil, nil, a = nil, b = nil}
				for _ in pairs(t) do n = n + 1 end
				if getmetatable(t) then n = n + 1 end
			end
			for _, shared in ipairs({_G, string, redis, cjson, getmetatable('')}) do
				if rawget(shared, 'left') or rawget(shared, 1) or shared ~= _G and shared[1] then n = n + 1 end
			end
			return n .. ' ' .. tostring({})`
	)
	var k keeper
	for range 5 {
		if reply, _, err := k.run(t, leave, "", script.DefaultLimits); err != nil || reply[0] == '-' {
			t.Fatal(reply, err)
		}
		if reply, _, err := k.run(t, look, "", script.DefaultLimits); err != nil || !strings.HasSuffix(reply, "\n0 table: 0x00000001\r\n") {
			t.Fatalf("a script sees values of an earlier one: %q, %v", reply, err)
		}
	}
}

// Replicas of all releases must end a script at the same instruction. The figures are those of the release of format 2.
func TestCountsOfScriptsStay(t *testing.T) {
	for _, c := range []struct {
		text         string
		steps, bytes int64
	}{
		{`return ARGV[1]`, 53, 274},
		{`return 'a' .. 1 .. ARGV[1] .. -2.5 .. 1e15 .. tostring(7) .. ARGV[1] + 1`, 253, 569},
		{`return redis.call('echo', 1, -0, 2^53, 1e17, 0.1, ARGV[1])`, 225, 657},
		{`local t = {} for i = 1, 2000 do t[i] = {i, k = 'v' .. i, function() return i end} t['k' .. i] = i end return #t`, 300021, 1270385},
		{`return cjson.encode(cmsgpack.unpack(cmsgpack.pack({1, {a = 1e3}, ARGV[1]:rep(300)})))`, 966, 8591},
		{`local s = '' for i = 1, 500 do s = s .. redis.call('echo', i)[1] end return s`, 105823, 522690},
	} {
		var k keeper
		l := lua.Limits{Steps: 1 << 30, Bytes: c.bytes, Weighted: true}
		if reply, steps, err := k.run(t, c.text, "12345", l); err != nil || reply[0] == '-' || steps != c.steps {
			t.Errorf("the counts have changed: %s takes %d steps: %.40q, %v", c.text, steps, reply, err)
		}
		l.Bytes--
		if _, _, err := k.run(t, c.text, "12345", l); !errors.Is(err, lua.ErrMemory) {
			t.Errorf("the counts have changed: %s needs fewer bytes: %v", c.text, err)
		}
	}
}
