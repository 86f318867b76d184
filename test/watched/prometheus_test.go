//go:build soak

package watched

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// prometheus is the address of a running Prometheus.
type prometheus string

// startPrometheus scrapes the nodes every two seconds, with the rules as they are shipped.
func startPrometheus(t *testing.T, c *cluster.Cluster) prometheus {
	t.Helper()
	rules, err := filepath.Abs("../../deploy/monitoring/alerts.yaml")
	must(t, err)
	var targets []string
	for _, n := range c.Nodes {
		targets = append(targets, fmt.Sprintf("%q", n.HTTPAddr))
	}
	dir := t.TempDir()
	config := filepath.Join(dir, "prometheus.yaml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "global: {scrape_interval: 2s, evaluation_interval: 2s}\nrule_files: [%q]\n"+
		"scrape_configs: [{job_name: quord, static_configs: [{targets: [%s]}]}]\n", rules, strings.Join(targets, ", ")), 0o600))
	addr, err := freeport.Addr()
	must(t, err)
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file", config, "--storage.tsdb.path", dir,
		"--web.listen-address", addr, "--log.level", "warn")
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	return prometheus(addr)
}

// has returns an error unless a query has a result.
func (p prometheus) has(ctx context.Context, query string) error {
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+string(p)+"/api/v1/query?query="+url.QueryEscape(query), nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", query, err)
	}
	defer res.Body.Close()
	var answer struct {
		Error string
		Data  struct{ Result []any }
	}
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil || len(answer.Data.Result) == 0 {
		return fmt.Errorf("%s has no result: %s %v", query, answer.Error, err)
	}
	return nil
}

// dashboardQueries returns the queries of all panels, with values for Grafana's variables.
func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	text, err := os.ReadFile("../../deploy/monitoring/dashboard.json")
	must(t, err)
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	must(t, json.Unmarshal(text, &dashboard))
	variables := strings.NewReplacer("$job", "quord", "$instance", ".*", "$__rate_interval", "1m")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	if len(queries) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return queries
}

func TestPrometheusRaisesAlerts(t *testing.T) {
	ctx, c := newCluster(t, cluster.Config{Tablets: 16})
	client := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr})
	defer client.Close()
	must(t, client.Set(ctx, "k", "text", 0).Err())
	must(t, client.Get(ctx, "k").Err())
	if client.Incr(ctx, "k").Err() == nil {
		t.Fatal("INCR of a text has not failed")
	}
	must(t, client.Do(ctx, "FT.CREATE", "i", "SCHEMA", "t", "TAG").Err())
	p := startPrometheus(t, c)
	await := func(query string) {
		t.Helper()
		eventually(ctx, t, func() error { return p.has(ctx, query) })
	}
	await(`sum(up) == 3`)
	for _, query := range dashboardQueries(t) {
		await(query)
	}
	must(t, p.has(ctx, `absent(ALERTS{alertstate="firing"})`))

	must(t, c.Nodes[2].Kill())
	await(`ALERTS{alertname="QuordNodeDown", alertstate="firing", job="quord"}`)
	must(t, p.has(ctx, `absent(ALERTS{alertname="QuordTabletsWithoutLeader", alertstate="firing"})`))
	must(t, c.Nodes[1].Kill())
	await(`ALERTS{alertname="QuordTabletsWithoutLeader", alertstate="firing"}`)

	must(t, c.Nodes[1].Start())
	must(t, c.Nodes[2].Start())
	await(`absent(ALERTS{alertstate="firing"})`)
}
