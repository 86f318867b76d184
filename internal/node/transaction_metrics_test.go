package node

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/console"
	"github.com/quorddb/quord/internal/serving/coordinator"
)

func TestMetricsShowNoWholeKey(t *testing.T) {
	var m core.Metrics
	m.Coordinator.Rates.Prefixes = []coordinator.PrefixRate{{Prefix: "secret", Commands: 2}, {Prefix: "job:", Commands: 1}}
	page, source := httptest.NewRecorder(), func(e console.Emitter) { transactionMetrics(e, &m) }
	console.Handler(console.Config{Sources: []console.Source{source}}).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	if got := page.Body.String(); strings.Contains(got, "secret") || !strings.Contains(got, `{prefix="job:"} 1`) {
		t.Error(got)
	}
}
