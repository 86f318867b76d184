package types_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/quorddb/quord"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/selection"
)

// newTestNode starts a node with two tablets, of which {a} and {b} are in different ones.
func newTestNode(t *testing.T) (*keys, client.Login) {
	t.Helper()
	cfg := quord.Config{Dir: t.TempDir(), Settings: map[string]string{"tablets": "2"}}
	node, err := quord.Open(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { must(t, node.Close()) })
	login := client.Login{Addr: node.Addr(), Protocol: 2}
	k := &keys{t: t, client: client.New(login, patience)}
	t.Cleanup(func() { k.client.Close() })
	return k, login
}

// say executes commands, and returns the last reply as a text.
func (k *keys) say(lines ...string) (reply string) {
	k.t.Helper()
	for _, line := range lines {
		reply = fmt.Sprint(k.line(line, "", ""))
	}
	return reply
}

// copyThroughAFile exports the keys of one node, and imports them into another or the same one.
func copyThroughAFile(t *testing.T, from, to client.Login) {
	t.Helper()
	var file bytes.Buffer
	source, target := deployment.New(from), migrate.NewTarget(to, selection.Keys{Database: new(0)})
	defer source.Close()
	defer target.Close()
	progress := func() *migrate.Progress { return migrate.NewProgress(io.Discard, func(string) {}) }
	must(t, migrate.Export(t.Context(), &migrate.Source{Deployment: source, Keys: target.Only}, &file, progress()))
	must(t, migrate.Import(t.Context(), migrate.File{Path: "-", Stdin: &file}, target, progress()))
}

// A consumer that waits with CLAIM gets the job of a dead one as soon as that is idle for long enough, although no key changes.
func TestAWaitingConsumerClaimsIdleEntries(t *testing.T) {
	k, _ := newTestNode(t)
	k.say("XGROUP CREATE {a}s g 0 MKSTREAM", "XGROUP CREATE {b}s g 0 MKSTREAM", "XADD {b}s 1 f v", "XREADGROUP GROUP g dead STREAMS {b}s >")
	for _, streams := range []string{"{b}s >", "{a}s {b}s > >"} {
		// Without a change of the key, a session asks again only after 10 seconds.
		reply := k.line("XREADGROUP GROUP g c BLOCK 9000 CLAIM 300 STREAMS "+streams, "", "")
		var idle int
		if _, err := fmt.Sscanf(fmt.Sprint(reply), "[[{b}s [[1-0 [f v] %d", &idle); err != nil || idle < 300 {
			t.Errorf("waiting for %s: %v", streams, reply)
		}
	}
}

// An export keeps the released entries and the settings of a stream, and the messages of a small one.
func TestExportsOfStreamsWithProducersAndReleases(t *testing.T) {
	k, source := newTestNode(t)
	for _, key := range []string{"small", "large"} {
		k.say("XGROUP CREATE "+key+" g 0 MKSTREAM", "XCFGSET "+key+" IDMP-DURATION 5000", "XADD "+key+" 1 f v", "XNACK "+key+" g FAIL IDS 1 1 FORCE RETRYCOUNT 3")
	}
	for range 40 {
		k.say("XADD large * f " + strings.Repeat("x", 30_000))
	}
	sent := k.say("XADD small IDMP p m * f v")

	same, target := newTestNode(t)
	copyThroughAFile(t, source, target)
	for _, key := range []string{"small", "large"} {
		if got := same.say("XPENDING " + key + " g - + 9"); got != "[[1-0  -1 3]]" || !strings.Contains(same.say("XINFO STREAM "+key), "idmp-duration 5000") {
			t.Errorf("%s has lost its settings, or its pending entries are %s", key, got)
		}
	}
	if got := same.say("XADD small IDMP p m * f v"); got != sent {
		t.Errorf("the message %s became another entry, %s", sent, got)
	}
}
