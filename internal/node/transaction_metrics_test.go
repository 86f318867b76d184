package node

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/serving/coordinator"
)

func TestMetricsShowNoWholeKey(t *testing.T) {
	var m core.Metrics
	m.Coordinator.Rates.Prefixes = []coordinator.PrefixRate{{Prefix: "secret", Commands: 2}, {Prefix: "job:", Commands: 1}}
	page, source := httptest.NewRecorder(), func(e httpd.Emitter) { transactionMetrics(e, &m) }
	httpd.Handler(httpd.Config{Sources: []httpd.Source{source}}).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	if got := page.Body.String(); strings.Contains(got, "secret") || !strings.Contains(got, `{prefix="job:"} 1`) {
		t.Error(got)
	}
}
