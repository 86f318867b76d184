package redisfile

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// An append-only file has the JSON commands as the client has sent them, and the modules of the servers give some of them different
// effects. Quord evaluates them as Redis 8 does. The replay corrects the common differences, and refuses the key at any other one.

// origin tells which server has written a file.
type origin uint8

const (
	unknownServer origin = iota // the file does not begin with an RDB file
	olderRedis
	redis8
	valkey
)

// originOf returns the origin for the results of rdb.File.Server.
func originOf(server, version string) origin {
	first, _, _ := strings.Cut(version, ".")
	switch major, _ := strconv.Atoi(first); {
	case server == "valkey":
		return valkey
	case major >= 8:
		return redis8
	case major > 0:
		return olderRedis
	}
	return unknownServer
}

func (o origin) mayBeValkey() bool { return o == valkey || o == unknownServer }

const (
	pathName = `[\w:\-\x{80}-\x{10FFFF}]+`
	pathStep = `\.` + pathName + `|\['[^'"\\]+'\]|\["[^'"\\]+"\]|\[(?:\d+|-1)\]`
	wildcard = `\.\*|\[\*\]`
)

// All modules find the same values for these paths. They differ in filters, slices, unions, descendants and indexes out of range.
var (
	singlePath = regexp.MustCompile(`^(?:\.|(?:\$|` + pathName + `)?(?:` + pathStep + `)*)$`)
	widePath   = regexp.MustCompile(`^\$(?:` + pathStep + `|` + wildcard + `)*$`)
)

func isRoot(path string) bool { return path == "$" || path == "." }

// edit is the replay of one JSON command.
type edit struct {
	*replay
	database int
	args     [][]byte
	name     string // in lower case, without json.
	places   []place
	err      error // the first failure of the server
}

// place is a key and a path in a command.
type place struct{ key, path string }

// edit executes a JSON command with at least a key.
func (r *replay) edit(ctx context.Context, database int, args [][]byte) error {
	e := edit{replay: r, database: database, args: args, name: strings.ToLower(string(args[0][len("json."):]))}
	e.places = []place{{string(args[1]), "."}}
	if len(args) > 3 || len(args) == 3 && e.name != "strappend" {
		e.places[0].path = string(args[2])
	}
	for i := 4; e.name == "mset" && i+1 < len(args); i += 3 {
		e.places = append(e.places, place{string(args[i]), string(args[i+1])})
	}
	if r.origin.mayBeValkey() {
		r.noteLongNumbers(args[min(3, len(args)):]...)
	}
	e.run(ctx)
	return e.err
}

func (e *edit) run(ctx context.Context) {
	first := e.places[0]
	if (e.name == "del" || e.name == "forget") && !isRoot(first.path) && e.origin != redis8 {
		defer e.keepEmptyRoot(ctx, first, e.ask(ctx, "JSON.TYPE", first.key), e.ask(ctx, "PEXPIRETIME", first.key))
	}
	if e.name == "set" && isRoot(first.path) && len(e.args) == 4 && e.origin == valkey { // nothing of the earlier value is left
		delete(e.refused, name{e.database, first.key})
	}
	for i, p := range e.places {
		if !isRoot(p.path) && slices.ContainsFunc(e.places[:i], p.mayDependOn) || e.origin.mayBeValkey() && e.differsInValkey(ctx, p) {
			e.doubt(ctx, p)
		}
	}
	if e.err == nil {
		e.err = e.apply(ctx, e.database, e.args)
	}
	for _, p := range e.places {
		switch {
		case !e.origin.mayBeValkey():
		case (e.name == "set" || e.name == "mset") && isRoot(p.path):
			e.endExpiry(ctx, p)
		case e.name == "numincrby" || e.name == "nummultby":
			e.checkArithmetic(ctx, p)
		}
	}
}

// ask executes a command, and returns its reply as text.
func (e *edit) ask(ctx context.Context, words ...any) string {
	var reply any
	if e.err == nil {
		reply, _, e.err = e.do(ctx, e.database, words...)
	}
	return fmt.Sprint(reply)
}

// doubt refuses a key whose value may differ from that in the server.
func (e *edit) doubt(ctx context.Context, p place) {
	if e.err == nil {
		e.err = e.refuse(ctx, e.database, p.key, fmt.Errorf("%.64q at %.100q in the append-only file has different effects in different servers: "+
			"import an RDB file, or from the running server", e.args[0], p.path))
	}
}

var pathPunctuation = strings.NewReplacer(`["`, ".", `['`, ".", `"]`, "", `']`, "", "[", ".", "]", "")

// mayDependOn reports whether an earlier triple of JSON.MSET may change what the path finds. Redis looks up all paths first.
func (p place) mayDependOn(earlier place) bool {
	if p.key != earlier.key {
		return false
	}
	if isRoot(earlier.path) || !singlePath.MatchString(p.path) || !singlePath.MatchString(earlier.path) || strings.Contains(p.path+earlier.path, "[-") {
		return true
	}
	steps := func(path string) string { return strings.TrimLeft(pathPunctuation.Replace(path), "$.") }
	return strings.HasPrefix(steps(p.path), steps(earlier.path)+".")
}

// differsInValkey reports whether Valkey may give the command another effect, which the replay does not correct.
func (e *edit) differsInValkey(ctx context.Context, p place) bool {
	single := singlePath.MatchString(p.path)
	if !single && !widePath.MatchString(p.path) {
		return true
	}
	switch e.name {
	case "set", "mset": // Valkey adds the last member to each object that lacks it
		return !single && !strings.HasSuffix(strings.TrimSuffix(p.path, "]"), "*")
	case "clear": // Redis leaves these kinds as they are
		kinds := e.ask(ctx, "JSON.TYPE", p.key, p.path)
		return strings.Contains(kinds, "string") || strings.Contains(kinds, "boolean")
	case "arrtrim": // Valkey does not count from the end
		return slices.ContainsFunc(e.args[2:], func(arg []byte) bool { return len(arg) > 0 && arg[0] == '-' })
	case "strappend": // Valkey cuts both strings off at this character
		return strings.Contains(e.ask(ctx, "JSON.GET", p.key, p.path)+string(e.args[len(e.args)-1]), `\u0000`)
	}
	return false
}

// keepEmptyRoot follows JSON.DEL, with the earlier kind and expiry of the document. Only Redis 8 deletes a key with its last child.
func (e *edit) keepEmptyRoot(ctx context.Context, p place, kind, expiry string) {
	empty := map[string]string{"object": "{}", "array": "[]"}[kind]
	if empty == "" || e.ask(ctx, "JSON.SET", p.key, "$", empty, "NX") != "OK" {
		return
	}
	if expiry != "-1" {
		e.ask(ctx, "PEXPIREAT", p.key, expiry)
	}
	if e.origin == unknownServer {
		e.doubt(ctx, p)
	}
}

// endExpiry follows the replacement of a whole document. Redis keeps the expiry of the key, and Valkey does not.
func (e *edit) endExpiry(ctx context.Context, p place) {
	had := e.ask(ctx, "PERSIST", p.key) == "1"
	if had && e.origin == unknownServer {
		e.doubt(ctx, p)
	}
}

// checkArithmetic follows a command on numbers. Valkey calculates in a float64 unless it adds two int64, and prints 3.0 as 3.
func (e *edit) checkArithmetic(ctx context.Context, p place) {
	for number := range strings.SplitSeq(strings.Trim(e.ask(ctx, "JSON.GET", p.key, p.path), "[]"), ",") {
		f, _ := strconv.ParseFloat(number, 64) // other values stay 0
		_, notInt64 := strconv.ParseInt(number, 10, 64)
		switch whole, isWhole := strings.CutSuffix(number, ".0"); {
		case math.Abs(f) >= 1<<53 && (e.name == "nummultby" || notInt64 != nil):
			e.doubt(ctx, p)
		case isWhole && e.origin == valkey && singlePath.MatchString(p.path) && strings.Contains(e.ask(ctx, "JSON.TYPE", p.key, p.path), "number"):
			e.ask(ctx, "JSON.SET", p.key, p.path, whole)
		}
	}
}
