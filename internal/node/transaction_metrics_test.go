package node

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/serving/coordinator"
)

// A key or its prefix may be the token of a session. An open page shows only the prefixes that an operator has named.
func TestMetricsShowNoSecretPartOfAKey(t *testing.T) {
	var m core.Metrics
	m.Coordinator.Rates.Prefixes = []coordinator.PrefixRate{{Prefix: "secret", Commands: 3}, {Prefix: "TOKEN:", Commands: 2}, {Prefix: "job:", Commands: 1}}
	for _, needsLogin := range []bool{false, true} {
		named := []slot.Keyspace{{Prefix: "job:"}, {Prefix: "TO"}, {Database: 1}}
		page, source := httptest.NewRecorder(), func(e httpd.Emitter) { transactionMetrics(e, &m, needsLogin, named) }
		httpd.Handler(httpd.Config{Sources: []httpd.Source{source}}).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
		got := page.Body.String()
		if strings.Contains(got, "secret") || strings.Contains(got, "TOKEN") != needsLogin || !strings.Contains(got, `{prefix="job:"} 1`) {
			t.Errorf("with a login %v: %s", needsLogin, got)
		}
	}
}
