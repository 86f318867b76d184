package script

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/lua"
)

// harmless lists the global variables through which a script can neither change KEYS nor reach redis.call.
var harmless = []string{
	"ARGV", "assert", "bit", "cjson", "cmsgpack", "error", "ipairs", "math", "next", "pairs", "pcall", "select", "string", "struct",
	"table", "tonumber", "tostring", "type", "unpack",
}

// Calls returns the arguments of each redis.call and redis.pcall in the text of a script. It returns false if the script is invalid, may
// change KEYS, or may execute commands in another way.
func Calls(text []byte) (calls [][]lua.Operand, ok bool) {
	_, header, err := parseHeader(string(text))
	if err != nil {
		return nil, false
	}
	uses, ok := lua.Outline(string(text[header:]))
	for _, u := range uses {
		switch {
		case u.Assigned:
			ok = ok && u.Global == "ARGV"
		case u.Global == "KEYS":
			ok = ok && u.Part
		case u.Global != "redis":
			ok = ok && slices.Contains(harmless, u.Global)
		case u.Field == "call" || u.Field == "pcall":
			calls, ok = append(calls, u.Arguments), ok && u.Called
		default:
			ok = ok && u.Field != ""
		}
	}
	return calls, ok
}
