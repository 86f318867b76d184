package web

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/front/server"
)

//go:embed pages
var pages embed.FS

// Limits of the console.
const (
	maxStreams = 32
	maxQueries = 16
	// queryTimeout bounds a request, and each question of a stream to the node.
	queryTimeout = 8 * time.Second
)

// policy lets a page use only the node's own scripts, styles and routes. Trusted Types forbid it to turn text into HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// Node describes the cluster to the console. Each call returns when its context ends.
type Node interface {
	Status(ctx context.Context) (admin.Status, error)
	Tablets(ctx context.Context) ([]admin.Tablet, error)
	Lookup(ctx context.Context, database uint8, key []byte, mode string) (admin.Lookup, error)
	Slots() *slot.Map
	Members(ctx context.Context) (Members, error)
	// Positions returns the tokens of each member.
	Positions(ctx context.Context) (map[string][]Position, error)
	// Routes returns what each token of this node knows of the ring.
	Routes(ctx context.Context) ([]Route, error)
	// Ask passes a question to Console.Answer at the node with a short id, or at all other nodes if that is empty. It returns the
	// answers that come within a time, by the short ids of their nodes. 0 means ten seconds.
	Ask(ctx context.Context, node string, question []byte, within time.Duration) (map[string][]byte, error)
	// Machine does not wait for the node's worker.
	Machine() Machine
}

// Config configures a Console.
type Config struct {
	Node Node
	// NodeID is the short id of this node.
	NodeID string
	// Server returns the node's server for clients, or nil while the node starts.
	Server func() *server.Server
	// Hosts are the node's own host names.
	Hosts []string
	// OnlyLoopback is set if Redis clients of other machines cannot reach the node.
	OnlyLoopback bool
}

// Console serves the pages and their routes.
type Console struct {
	cfg     Config
	handler http.Handler
	logins  logins
	history history
	charts  charts
	journal journal
	feeds   []*feed
	members atomic.Int64 // their number; 0 until the feed "health" has read it
	// proposed holds the prefixes of admin.FamilyStatus, which the feed "health" leaves out.
	proposed    atomic.Pointer[[]admin.Prefix]
	figuresFeed feed // no stream sends it

	streams, queries places
	closed           context.Context
	close            context.CancelFunc
}

// New returns a Console. It starts no goroutine.
func New(cfg Config) *Console {
	c := &Console{cfg: cfg, streams: make(places, maxStreams), queries: make(places, maxQueries)}
	c.closed, c.close = context.WithCancel(context.Background())
	c.feeds, c.charts.wanted = c.newFeeds(), make(chan struct{}, 1)
	c.proposed.Store(new([]admin.Prefix))
	c.figuresFeed.read = c.gatherFigures
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, pages, "pages/index.html") })
	mux.Handle("GET /pages/", http.FileServerFS(pages))
	mux.Handle("GET /console/session", c.route(c.session))
	mux.Handle("POST /console/login", c.route(c.login))
	mux.Handle("POST /console/logout", c.route(c.logout))
	mux.Handle("GET /console/stream", c.route(c.stream))
	mux.Handle("GET /console/lookup", c.query(c.lookup))
	mux.Handle("GET /console/routes", c.query(c.routes))
	mux.Handle("GET /console/keys", c.query(c.keys))
	mux.Handle("GET /console/value", c.query(readValue))
	mux.Handle("POST /console/value", c.query(readValue))
	mux.Handle("GET /console/notable", c.query(readNotableKeys))
	mux.Handle("GET /console/keyspaces", c.query(readKeyspaces))
	mux.Handle("GET /console/slowlog", c.query(c.slowlog))
	mux.Handle("GET /console/clients", c.query(c.clients))
	mux.Handle("GET /console/usage", c.query(readUsage))
	mux.Handle("GET /console/figures", c.query(c.figures))
	mux.Handle("GET /debug/pprof/profile", c.profile(c.profileProcessor))
	mux.Handle("GET /debug/pprof/heap", c.profile(profileHeap))
	c.handler = mux
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", policy)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Referrer-Policy", "same-origin")
	w.Header().Set("Cache-Control", "no-store")
	c.handler.ServeHTTP(w, r)
}

// Close ends all streams.
func (c *Console) Close() { c.close() }

// failure is an error with the status code of its response.
type failure struct {
	code int
	text string
}

func (f *failure) Error() string { return f.text }

// codeOf returns the status code for an error.
func codeOf(err error) int {
	f := &failure{code: http.StatusServiceUnavailable}
	errors.As(err, &f)
	return f.code
}

// route returns the handler of a route that only the console's own pages may use. It sends an error of serve as JSON.
func (c *Console) route(serve func(http.ResponseWriter, *http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := c.admit(r)
		if err == nil {
			err = serve(w, r)
		}
		if err == nil {
			return
		}
		if errors.As(err, new(report.Denied)) {
			err = &failure{http.StatusForbidden, message(err.Error())}
		}
		reply(w, codeOf(err), map[string]string{"error": err.Error()})
	})
}

// query returns the handler of a route that answers a visitor's question with JSON.
func (c *Console) query(answer func(*query) (any, error)) http.Handler {
	return c.route(func(w http.ResponseWriter, r *http.Request) error {
		v, err := c.visitor(r)
		if err != nil {
			return err
		}
		if !c.queries.take() {
			return &failure{http.StatusTooManyRequests, "the console of this node has too many requests: try again"}
		}
		defer c.queries.give()
		ctx, cancel := context.WithTimeout(r.Context(), queryTimeout)
		defer cancel()
		q, err := newQuery(ctx, v, w, r)
		if err != nil {
			return err
		}
		defer q.close()
		result, err := answer(q)
		if err == nil {
			reply(w, http.StatusOK, result)
		}
		return err
	})
}

func reply(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // fails only if the browser has disconnected
}

// places bounds the requests of one kind that run at a time.
type places chan struct{}

func (p places) take() bool {
	select {
	case p <- struct{}{}:
		return true
	default:
		return false
	}
}

func (p places) give() { <-p }
