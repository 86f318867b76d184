package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var updatePage = flag.Bool("update", false, "write the generated parts of the manual instead of comparing them")

// The manual warns of every step that cannot be undone, and each can be tried first.
func TestTheManualListsTheSteps(t *testing.T) {
	const page, begin, end = "../../doc/irreversible.md", "-update writes this table -->\n", "<!-- end of the table -->"
	want := "| verb | asks | because |\n|---|---|---|\n"
	row := "|"
	for i, s := range irreversible {
		row += " `quord " + s.verb + "`"
		if next := irreversible[i+1:]; len(next) > 0 && next[0].when == s.when && next[0].loss == s.loss {
			row += ","
		} else {
			want += fmt.Sprintf("%s | %s | %s |\n", row, s.when, s.loss)
			row = "|"
		}
		cmd, _, err := new(app).root().Find(strings.Fields(s.verb))
		if err != nil || cmd.CommandPath() != "quord "+s.verb || cmd.Flags().Lookup("dry-run") == nil {
			t.Errorf("quord %s is no verb with --dry-run", s.verb)
		}
	}
	checkGenerated(t, page, begin, end, want+"\n")
}

// typed runs a command line as if a person had typed it, with the fixture's node in QUORD_NODE.
func (f *fixture) typed(line, answer string) (code int, out string) {
	var b bytes.Buffer
	a := app{in: strings.NewReader(answer), out: &b, err: &b, atShell: true, environ: []string{f.vars.Replace("QUORD_NODE=127.0.0.1:$PORT")}}
	return a.run(strings.Fields(strings.ReplaceAll(f.vars.Replace(line), "$DIR", f.dir))), b.String()
}

// mustType is like typed for a command that must succeed without a question.
func (f *fixture) mustType(line, want string) {
	f.Helper()
	if code, out := f.typed(line, ""); code != exitDone || !strings.Contains(out, want) || strings.Contains(out, "Go on?") {
		f.Fatalf("%s: exit code %d, want 0 and %q without a question:\n%s", line, code, want, out)
	}
}

// A slip at a shell changes nothing, and the dry run names the same cost as the question. A harmless use of the same verb is not asked.
func TestStepsThatCannotBeUndoneAsk(t *testing.T) {
	f := newFixture(t)
	f.startUntil("real-quord serve --init --dir node --addr 127.0.0.1:$PORT --peer-addr 127.0.0.1:0 --http-addr 127.0.0.1:0 --cluster-addr 127.0.0.1:0", "quord: clients")
	f.mustType("probe readyz --wait 2m", "which QUORD_NODE names\nready")
	f.write("keys", `{"db":0,"key":"book:1","type":"string","value":"old"}`)
	f.write("users", "user other on >secret ~* +get")
	f.mustType("import $DIR/keys", "imported 1 key")
	f.want("OK", "SET book:1 new; ACL SETUSER app on >secret")
	for _, harmless := range []string{
		"backup $DIR/b --keep 1", "set history off", "set history 1h", "del --match none*", "del absent", "hints drop",
		"keyspace set book: --maxmemory 1GiB --maxmemory-policy allkeys-lru", "keyspace set other: --maxmemory 2", "keyspace delete book:",
		"keyspace set cache: --maxmemory 1GiB --maxmemory-policy allkeys-lru", "keyspace set cache:lock: --maxmemory-policy noeviction",
	} {
		f.mustType(harmless, "")
	}

	for _, c := range []struct {
		line  string
		step  *step
		facts string
	}{
		{"leave", leaveStep, "would hand over its replicas of 1 tablet"},
		{"split 0", splitStep, "1 key would be split"},
		{"set history off", historyStep, "keep their changes for 1h"},
		{"set history 1s", historyStep, "keep their changes for 1h"},
		{"keyspace delete cache:lock:", exposeStep, "the limit of cache:* would cover these keys"},
		{"keyspace set cache:lock: --maxmemory-policy default", evictStep, "the limit of cache:* would cover these keys"},
		{"set time now", timeStep, "would set the time"},
		{"keyspace set book: --maxmemory 2 --maxmemory-policy allkeys-lru", evictStep, "allkeys-lru would evict all above 2 B"},
		{"ledger add s", ledgerStep, `begins with "s"`},
		{"del --match book:*", deleteStep, "would delete 1 key"},
		{"import $DIR/keys --replace", importStep, "has 1 key already"},
		{"restore $DIR/b --replace", restoreStep, "has 1 key already"},
		{"backup $DIR/b --keep 1", pruneStep, "has 1 backup, and --keep leaves 1"},
		{"backup list", strayStep, "new directory ./list"},
		{"users load $DIR/users --replace", usersStep, "would delete app"},
	} {
		cost := "this cannot be undone: " + c.step.loss
		code, out := f.typed(c.line, "n\n")
		if code != exitFailed || !strings.Contains(out, c.facts) || !strings.HasSuffix(out, cost+"\nGo on? [y/N] quord: nothing was changed\n") {
			t.Errorf("%s: exit code %d, want a question with %q:\n%s", c.line, code, c.facts, out)
		}
		f.mustType(c.line+" --dry-run", c.facts)
		f.mustType(c.line+" --dry-run", cost)
	}
	for line, s := range map[string]*step{
		"restore $DIR/b --follow --replace --delete-surplus": surplusStep,
		"standby follow $DIR/b --discard-writes":             discardStep,
		"standby promote":                                    promoteStep,
	} {
		if _, out := f.typed(line, ""); !strings.Contains(out, s.loss+"\nGo on?") {
			t.Errorf("%s does not ask:\n%s", line, out)
		}
	}
	f.want("new", "SET s1 v; GET book:1")
	f.want("[app default]", "ACL USERS")
	f.mustType("ring --json", `"tablets":1,`)
	f.mustType("set", "history ")
	f.mustType("set --json", `"history":"1h0m0s"`)
	f.mustType("set --json", `"together":"auto"`)

	if code, out := f.typed("del --match book:*", " Yes\n"); code != exitDone || !strings.HasSuffix(out, "deleted 1 key\n") {
		t.Errorf("after a yes: exit code %d\n%s", code, out)
	}
	f.mustType("del --match s* --yes", "deleted 1 key")

	f.must(os.Mkdir(filepath.Join(f.dir, "b", "20260101T000000.000Z-00000000"), 0o700))
	_, list := f.typed("list-backups $DIR/b", "")
	if lines := strings.Split(list, "\n"); len(lines) != 4 || !slices.Contains(strings.Fields(lines[1]), "1") || !strings.Contains(lines[2], "incomplete") {
		t.Errorf("the list of one backup and an incomplete one:\n%s", list)
	}
}

// These steps need a dead node, or a cluster of an earlier format.
func TestRemovalsAndANewFormatAsk(t *testing.T) {
	f := newFixture(t)
	f.startUntil("quord serve --dir node --addr 127.0.0.1:$PORT --zone upgraded", "fake node at")
	for line, cost := range map[string]string{
		"remove dead":  "QUORD.REMOVE " + fakeDead + " DRYRUN\nquord: this cannot be undone: " + removeStep.loss,
		"replace dead": "QUORD.REPLACE " + fakeDead + " DRYRUN\nquord: this cannot be undone: " + replaceStep.loss,
		"set format 2": "this cannot be undone: " + formatStep.loss,
	} {
		if code, out := f.typed(line, "n\n"); code != exitFailed || !strings.HasSuffix(out, cost+"\nGo on? [y/N] quord: nothing was changed\n") {
			t.Errorf("%s: exit code %d, want a question:\n%s", line, code, out)
		}
	}
}

// A script behind `docker exec -t` goes on by itself, and a promotion loses no time.
func TestAnAnnouncedStepGoesOn(t *testing.T) {
	for s, want := range map[*step]time.Duration{splitStep: 10 * time.Second, promoteStep: 0} {
		synctest.Test(t, func(t *testing.T) {
			var screen bytes.Buffer
			a, began := app{screen: &screen}, time.Now()
			err := a.confirm(t.Context(), s, func() (string, error) { return "facts", nil })
			if err != nil || time.Since(began) != want || !strings.Contains(screen.String(), s.loss) {
				t.Errorf("%s: %v after %v, want a wait of %v:\n%s", s.verb, err, time.Since(began), want, &screen)
			}
		})
	}
}
