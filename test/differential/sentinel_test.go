package differential

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// refusedBySentinel are the commands of a real Sentinel that are no questions of a client: they administer the Sentinel, its users
// or its other clients, or concern keys.
var refusedBySentinel = strings.Fields(`shutdown client|kill client|pause command|getkeys command|getkeysandflags
	acl|cat acl|deluser acl|dryrun acl|genpass acl|load acl|save acl|setuser
	sentinel|config sentinel|debug sentinel|failover sentinel|flushconfig sentinel|info-cache sentinel|monitor sentinel|remove
	sentinel|reset sentinel|set sentinel|simulate-failure`)

// A client that works with the Sentinel of Redis or Valkey finds the same commands, replies and fields in Quord's.
func TestSentinelAgreesWithARealOne(t *testing.T) {
	short.Skip(t, short.Program)
	t.Parallel()
	c, err := cluster.Start(t.Context(), cluster.Config{Nodes: 3, Tablets: 1, Sentinel: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	ours := dialNode(t, c.Nodes[0].SentinelAddr)
	untilReply(t, ours, "SENTINEL MASTER mymaster", "num-slaves\r\n$1\r\n2")
	if err := c.Nodes[2].Kill(); err != nil {
		t.Fatal(err)
	}
	untilReply(t, ours, "SENTINEL REPLICAS mymaster", "s_down")

	t.Run("Redis", func(t *testing.T) { compareSentinels(t, dialNode(t, addrOf(ours)), "redis-server") })
	t.Run("Valkey", func(t *testing.T) {
		newTestValkey(t) // skips the test if Valkey is not installed
		compareSentinels(t, dialNode(t, addrOf(ours)), *valkey)
	})
}

func compareSentinels(t *testing.T, ours *Redis, program string) {
	master := startProcess(t, program, `save ""`)
	dead := startProcess(t, program, `save ""`)
	dead.kill()
	theirs := startProcess(t, program, fmt.Sprintf(`sentinel monitor mymaster 127.0.0.1 %s 2
		sentinel down-after-milliseconds mymaster 500
		sentinel known-replica mymaster 127.0.0.1 %s
		sentinel known-sentinel mymaster 127.0.0.1 %[2]s %s`, master.port, dead.port, strings.Repeat("a", 40)), "--sentinel").Redis

	names := textsOf(parseReply(t, must(t, ours, "COMMAND LIST")))
	for _, name := range textsOf(parseReply(t, must(t, theirs, "COMMAND LIST"))) {
		if there := slices.Contains(names, name); there == slices.Contains(refusedBySentinel, name) {
			t.Errorf("%s: accepted %t, and listed as refused %[2]t", name, there)
		}
	}

	for line := range strings.SplitSeq(`CLIENT GETREDIR, CLIENT TRACKINGINFO, CLIENT TRACKING ON OPTIN, CLIENT GETREDIR, CLIENT TRACKINGINFO,
		CLIENT CACHING YES, CLIENT CACHING NO, CLIENT TRACKING OFF, CLIENT TRACKING ON BCAST PREFIX a NOLOOP, CLIENT TRACKINGINFO,
		CLIENT TRACKING MAYBE, CLIENT TRACKING ON PREFIX, CLIENT NO-EVICT ON, CLIENT NO-EVICT 1, CLIENT REPLY ON, CLIENT UNPAUSE,
		CLIENT UNBLOCK 99, CLIENT SETNAME a, CLIENT GETNAME, CLIENT NONE, ACL WHOAMI, ACL USERS, ACL GETUSER none, ACL LOG, ACL LOG RESET,
		COMMAND INFO get, COMMAND DOCS get, PUBLISH a b, PING, PING a, ROLE, SENTINEL PENDING-SCRIPTS, SENTINEL GET-MASTER-ADDR-BY-NAME none,
		SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *`, ",") {
		if got, want := say(t, ours, "%s", line), say(t, theirs, "%s", line); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	for _, line := range []string{"CLIENT ID", "CLIENT INFO", "CLIENT LIST", "CLIENT HELP", "ACL LIST", "ACL GETUSER default", "COMMAND", "COMMAND DOCS"} {
		if got, want := must(t, ours, "%s", line), must(t, theirs, "%s", line); got[0] != want[0] {
			t.Errorf("%s: got %.50q, want the type of %.50q", line, got, want)
		}
	}

	compareSentinelInfo(t, ours, theirs)

	for _, question := range []struct{ command, flags string }{
		{"SENTINEL MASTERS", "master"},
		{"SENTINEL REPLICAS mymaster", "s_down,slave,disconnected"},
		{"SENTINEL SENTINELS mymaster", "s_down,sentinel,disconnected"},
	} {
		fields := func(r *Redis) (names []string) {
			eventually(t, question.flags+" in "+question.command, func() bool {
				for _, node := range parseReply(t, must(t, r, "%s", question.command)).Elems {
					values := map[string]string{}
					for pair := range slices.Chunk(textsOf(node), 2) {
						values[pair[0]] = pair[1]
					}
					if values["flags"] == question.flags {
						names = slices.Sorted(maps.Keys(values))
					}
				}
				return names != nil
			})
			return names
		}
		if got, want := fields(ours), fields(theirs); !slices.Equal(got, want) {
			t.Errorf("%s has the fields\n%v, want\n%v", question.command, got, want)
		}
	}
}

// generalFields matches the sections of a Sentinel's INFO, and the fields that do not describe the inner workings of Redis.
var generalFields = regexp.MustCompile(`^(# (Server|Clients|Stats|CPU|Sentinel)|redis_(version|mode)|os|process_id|tcp_port|uptime_.*|` +
	`(connected|blocked|evicted)_clients|maxclients|total_(connections_received|commands_processed|net_(in|out)put_bytes|error_replies)|` +
	`instantaneous_(ops_per_sec|(in|out)put_kbps)|rejected_connections|pubsub_(channels|patterns)|keyspace_(hits|misses)|used_cpu_(sys|user)|` +
	`sentinel_(masters|tilt.*|.*scripts.*|simulate.*)|master0)$`)

// compareSentinelInfo checks that Quord has the general fields, and that each field is of the same kind. Telegraf drops the whole
// measurement if it cannot parse one.
func compareSentinelInfo(t *testing.T, ours, theirs *Redis) {
	kinds := func(r *Redis) map[string]string {
		fields := map[string]string{}
		for line := range strings.Lines(string(parseReply(t, must(t, r, "INFO all")).Text)) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
			switch {
			case name == "redis_git_sha1" || !regexp.MustCompile(`^-?\d+(\.\d+)?$`).MatchString(value):
				fields[name] = "text"
			case strings.Contains(value, "."):
				fields[name] = "fraction"
			default:
				fields[name] = "integer"
			}
		}
		delete(fields, "run_id") // it may have only decimal digits
		return fields
	}
	got := kinds(ours)
	for name, want := range kinds(theirs) {
		if got[name] != want && (got[name] != "" || generalFields.MatchString(name)) {
			t.Errorf("the field %s of INFO is of the kind %q, want %q", name, got[name], want)
		}
	}
}

func parseReply(t *testing.T, reply string) resp.Value {
	t.Helper()
	v, err := resp.NewReplyReader(bytes.NewBufferString(reply), 1<<20).Read()
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func textsOf(list resp.Value) (texts []string) {
	for _, e := range list.Elems {
		texts = append(texts, string(e.Text))
	}
	return texts
}
