package redisfile

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// The clock of the scratch server stands in 1970. Old versions of Redis write some commands with a TTL, and so do the programs that
// prepare a file for `redis-cli --pipe`. As in Redis, such a TTL counts from the time of loading.

// ttlUnits has the commands whose second argument is a TTL, with its unit in milliseconds.
var ttlUnits = map[string]int64{"expire": 1000, "pexpire": 1, "hexpire": 1000, "hpexpire": 1, "setex": 1000, "psetex": 1, "restore": 1}

// firstOption has the commands that take EX and PX, with the position at which their options begin.
var firstOption = map[string]int{"set": 3, "getex": 2, "hsetex": 2, "hgetex": 2}

// findTTL returns the position of the TTL in a command, and its unit in milliseconds. The unit is 0 if there is none.
func findTTL(name string, args [][]byte) (at int, unit int64) {
	if len(args) < 3 || name == "restore" && slices.ContainsFunc(args[3:], func(arg []byte) bool { return is(arg, "absttl") }) {
		return 0, 0
	}
	at = firstOption[name]
	if name == "msetex" {
		pairs, _ := strconv.ParseUint(string(args[1]), 10, 30) // the command fails without a number
		at = 2 + 2*int(pairs)
	}
	for ; at > 0 && at+1 < len(args) && !is(args[at], "fields"); at++ {
		switch {
		case is(args[at], "ex"):
			return at + 1, 1000
		case is(args[at], "px"):
			return at + 1, 1
		}
	}
	return 2, ttlUnits[name]
}

func is(arg []byte, word string) bool {
	return len(arg) == len(word) && strings.EqualFold(string(arg), word)
}

// extendTTL adds the time since 1970 to the TTL of a command, if it has one. now is that time in milliseconds.
func extendTTL(name string, args [][]byte, now int64) {
	at, unit := findTTL(name, args)
	if unit == 0 {
		return
	}
	if ttl, err := strconv.ParseInt(string(args[at]), 10, 64); err == nil && ttl > 0 && ttl < math.MaxInt64-now {
		args[at] = strconv.AppendInt(nil, ttl+(now+unit-1)/unit, 10)
	}
}

// beforeRedis is the beginning of 2009 in milliseconds. After a script, an earlier expiry comes from a TTL in it.
const beforeRedis = 1_230_768_000_000

// extendTTLsOfScripts is like extendTTL for the result of scripts, whose commands the replay does not see.
func extendTTLsOfScripts(k *keycopy.Key, now int64) {
	if k.ExpiresAt > 0 && k.ExpiresAt < beforeRedis {
		k.ExpiresAt += now
	}
	for field, at := range k.FieldExpiresAt {
		if at < beforeRedis {
			k.FieldExpiresAt[field] += now
		}
	}
}
