package httpd

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	prefix = "quord_"
	// Limits for scrapes. Monitoring stays below them.
	maxScrapes    = 4
	scrapeTimeout = 10 * time.Second
)

// Source emits the metrics of one component. It reads their current values at each call. It must be quick and safe for
// concurrent use.
type Source func(Emitter)

// Emitter receives the metrics of a Source. labels are alternating names and values. All metrics with the same name
// must have the same help text and the same label names.
type Emitter struct{ to chan<- prometheus.Metric }

// Counter emits the number of events since the start of the node. Its name ends in _total.
func (e Emitter) Counter(name, help string, value float64, labels ...string) {
	e.constant(prometheus.CounterValue, name, help, value, labels)
}

// Gauge emits a current value, or its limit.
func (e Emitter) Gauge(name, help string, value float64, labels ...string) {
	e.constant(prometheus.GaugeValue, name, help, value, labels)
}

// Histogram emits a distribution.
func (e Emitter) Histogram(name, help string, h Histogram, labels ...string) {
	desc, values, err := describe(name, help, labels)
	if err == nil && len(h.Counts) != len(h.Bounds) && len(h.Counts) != len(h.Bounds)+1 {
		err = fmt.Errorf("metric %s: %d counts for %d bounds", name, len(h.Counts), len(h.Bounds))
	}
	if err != nil {
		e.refuse(name, err)
		return
	}
	cumulated := make(map[float64]uint64, len(h.Bounds))
	total := uint64(0)
	for i, n := range h.Counts {
		total += n
		if i < len(h.Bounds) {
			cumulated[h.Bounds[i]] = total
		}
	}
	m, err := prometheus.NewConstHistogram(desc, total, h.Sum, cumulated, values...)
	if err != nil {
		e.refuse(name, err)
		return
	}
	e.to <- m
}

// Histogram is a distribution. Counts[i] is the number of values up to Bounds[i] and above the previous bound. Counts
// may have one more element for values above the last bound. Sum is the sum of all values. Bounds are in ascending
// order.
type Histogram struct {
	Bounds []float64
	Counts []uint64
	Sum    float64
}

func (e Emitter) constant(kind prometheus.ValueType, name, help string, value float64, labels []string) {
	desc, values, err := describe(name, help, labels)
	if err != nil {
		e.refuse(name, err)
		return
	}
	m, err := prometheus.NewConstMetric(desc, kind, value, values...)
	if err != nil {
		e.refuse(name, err)
		return
	}
	e.to <- m
}

// refuse omits an invalid metric from the scrape and logs the reason.
func (e Emitter) refuse(name string, err error) {
	e.to <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(fmt.Errorf("metric %s: %w", name, err)), err)
}

func describe(name, help string, labels []string) (*prometheus.Desc, []string, error) {
	if !strings.HasPrefix(name, prefix) {
		return nil, nil, fmt.Errorf("the name does not begin with %s", prefix)
	}
	if strings.ContainsFunc(name, func(r rune) bool { return r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') }) {
		return nil, nil, errors.New("the name is not made of a-z, 0-9 and _")
	}
	if len(labels)%2 != 0 {
		return nil, nil, fmt.Errorf("the label %s has no value", labels[len(labels)-1])
	}
	var names, values []string
	for i := 0; i < len(labels); i += 2 {
		names = append(names, labels[i])
		values = append(values, labels[i+1])
	}
	return prometheus.NewDesc(name, help, names, nil), values, nil
}

// collector adapts a Source to Prometheus. Describe returns nothing, because the commands, peers and workers are known
// only at the time of a scrape.
type collector struct{ source Source }

func (collector) Describe(chan<- *prometheus.Desc)      {}
func (c collector) Collect(to chan<- prometheus.Metric) { c.source(Emitter{to}) }

// errorLog logs the errors of invalid metrics.
type errorLog struct{ log *slog.Logger }

func (c errorLog) Println(v ...any) {
	c.log.Error("metrics are incomplete", "error", strings.TrimSpace(fmt.Sprintln(v...)))
}

// Build is the version of the running program.
type Build struct{ Version, Commit string }

func (b Build) metrics(e Emitter) {
	e.Gauge("quord_build_info", "What is running; always 1.", 1, "version", b.Version, "commit", b.Commit, "go", runtime.Version())
}

func metricsHandler(cfg Config) http.Handler {
	registry := prometheus.NewRegistry()
	for _, s := range append([]Source{cfg.Build.metrics}, cfg.Sources...) {
		registry.MustRegister(collector{s}) // cannot fail: without descriptions there are no conflicts
	}
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return buffered(promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorLog:            errorLog{cfg.Log},
		ErrorHandling:       promhttp.ContinueOnError,
		MaxRequestsInFlight: maxScrapes,
		Timeout:             scrapeTimeout,
	}))
}

// buffered lets a handler finish before the client has received the response, so that a slow client does not count
// against maxScrapes.
func buffered(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page := bufferedResponse{header: w.Header(), code: http.StatusOK}
		h.ServeHTTP(&page, r)
		w.WriteHeader(page.code)
		_, _ = w.Write(page.body.Bytes()) // fails if the client has disconnected
	})
}

type bufferedResponse struct {
	header http.Header
	code   int
	body   bytes.Buffer
}

func (p *bufferedResponse) Header() http.Header         { return p.header }
func (p *bufferedResponse) WriteHeader(code int)        { p.code = code }
func (p *bufferedResponse) Write(b []byte) (int, error) { return p.body.Write(b) }
