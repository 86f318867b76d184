package node

import (
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/front/httpd"
)

// Dashboards and alerts need the latency of commands, and each queue with its limit. If the page cannot be parsed, they
// show nothing.
func TestMetrics(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init", "--password", "secret")
	c := m.client()
	c.must("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", "wrong")
	c.must("+OK", "AUTH", "secret")
	c.must("+OK", "SET", "k", "v")
	c.must("-ERR value is not an integer or out of range", "INCR", "k")
	c.must("$-1", "GET", "none")
	c.must("+OK", "READONLY")
	c.must("$-1", "GET", "none")
	c.must("+OK", "MSET", "a", "1", "b", "2")
	if _, err := c.do("QUORD.SETTING", "multi-key", "split"); err != nil {
		t.Fatal(err)
	}
	c.must("+OK", "MSET", "a", "1", "b", "2", "c", "3", "d", "4")

	w := httptest.NewRecorder()
	httpd.Handler(m.node.consoleConfig()).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	page := w.Body.String()
	line := regexp.MustCompile(`^(# (HELP|TYPE) \w+ .+|(quord|go|process)_\w+(\{(\w+="[^"]*",?)+\})? [-+.0-9eE]+)\n$`)
	for l := range strings.Lines(page) {
		if !line.MatchString(l) {
			t.Errorf("not a line of the text format: %q", l)
		}
	}
	for _, want := range []string{
		"# TYPE quord_command_seconds histogram\n",
		`quord_command_seconds_bucket{command="set",outcome="ok",le="4.096e-06"} `,
		`quord_command_seconds_bucket{command="set",outcome="ok",le="+Inf"} 1` + "\n",
		`quord_command_seconds_count{command="incr",outcome="failed"} 1` + "\n",
		`quord_command_seconds_sum{command="set",outcome="ok"} `,
		`quord_build_info{commit="c0ffee",go="go`,
		"quord_client_input_bytes 0\n", "quord_client_input_limit_bytes ",
		"quord_peer_queue_limit_bytes 6.7", "quord_auth_failures_total 1\n",
		`quord_reads_total{by="replica",level="leader"} 1` + "\n", `quord_reads_total{by="replica",level="session"} 1` + "\n",
		"quord_commands_oversize_total 0\n", "quord_commands_split_total 1\n", "quord_coordinator_commands_total 1\n",
		"quord_coordinator_batches_total 1\n", "quord_oldest_lock_seconds ",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("metrics lack %q", want)
		}
	}
	if t.Failed() {
		t.Log(page)
	}
}
