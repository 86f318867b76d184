package surface

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// call is a command line of quord. FILE stands for a path.
type call struct{ verb, args string }

// calls are the command lines whose JSON is examined, in an order in which each has something to show.
var calls = []call{
	{"put", "key value"},
	{"get", "key"},
	{"scan", ""},
	{"usage", ""},
	{"export", "FILE"},
	{"del", "key"},
	{"import", "FILE"},
	{"keyspace set", "sessions: --read session"},
	{"keyspace set", "cache: --maxmemory 1GiB"},
	{"keyspace list", ""},
	{"keyspace delete", "sessions:"},
	{"token new", ""},
	{"token list", ""},
	{"split", "0 --dry-run"},
	{"set", "replace-after 1h"},
}

// reports are the command lines whose JSON depends on the moment, and on the node that answers.
var reports = []call{{"lookup", "key"}, {"status", ""}, {"ring", ""}, {"clients", ""}, {"bench", "--clients 1 --requests 20 --keys 2"}}

var (
	exposed  = regexp.MustCompile(`(?m)^# TYPE (\w+)`)
	labelled = regexp.MustCompile(`(?m)^(quord_\w+)\{(.*)\}`)
	label    = regexp.MustCompile(`(\w+)="[^"]*"`)
)

// addNode starts a cluster, and adds its commands, its parameters, the JSON of the verbs and the labels of its metrics.
func (s surface) addNode(t *testing.T, listed surface, omissible map[string]bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 2, Replicas: 1, Tablets: 1})
	must(t, err)
	defer func() { must(t, c.Remove()) }()
	node := c.Nodes[0]

	client := redis.NewClient(&redis.Options{Addr: node.Addr, ReadTimeout: time.Minute})
	defer client.Close()
	commands, err := client.Do(ctx, "COMMAND", "LIST").StringSlice()
	must(t, err)
	for _, name := range commands {
		s.add("command", name)
	}
	parameters, err := client.ConfigGet(ctx, "*").Result()
	must(t, err)
	for name := range parameters {
		s.add("parameter", name)
	}

	if client.Do(ctx, "GET").Err() == nil { // the metrics of errors appear with the first one
		t.Error("GET without a key succeeds")
	}

	out, _, _, err := cluster.Run(ctx, "version", "--json")
	must(t, err)
	s.addJSON(t, "quord version", out, nil)
	s.addCalls(ctx, t, c, node, calls, nil)

	// Nodes exchange their figures about once a second, so some lines appear only after a while.
	const rounds = 30
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for range rounds {
		for _, node := range c.Nodes {
			s.addCalls(ctx, t, c, node, reports, omissible)
			s.addMetrics(ctx, t, node)
		}
		if !slices.ContainsFunc(listed.without(s), isObserved) {
			return
		}
		<-tick.C
	}
}

func (s surface) addCalls(ctx context.Context, t *testing.T, c *cluster.Cluster, node *cluster.Node, calls []call, omissible map[string]bool) {
	t.Helper()
	file := filepath.Join(c.Dir, "keys.jsonl")
	for _, call := range calls {
		if !s["verb quord "+call.verb] {
			continue // the comparison with the list reports it
		}
		args := strings.Fields(call.verb + " " + call.args + " --json")
		if i := slices.Index(args, "FILE"); i >= 0 {
			args[i] = file
		}
		out, messages, _, err := c.Quord(ctx, node, args...)
		if err != nil || len(out) == 0 {
			t.Fatalf("quord %v: %v\n%s", args, err, messages)
		}
		s.addJSON(t, "quord "+call.verb, out, omissible)
	}
}

func (s surface) addMetrics(ctx context.Context, t *testing.T, node *cluster.Node) {
	t.Helper()
	metrics, _, err := node.HTTP(ctx, "/metrics")
	must(t, err)
	for _, line := range exposed.FindAllStringSubmatch(string(metrics), -1) {
		s.add("exposed", line[1])
	}
	for _, line := range labelled.FindAllStringSubmatch(string(metrics), -1) {
		for _, pair := range label.FindAllStringSubmatch(line[2], -1) {
			s.add("label", line[1], pair[1])
		}
	}
}
