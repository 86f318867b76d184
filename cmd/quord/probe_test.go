package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestProbe(t *testing.T) {
	var asked, lags atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/servingz":
			http.NotFound(w, r)
		case r.URL.Path == "/expendable" && asked.Add(1) < 4:
			http.Error(w, "not expendable: a replica lags", http.StatusServiceUnavailable)
		case r.URL.Path == "/healthz" && lags.Add(-1) >= 0:
			http.Error(w, "no", http.StatusServiceUnavailable)
		default:
			http.Error(w, "yes", http.StatusOK)
		}
	}))
	defer node.Close()
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"readyz", exitDone, "yes\n"},
		{"/healthz", exitDone, "yes\n"},
		{"expendable", exitFailed, "quord: not expendable: a replica lags\n"},
		{"expendable --wait 1d", exitDone, "yes\n"},
		{"servingz --wait 1ms", exitFailed, "/servingz answers 404 Not Found\n"},
		{"healthz --wait 50ms --while-resolves localhost", exitDone, "yes\n"},
		{"healthz --wait 50ms --while-resolves no..name", exitFailed, "quord: no\n"}, // no resolver is asked for such a name
		{"servingz --wait 50ms --while-resolves localhost", exitFailed, "404 Not Found\n"},
		{"healthz --while-resolves localhost", exitUsage, "want --wait too"},
		{"healthz --wait 1d --while-resolves localhost --until-gone localhost", exitDone, "yes\n"},
		{"healthz --wait 1d --while-resolves localhost --until-gone no..name", exitFailed, "no..name no longer exists, so the wait ends: no\n"},
		{"readyz --wait 1d --until-gone no..name", exitDone, "yes\n"},
		{"healthz --until-gone localhost", exitUsage, "want --wait too"},
		{"expendable --end-wait", exitFailed, "is waiting here"},
		{"readyz --end-wait", exitUsage, "want the check expendable"},
		{"metrics", exitUsage, "allowed are healthz readyz servingz leadingz expendable"},
		{"readyz --wait -1s", exitUsage, "--wait"},
		{"readyz --http-addr 7379", exitUsage, "want host:port"},
	} {
		lags.Store(int32(3 * strings.Count(c.args, "--while-resolves")))
		var out bytes.Buffer
		a := app{out: &out, err: &out, environ: []string{"TMPDIR=" + t.TempDir()}}
		code := a.run(append([]string{"probe", "--http-addr", node.Listener.Addr().String()}, strings.Fields(c.args)...))
		if code != c.code || !strings.Contains(out.String(), c.says) {
			t.Errorf("%s: exit code %d and %q, want %d and %q", c.args, code, &out, c.code, c.says)
		}
	}
}

// An operator could not stop a pod whose hook waits, for up to a day.
func TestAnotherProbeEndsTheWait(t *testing.T) {
	asked := make(chan struct{})
	note := sync.OnceFunc(func() { close(asked) })
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		note()
		http.Error(w, "not expendable", http.StatusServiceUnavailable)
	}))
	defer node.Close()
	environ := []string{"TMPDIR=" + t.TempDir()}
	probe := func(flags ...string) string {
		var out bytes.Buffer
		a := app{out: &out, err: &out, environ: environ}
		code := a.run(append([]string{"probe", "expendable", "--http-addr", node.Listener.Addr().String()}, flags...))
		return fmt.Sprint(code, " ", &out)
	}
	hook := make(chan string)
	go func() { hook <- probe("--wait", "1m", "--while-resolves", "localhost") }()
	<-asked
	if said := probe("--wait", "1ns"); !strings.Contains(said, "not expendable") { // an operator's own probe comes and goes
		t.Errorf("a further probe: %q", said)
	}
	if said := probe("--end-wait"); said != "0 the waiting probe gives up\n" {
		t.Fatalf("--end-wait: %q", said)
	}
	if said := <-hook; said != fmt.Sprintln("1 quord:", errWaitEnded) {
		t.Errorf("the waiting probe: %q", said)
	}
}

// The yes of a node on another machine must not restart this one, and a health check must not fail on a variable that it does not use.
func TestProbeIgnoresOtherMachines(t *testing.T) {
	for value, here := range map[string]bool{"": false, "127.0.0.1:6380": true, "localhost": true, "192.0.2.1": false, "redis://:[": false} {
		var out bytes.Buffer
		a := app{out: &out, err: &out, environ: []string{nodeVariable + "=" + value}}
		if a.variableIsHere() != here {
			t.Errorf("%q counts as a node on this machine: %v", value, !here)
		}
	}
}
