package server

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// clientFilter selects the sessions for CLIENT LIST and CLIENT KILL. It looks at their lines in CLIENT LIST, so that a filter
// always agrees with what the operator sees.
type clientFilter struct {
	srv    *Server
	asking *session // nil for the question of another node
	skipMe bool
	badID  string // the error for an invalid id
	tests  []clientTest
	ids    []int64 // of the filters ID
	byUser bool    // there is a filter USER
	byAddr bool    // there is a filter ADDR
}

// clientTest reports whether a session is selected. field returns a value of its line.
type clientTest func(field func(name string) string) bool

// find returns the sessions that pass all tests.
func (f *clientFilter) find(now time.Time) []*session {
	return slices.DeleteFunc(f.srv.all(), func(o *session) bool {
		if o == f.asking && f.skipMe {
			return true
		}
		return len(f.tests) > 0 && !f.passes(o.describe(now))
	})
}

// reachesOthers reports whether CLIENT KILL concerns other nodes. Users belong to the cluster, and an id names its node. An address may come from
// the lines of other nodes in CLIENT LIST. found counts the clients of this node that match.
func (f *clientFilter) reachesOthers(found int) bool {
	if len(f.ids) == 0 {
		return f.byUser || f.byAddr && found == 0 && f.asking.listsOthers()
	}
	return len(f.ids) <= maxForeignIDs && slices.ContainsFunc(f.ids, f.srv.isForeign)
}

// passes reports whether a line of CLIENT LIST passes all tests.
func (f *clientFilter) passes(line string) bool {
	line = " " + line // no value has a space
	field := func(name string) string {
		_, rest, _ := strings.Cut(line, " "+name+"=")
		value, _, _ := strings.Cut(rest, " ")
		return value
	}
	return !slices.ContainsFunc(f.tests, func(passes clientTest) bool { return !passes(field) })
}

// maxClientTests bounds the filters of one command, because each is applied to all clients.
const maxClientTests = 64

// parse parses the filters. It returns the text of an error, or "".
func (f *clientFilter) parse(words [][]byte) (problem string) {
	for len(words) >= 2 {
		if len(f.tests) == maxClientTests {
			return fmt.Sprintf("ERR at most %d filters are allowed", maxClientTests)
		}
		name, negated := strings.CutPrefix(strings.ToLower(string(words[0])), "not-")
		var test clientTest
		used := 1
		switch {
		case name == "skipme" && !negated && (is(words[1], "yes") || is(words[1], "no")):
			f.skipMe, words = is(words[1], "yes"), words[2:]
			continue
		case name == "id":
			test, used = idTest(words[1:])
			if test == nil {
				return f.badID
			}
			for i := 0; i < used && !negated; i++ {
				id, _ := resp.ParseInt(words[1+i])
				f.ids = append(f.ids, id)
			}
		case name == "user" && f.srv.users.Find(string(words[1])) == nil:
			return fmt.Sprintf("ERR No such user '%.128s'", words[1])
		case negated && (name == "maxage" || name == "idle"):
			return errSyntax
		default:
			test, problem = valueTest(name, string(words[1]))
			if problem != "" {
				return problem
			}
		}
		f.byUser = f.byUser || name == "user" && !negated
		f.byAddr = f.byAddr || name == "addr" && !negated
		f.tests = append(f.tests, func(field func(string) string) bool { return test(field) != negated })
		words = words[1+used:]
	}
	if len(words) > 0 {
		return errSyntax
	}
	return ""
}

// idTest returns the test for the ids at the beginning of words, and their number. It returns nil if there is none, or an invalid one.
func idTest(words [][]byte) (test clientTest, used int) {
	ids := map[string]bool{}
	for _, word := range words {
		id, isInt := resp.ParseInt(word)
		if !isInt {
			break
		}
		if id < 1 {
			return nil, 0
		}
		ids[string(word)] = true
		used++
	}
	if used == 0 {
		return nil, 0
	}
	return func(field func(string) string) bool { return ids[field("id")] }, used
}

// clientFlags are the flags that Valkey has in CLIENT LIST. No client of Quord has most of them.
const clientFlags = "OSMPxbtRBdcuAUreTIiEN"

// valueTest returns the test for a filter with one value, or the text of an error.
func valueTest(name, value string) (test clientTest, problem string) {
	n, isInt := resp.ParseInt(value)
	switch name {
	case "db":
		if !isInt {
			return nil, "ERR DB is not an integer or out of range"
		}
		if n < 0 || n >= record.Databases {
			return nil, fmt.Sprintf("ERR DB number should be between 0 and %d", record.Databases-1)
		}
	case "addr", "laddr", "name", "user", "lib-name", "lib-ver":
	case "ip":
		return func(field func(string) string) bool {
			host, _, _ := net.SplitHostPort(field("addr"))
			return host == value
		}, ""
	case "maxage", "idle":
		if !isInt {
			return nil, "ERR " + name + " is not an integer or out of range"
		}
		if n < 1 {
			return nil, "ERR " + name + " should be greater than 0"
		}
		return func(field func(string) string) bool {
			seconds, _ := strconv.ParseInt(field(strings.TrimPrefix(name, "max")), 10, 64)
			return seconds >= n
		}, ""
	case "flags":
		return lettersTest(name, value, clientFlags)
	case "capa":
		return lettersTest(name, value, "r")
	case "type":
		return typeTest(value)
	default:
		return nil, errSyntax
	}
	return func(field func(string) string) bool { return field(name) == value }, ""
}

// lettersTest returns the test that a field has all letters of value.
func lettersTest(name, value, allowed string) (test clientTest, problem string) {
	if len(value) > len(allowed) || strings.Trim(value, allowed) != "" {
		return nil, fmt.Sprintf("ERR Unknown %s found in the provided filter: %.128s", name, value)
	}
	return func(field func(string) string) bool { return strings.Trim(value, field(name)) == "" }, ""
}

// typeTest returns the test for a client type of Redis. Quord has no replicas as clients.
func typeTest(value string) (test clientTest, problem string) {
	wanted := strings.ToLower(value)
	if !slices.Contains([]string{"normal", "pubsub", "master", "primary", "replica", "slave"}, wanted) {
		return nil, fmt.Sprintf("ERR Unknown client type '%.128s'", value)
	}
	return func(field func(string) string) bool {
		if strings.Contains(field("flags"), "P") {
			return wanted == "pubsub"
		}
		return wanted == "normal"
	}, ""
}
