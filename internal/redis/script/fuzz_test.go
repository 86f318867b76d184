package script_test

import (
	"errors"
	"testing"

	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/script"
)

var fuzzLimits = lua.Limits{Steps: 200_000, Bytes: 4 << 20}

// FuzzScript executes any text. A panic would crash every replica, and two different results would make them differ.
func FuzzScript(f *testing.F) {
	for _, text := range []string{
		"return {KEYS[1], ARGV[1], 1.5, {ok = 'x'}, {err = 'y'}, false}", "local t = {} t[1.5] = #t for k, v in pairs(t) do t[k] = nil end",
		"return redis.pcall('get', KEYS[1])", "return ('x'):rep(9):gsub('x', function(c) return c:upper() end)", "return -2 ^ 0.5 .. 'a'",
		"local co = coroutine.wrap(function(...) coroutine.yield(...) end) co(1, 2) co()", "goto = 1", "return string.format('%5.2f %q', 1, 'a')",
		"return setmetatable({}, {__index = function(t, k) return k end}).x", "for i = 1, 3 do if i == 2 then break end end", "return [==[ ]] ]==]",
		"return struct.pack('>I2', 7) .. cmsgpack.pack({1, {a = 2}}) .. cjson.encode({1, 2, a = 3}) .. bit.bxor(1, 3)",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := script.Compile([]byte(text))
		if err != nil {
			return
		}
		r := &script.Run{Limits: fuzzLimits, Host: noCommands{}, Keys: [][]byte{[]byte("k")}, Args: [][]byte{[]byte("1")}}
		first, err := r.Execute(p, nil)
		if err == nil && len(first) == 0 {
			t.Error("no reply")
		}
		second, again := r.Execute(p, nil)
		if string(first) != string(second) || !errors.Is(err, again) {
			t.Errorf("%q, %v and then %q, %v", first, err, second, again)
		}
	})
}

// These scripts read ARGV[1] and write the value again. They must be able to read their own output. They
// compare only the lengths, because the order of the keys of a table depends on the order in which they were set.
const (
	jsonTwice = `local ok, v = pcall(cjson.decode, ARGV[1])
		if not ok then return 'refused' end
		local ok, text = pcall(cjson.encode, v)
		if not ok then return 'refused' end -- an infinite number
		local again = cjson.encode(cjson.decode(text))
		return #text == #again and 'same' or text .. ' and then ' .. again`
	packedTwice = `local ok, v = pcall(cmsgpack.unpack_one, ARGV[1])
		if not ok then return 'refused' end
		local text = cmsgpack.pack(cmsgpack.unpack(cmsgpack.pack(v))) -- the first time, tables that are nested too deeply become nil
		local again = cmsgpack.pack(cmsgpack.unpack(text))
		return #text == #again and 'same' or text .. ' and then ' .. again`
	structTwice = `local r = {pcall(struct.unpack, ARGV[2], ARGV[1])}
		if not r[1] then return 'refused' end
		local ok, text = pcall(struct.pack, ARGV[2], unpack(r, 2, #r - 1))
		if not ok then return 'refused' end -- c0 needs the size, which unpack has taken away
		local ok, size = pcall(struct.size, ARGV[2])
		return (not ok or size == #text) and 'same' or size .. ' bytes instead of ' .. #text`
)

// FuzzLibraries checks the readers of JSON, MessagePack and C structures.
func FuzzLibraries(f *testing.F) {
	for _, data := range []string{`{"a":[1,-2.5e3,"x\u20ac\n",null,true,{}],"":[]}`, "\x93\x01\xa1a\x81\xa1b\xcb?\xf8\x00\x00\x00\x00\x00\x00", "\x01\x02\x03\x04\x05\x06\x07\x08abc\x00"} {
		f.Add([]byte(data), ">I2bxh!4i s")
	}
	f.Fuzz(func(t *testing.T, data []byte, format string) {
		for _, text := range []string{jsonTwice, packedTwice, structTwice} {
			reply, err := execute(t, text, fuzzLimits, string(data), format)
			if err == nil && reply != "$7\r\nrefused\r\n" && reply != "$4\r\nsame\r\n" {
				t.Errorf("%q with the format %q: %q", data, format, reply)
			}
		}
	})
}
