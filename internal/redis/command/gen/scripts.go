package gen

import (
	"crypto/sha1" //nolint:gosec // clients name scripts by their SHA1
	"encoding/hex"
)

// scripts call the command in ARGV.
var scripts = []string{
	"return redis.call(unpack(ARGV))",
	"return redis.pcall(unpack(ARGV))",
	"return {redis.pcall(unpack(ARGV)), redis.call('exists', KEYS[1])}",
	"redis.call(unpack(ARGV)) return redis.call('incr', KEYS[1])",
	"local ok, e = pcall(redis.call, unpack(ARGV)) return {ok, e, redis.pcall('get', KEYS[1])}",
	"redis.setresp(3) return redis.call(unpack(ARGV))",
}

// Library is a library of functions. Tests load it before they send the commands of a Sequence.
const Library = `#!lua name=generated
redis.register_function('call', function(keys, args) return redis.call(unpack(args)) end)
redis.register_function('pcall', function(keys, args) return {redis.pcall(unpack(args)), redis.pcall('get', keys[1])} end)
redis.register_function{function_name = 'read', flags = {'no-writes'}, callback = function(keys, args)
	return {redis.pcall(unpack(args)), redis.call('exists', keys[1])}
end}`

// function appends the name of a function, with one key and a command as its other arguments.
func function(s *Sequence, args [][]byte) [][]byte {
	args = append(args, []byte(choose(s, []string{"call", "PCALL", "read", "unknown"})), []byte("1"), s.key())
	return s.simpleCommand(args)
}

// script appends a script, or its SHA1, with one key and a command as its other arguments.
func script(digest bool) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		text := choose(s, scripts)
		if digest {
			sum := sha1.Sum([]byte(text)) //nolint:gosec // see above
			text = hex.EncodeToString(sum[:])
		}
		return s.simpleCommand(append(args, []byte(text), []byte("1"), s.key()))
	}
}

// simpleCommand appends a command whose reply a script can return.
func (s *Sequence) simpleCommand(args [][]byte) [][]byte {
	for {
		if command := s.Next(); equalReplies(lower(command[0])) {
			return append(args, command...)
		}
	}
}

// equalReplies reports whether the replies of two servers to a command are equal. Same recognises the small differences only
// in the reply to the command itself. LPUSH does not exist yet.
func equalReplies(name string) bool {
	return timed[name] == 0 && orders[name] == exact && name != "object" && name != "memory" && name != "dump" && name != "lpush"
}
