package node

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/httpd"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A panel or a rule with a wrong name shows nothing and never fires, without any error.
func TestDashboardAndAlertsUseMetricsThatExist(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init")
	m.healthy(1)
	c := m.client()
	c.must("+OK", "SET", "k", "v")
	c.must("v", "GET", "k")
	c.must("-ERR value is not an integer or out of range", "INCR", "k")
	c.must("+OK", "FT.CREATE", "i", "SCHEMA", "t", "TAG")
	backup := map[string]string{admin.LatestBackupParameter: `{"name":"b","time_ms":1500}`, admin.ArchiveParameter: `{"time_ms":2500,"gap_ms":500}`}
	backup[admin.StandbyParameter] = `{"time_ms":3500,"ended":true}`
	if err := (&backend{m.node}).SetParameters(t.Context(), backup); err != nil {
		t.Fatal(err)
	}
	var page string
	eventually(t, "the values of a healthy node", func() error {
		w := httptest.NewRecorder()
		httpd.Handler(m.node.consoleConfig()).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
		page = w.Body.String()
		for _, want := range []string{
			"quord_cluster_healthy 1", "quord_cluster_tablets_leaderless 0", `quord_cluster_nodes{state="up"} 1`, "quord_backup_time_seconds 1.5",
			"quord_archive_time_seconds 2.5", "quord_archive_gap_time_seconds 0.5",
			"quord_standby_time_seconds 3.5", "quord_standby_incomplete 1", "quord_restore_unfinished 0",
		} {
			if !strings.Contains(page, "\n"+want+"\n") {
				return fmt.Errorf("the metrics lack %q", want)
			}
		}
		return nil
	})
	if strings.Contains(page, "\nquord_fsync_seconds_count 0\n") {
		t.Error("the fsync of SET was not counted")
	}

	dashboard := readFile(t, "../../deploy/monitoring/dashboard.json")
	if !json.Valid([]byte(dashboard)) {
		t.Error("the dashboard is not JSON")
	}
	metric := regexp.MustCompile(`\b(quord|go|process)_\w+`)
	for _, text := range []string{dashboard, readFile(t, "../../deploy/monitoring/alerts.yaml")} {
		names := metric.FindAllString(text, -1)
		if len(names) == 0 {
			t.Errorf("no metric in %s", text)
		}
		for _, name := range names {
			onlyLinux := name == "process_resident_memory_bytes" && runtime.GOOS != "linux"
			if !onlyLinux && !strings.Contains(page, "\n"+name+" ") && !strings.Contains(page, "\n"+name+"{") {
				t.Errorf("a node has no metric %s", name)
			}
		}
	}
}

func TestEveryAlertHasItsParagraph(t *testing.T) {
	names := func(file, pattern string) (all string) {
		for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(readFile(t, file), -1) {
			all += found[1] + " "
		}
		return all
	}
	rules, manual := names("../../deploy/monitoring/alerts.yaml", `alert: (\w+)`), names("../../doc/metrics.md", `\*\*(Quord\w+)\.\*\*`)
	if rules == "" || rules != manual {
		t.Errorf("the rules have: %s\nthe manual has: %s", rules, manual)
	}
}
