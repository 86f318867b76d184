package differential

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/manual"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// newer lists commands of Redis 7.2 to 8.0 and of Valkey 9 that Quord has and the installed redis-server 7.0 lacks.
var newer = map[string]bool{
	"client|setinfo": true, "client|no-touch": true, "delifeq": true,
	"hexpire": true, "hpexpire": true, "hexpireat": true, "hpexpireat": true, "httl": true, "hpttl": true, "hexpiretime": true,
	"hpexpiretime": true, "hpersist": true, "hgetdel": true, "hgetex": true, "hsetex": true,
}

// newerInfo lists commands that have another arity since Redis 7.2.
var newerInfo = map[string]bool{"zrank": true, "zrevrank": true}

// Clients that route by COMMAND, and administrators with ACL rules, get the same command table as from Redis.
func TestCommandInfoAgreesWithRedis(t *testing.T) {
	redis := newTestRedis(t)
	for _, spec := range command.List() {
		for _, s := range append([]*eval.Spec{spec}, spec.Subcommands...) {
			name := s.FullName()
			if strings.HasPrefix(name, "quord.") || newer[name] || newerInfo[name] || s.Format > format.Oldest {
				continue
			}
			t.Run(name, func(t *testing.T) {
				want := infoOf(t, do(t, redis, "COMMAND", "INFO", name))
				got := infoOf(t, command.AppendCommand(nil, [][]byte{[]byte("command"), []byte("info"), []byte(name)}))
				if s.Blocking != nil { // scripts may call them since Redis 7.2
					want[2] = strings.Replace(want[2], ` +"noscript"`, "", 1)
				}
				// The last element holds the subcommands, which are compared on their own.
				for i := range 9 {
					if want[i] != got[i] {
						t.Errorf("element %d of COMMAND INFO differs\nredis: %s\nquord: %s", i, want[i], got[i])
					}
				}
			})
		}
	}
}

// Tools for command completion read all names, including subcommands, from one list. doc/commands.md gives a reason for each
// command of Redis that is missing.
func TestCommandListAgreesWithRedis(t *testing.T) {
	redis := newTestRedis(t)
	names := func(reply []byte) map[string]bool {
		v, rest, err := resp.Parse(reply)
		if err != nil || len(rest) != 0 {
			t.Fatalf("%q: %v", reply, err)
		}
		all := map[string]bool{}
		for _, e := range v.Elems {
			all[e.String()] = true
		}
		return all
	}
	theirs := names(do(t, redis, "COMMAND", "LIST"))
	ours := names(command.AppendCommand(nil, [][]byte{[]byte("command"), []byte("list")}))
	for name := range ours {
		plain := strings.Trim(name, `"`)
		if !theirs[name] && !newer[plain] && !ofLaterFormat(plain) && !strings.HasPrefix(plain, "quord.") {
			t.Errorf("Redis does not list %s", name)
		}
	}
	for quoted := range theirs {
		if name := strings.Trim(quoted, `"`); !ours[quoted] && !manual.Missing(name) {
			t.Errorf("%s is missing, and doc/commands.md gives no reason", name)
		}
	}
	for _, spec := range command.List() {
		for _, s := range spec.Subcommands {
			if name := s.FullName(); !ours[name] && !ours[`"`+name+`"`] {
				t.Errorf("%s is not listed", name)
			}
		}
	}
}

// infoOf returns the ten elements of the only entry, with their sets sorted.
func infoOf(t *testing.T, reply []byte) []string {
	t.Helper()
	v, rest, err := resp.Parse(reply)
	if err != nil || len(rest) != 0 || len(v.Elems) != 1 || len(v.Elems[0].Elems) != 10 {
		t.Fatalf("%q is not one entry of ten elements: %v", reply, err)
	}
	elements := make([]string, 10)
	for i, e := range v.Elems[0].Elems {
		elements[i] = canonical(e)
	}
	return elements
}

// canonical formats a value so that the order of sets and maps does not matter. It omits the notes on key
// specifications.
func canonical(v resp.Value) string {
	if len(v.Elems) == 0 {
		return string(v.Kind) + v.String()
	}
	var parts []string
	for i := 0; i < len(v.Elems); i++ {
		part := canonical(v.Elems[i])
		if v.Kind == '%' {
			i++
			if strings.Contains(part, "notes") {
				continue
			}
			part += "=" + canonical(v.Elems[i])
		}
		parts = append(parts, part)
	}
	if v.Kind == '~' || v.Kind == '%' {
		slices.Sort(parts)
	}
	return string(v.Kind) + "[" + strings.Join(parts, " ") + "]"
}

// COMMAND with its subcommands, and invalid commands, get the same replies as from Redis.
func TestCommandSubcommandsAgreeWithRedis(t *testing.T) {
	redis := newTestRedis(t)
	for _, line := range []string{
		"COMMAND GETKEYS sort a store c", "COMMAND GETKEYSANDFLAGS sort a store c", "COMMAND GETKEYSANDFLAGS get a", "COMMAND GETKEYSANDFLAGS set a 1",
		"COMMAND GETKEYSANDFLAGS set a 1 get", "COMMAND GETKEYSANDFLAGS set a get", "COMMAND GETKEYSANDFLAGS mset a 1 b 2", "COMMAND GETKEYSANDFLAGS lmove a b left right",
		"COMMAND GETKEYSANDFLAGS eval x 2 k1 k2", "COMMAND GETKEYSANDFLAGS zunionstore d 2 a b", "COMMAND GETKEYSANDFLAGS xread streams a b 0 0",
		"COMMAND GETKEYSANDFLAGS bitfield a get u8 0", "COMMAND GETKEYSANDFLAGS bitfield a set u8 0 1", "COMMAND GETKEYSANDFLAGS georadius a 1 1 1 m store b",
		"COMMAND GETKEYSANDFLAGS ping", "COMMAND GETKEYSANDFLAGS object encoding a", "COMMAND GETKEYSANDFLAGS copy a b", "COMMAND GETKEYSANDFLAGS ping b",
		"COMMAND GETKEYS mset a b c d", "COMMAND GETKEYS nosuch a b", "COMMAND GETKEYS ping b", "COMMAND GETKEYS ping",
		"COMMAND GETKEYS getrange a b", "COMMAND GETKEYS del a b c", "COMMAND GETKEYS set k v ex 10",
		"COMMAND INFO nosuch", "COMMAND INFO get|x", "COMMAND INFO config|nosuch", "COMMAND DOCS nosuch",
		"COMMAND LIST FILTERBY ACLCAT nosuch", "COMMAND LIST FILTERBY MODULE nosuch", "COMMAND LIST FILTERBY PATTERN getd*",
		"COMMAND LIST FILTERBY PATTERN CONFIG|G*", "COMMAND LIST FILTERBY x y", "COMMAND LIST x", "COMMAND LIST FILTERBY PATTERN",
		"COMMAND COUNT x", "COMMAND nosuch", "COMMAND HELP x", "CONFIG", "CONFIG nosuch", "CLIENT KILL", "CLIENT",
		"nosuch", "nosuch a b", "GET", "get a b", "MSET a", "MSET a b c", "msetnx a b c", "DEL", "_len", "_scan 0", "SELECT",
		"nosuch " + strings.Repeat("x", 100) + " " + strings.Repeat("y", 100) + " z", strings.Repeat("n", 200),
		"CLIENT " + strings.Repeat("n", 200),
	} {
		args := strings.Fields(line)
		words := make([][]byte, len(args))
		for i, a := range args {
			words[i] = []byte(a)
		}
		want := do(t, redis, args...)
		spec, got := command.Check(words, nil)
		if spec != nil && strings.EqualFold(args[0], "command") {
			got = command.AppendCommand(nil, words)
		}
		if string(want) != string(got) {
			t.Errorf("%s\nredis: %q\nquord: %q", line, want, got)
		}
	}
}
