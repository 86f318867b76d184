//go:build soak

package watched

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// trouble is a series that raises an alert. It has one value a minute, in the notation of promtool.
type trouble struct {
	alert, series, values string
	// quiet and firing are minutes in which the alert must not fire, and must fire.
	quiet, firing int
}

// healthy holds the series to which the rules compare those of troubles.
var healthy = map[string]string{
	"quord_commands_total": "0+1000x90", "quord_disk_floor_bytes": "100x90", "quord_clients_limit": "100x90", "quord_hints_limit_bytes": "100x90",
	"quord_timed_requests_total": "0+10000x90", "quord_hints_waiting": "0x90", "quord_hints_copies": "0x90", "quord_tls_handshakes_total": "0+1x90", "quord_search_memory_limit_bytes": "100x90",
	`quord_fsync_seconds_bucket{le="0.25"}`: "0+100x90", `quord_fsync_seconds_bucket{le="1"}`: "0+100x90", `quord_fsync_seconds_bucket{le="+Inf"}`: "0+100x90",
}

var troubles = []trouble{
	{"QuordNodeDown", `quord_cluster_nodes{state="suspect"}`, "0x9 1x80", 10, 12},
	{"QuordClusterSilent", "quord_build_info", "1x9 stale", 10, 12},
	{"QuordTabletsWithoutLeader", "quord_cluster_tablets_leaderless", "0x9 1x80", 10, 11},
	{"QuordTabletsLackReplicas", "quord_tablets_lacking", "0x9 1x80", 39, 41},
	{"QuordZoneAbsent", "quord_cluster_tablets_in_one_zone", "0x9 4x80", 14, 16},
	{"QuordRequestsFail", `quord_errors_total{code="TRYAGAIN"}`, "0+5x20 150+50x60", 30, 40},
	{"QuordDiskFillsUp", "quord_store_disk_free_bytes", "201x9 199x80", 24, 26},
	{"QuordDiskFillsUp", "quord_store_disk_free_bytes", "300000-1000x90", 70, 80},
	{"QuordDiskSlow", `quord_fsync_seconds_bucket{le="0.25"}`, "0+100x20 2090+90x60", 29, 40},
	{"QuordDiskSlow", "quord_disk_slow", "0x9 1x80", 19, 21},
	{"QuordLatencyHigh", "quord_late_requests_total", "0+9x20 200+20x60", 24, 28},
	{"QuordLatencyHigh", "quord_late_requests_total", "0x9 5000x20 5020+20x60", 15, 38},
	{"QuordDataDamaged", "quord_damage_found_total", "0x9 1x80", 75, 10},
	{"QuordHintsWait", "quord_hints_waiting", "0x9 3x80", 19, 21},
	{"QuordHintsWait", "quord_hints_copies", "0x9 3x80", 19, 21},
	{"QuordHintsNearLimit", "quord_hints_bytes", "80x9 81x80", 9, 10},
	{"QuordHintsRejected", "quord_hints_rejected", "0x9 2 0 2 0x70", 17, 11},
	{"QuordHintsLost", "quord_hints_lost", "0x9 2 0 2 0x70", 17, 11},
	{"QuordTimeOff", "quord_tablet_time_ahead_seconds", "59x9 -61x80", 14, 16},
	{"QuordClientsNearLimit", "quord_clients_connected", "90x9 91x80", 14, 16},
	{"QuordSearchMemoryNearLimit", "quord_search_memory_bytes", "80x9 81x80", 14, 16},
	{"QuordSearchMemoryNearLimit", `quord_search_shards_unfit{role="follower"}`, "0x9 1x80", 14, 16},
	{"QuordIndexDoesNotFit", `quord_search_shards_unfit{role="leader"}`, "0x9 2 0 2 0x70", 17, 11},
	{"QuordBackupOld", "quord_backup_failed", "0x9 1x80", 24, 26},
	{"QuordBackupOld", "quord_backup_time_seconds", "-172200x90", 24, 27},
	{"QuordArchiveOld", "quord_archive_time_seconds", "-10+60x9 530x80", 14, 16},
	{"QuordArchiveGap", "quord_archive_gap_time_seconds", "0x9 590x80", 71, 10},
	{"QuordRestoreUnfinished", "quord_restore_unfinished", "0x9 1x80", 69, 71},
	{"QuordStandbyBehind", "quord_standby_time_seconds", "-10+60x9 530x80", 14, 16},
	{"QuordStandbyIncomplete", "quord_standby_incomplete", "0x9 1x80", 14, 16},
	{"QuordCertificateExpires", "quord_tls_certificate_expiry_seconds", "605400x90", 24, 27},
}

// test returns the trouble as a test of promtool.
func (tr trouble) test() map[string]any {
	input := []map[string]string{{"series": tr.series, "values": tr.values}}
	for series, values := range healthy {
		if series != tr.series {
			input = append(input, map[string]string{"series": series, "values": values})
		}
	}
	firingAt := func(minute int, want ...map[string]any) map[string]any {
		return map[string]any{"expr": `count by (alertname) (ALERTS{alertstate="firing"})`, "eval_time": fmt.Sprint(minute, "m"), "exp_samples": want}
	}
	alert := map[string]any{"labels": fmt.Sprintf("{alertname=%q}", tr.alert), "value": 1}
	return map[string]any{
		"name": tr.alert + " by " + tr.series, "interval": "1m", "input_series": input,
		"promql_expr_test": []any{firingAt(tr.quiet), firingAt(tr.firing, alert)},
	}
}

// Each trouble raises its alert in time, and no other.
func TestEveryAlertFires(t *testing.T) {
	rules, err := filepath.Abs("../../deploy/monitoring/alerts.yaml")
	must(t, err)
	text, err := os.ReadFile(rules)
	must(t, err)
	for _, found := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(text), -1) {
		if !slices.ContainsFunc(troubles, func(tr trouble) bool { return tr.alert == found[1] }) {
			t.Errorf("no trouble raises %s", found[1])
		}
	}
	var tests []any
	for _, tr := range troubles {
		tests = append(tests, tr.test())
	}
	text, err = json.Marshal(map[string]any{"rule_files": []string{rules}, "tests": tests}) // JSON is YAML
	must(t, err)
	file := filepath.Join(t.TempDir(), "tests.yaml")
	must(t, os.WriteFile(file, text, 0o600))
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
