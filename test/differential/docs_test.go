package differential

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// newerDocs lists commands whose syntax Redis 7.2 describes in another way than the installed redis-server 7.0, or to which
// Redis 7.2 or Valkey 9 has added options.
var newerDocs = []string{
	"client|kill", "client|list", "command|getkeys", "config|get", "set", "psubscribe", "lcs", "pfmerge", "zrank", "zrevrank",
	"geohash", "geopos", "georadius", "georadiusbymember", "xadd", "xclaim", "xsetid", "xinfo|consumers", "xinfo|stream",
	"xgroup|create", "xgroup|createconsumer", "xgroup|delconsumer", "xgroup|destroy", "xgroup|setid", "bgsave", "bitop", "hscan", "zscan",
	"xtrim", "xread", "xreadgroup", "zunion", "zinter", "zunionstore", "zinterstore", "geosearch", "geosearchstore",
}

// Tools that complete commands or generate clients read the syntax of each command from COMMAND DOCS.
func TestCommandDocsAgreeWithRedis(t *testing.T) {
	redis := newTestRedis(t)
	for _, spec := range command.List() {
		for _, s := range append([]*eval.Spec{spec}, spec.Subcommands...) {
			name := s.FullName()
			if strings.HasPrefix(name, "quord.") || newer[name] || ofLaterFormat(name) || slices.Contains(newerDocs, name) {
				continue
			}
			t.Run(name, func(t *testing.T) {
				want := docsOf(t, do(t, redis, "COMMAND", "DOCS", name))
				got := docsOf(t, command.AppendCommand(nil, [][]byte{[]byte("command"), []byte("docs"), []byte(name)}))
				if want != got {
					t.Errorf("\nredis: %s\nquord: %s", want, got)
				}
			})
		}
	}
}

// docsOf returns the version, the group and the syntax from the only entry of a reply to COMMAND DOCS.
func docsOf(t *testing.T, reply []byte) string {
	t.Helper()
	v, rest, err := resp.Parse(reply)
	if err != nil || len(rest) != 0 || len(v.Elems) != 2 {
		t.Fatalf("%q is not one entry: %v", reply, err)
	}
	docs := v.Elems[1]
	parts := make([]string, 0, 3)
	for _, field := range []string{"since", "group", "arguments"} {
		value, _ := docs.Lookup(field)
		parts = append(parts, canonical(syntax(value)))
	}
	return strings.Join(parts, " ")
}

// syntax removes the fields of arguments that do not belong to the syntax, and the names of groups of arguments, which
// Redis changes between versions.
func syntax(v resp.Value) resp.Value {
	group := false
	if kind, ok := v.Lookup("type"); ok {
		group = string(kind.Text) == "block" || string(kind.Text) == "oneof"
	}
	var kept []resp.Value
	for i := 0; i < len(v.Elems); i++ {
		if v.Kind == '%' {
			field := string(v.Elems[i].Text)
			i++
			if field == "since" || field == "display_text" || group && field == "name" {
				continue
			}
			kept = append(kept, v.Elems[i-1])
		}
		kept = append(kept, syntax(v.Elems[i]))
	}
	v.Elems = kept
	return v
}
