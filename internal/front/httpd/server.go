package httpd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/quorddb/quord/internal/front/secure"
)

// Limits of the HTTP server.
const (
	maxConnections = 128
	maxHeader      = 16 << 10
	headerTimeout  = 5 * time.Second
	requestTimeout = 10 * time.Second
	writeTimeout   = 30 * time.Second
	// expendableTimeout is the time limit of /expendable, which queries other nodes.
	expendableTimeout = 5 * time.Second
	idleTimeout       = time.Minute
)

// Config configures the server.
type Config struct {
	// Ready returns nil if the node serves requests, or the reason why it does not. If it is nil, the node is always
	// ready. A probe waits for it for at most probeTimeout. It must return when the node stops.
	Ready func() error
	// Serving returns nil if clients should use the node now, or the reason why not. It is called like Ready. If it is
	// nil, Ready answers.
	Serving func() error
	// Leading is like Serving, but the node must also lead a tablet. If it is nil, Serving answers.
	Leading func() error
	// LeadingWithRoom answers /leadingz?room: the node must also have room for further clients. If it is nil, Leading answers.
	LeadingWithRoom func() error
	// Expendable returns nil if the cluster tolerates the loss of this node, or the reason why it does not. It may
	// query other nodes for a few seconds. If it is nil, the node is never expendable. A caveat tells what fails all the same.
	Expendable func(context.Context) (caveat string, err error)
	// Gate lets clients use HTTPS. It may be nil.
	Gate *secure.Gate
	// Login reports whether a user may read /metrics. If it is nil, that page is open to all.
	Login func(ctx context.Context, user, password string, from Client) bool
	// Pages serves /, /pages/ and /console/. If it is nil, / lists the other paths.
	Pages Pages
	// Sources emit the metrics.
	Sources []Source
	// Build is the version of the running program.
	Build Build
	// Log receives errors; if it is nil, they are discarded.
	Log *slog.Logger
}

// Pages is the console, for browsers.
type Pages interface {
	http.Handler
	// Close ends the responses that have no end of their own.
	Close()
}

// Handler returns the handler for all paths.
func Handler(cfg Config) http.Handler {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Ready == nil {
		cfg.Ready = func() error { return nil }
	}
	if cfg.Serving == nil {
		cfg.Serving = cfg.Ready
	}
	if cfg.Leading == nil {
		cfg.Leading = cfg.Serving
	}
	if cfg.LeadingWithRoom == nil {
		cfg.LeadingWithRoom = cfg.Leading
	}
	if cfg.Expendable == nil {
		cfg.Expendable = func(context.Context) (string, error) { return "", errors.New("this node cannot tell") }
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", withLogin(cfg, metricsHandler(cfg)))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, "alive")
	})
	mux.HandleFunc("GET /readyz", check("ready", cfg.Ready))
	mux.HandleFunc("GET /servingz", check("serving", cfg.Serving))
	leading, withRoom := check("leading", cfg.Leading), check("leading with room", cfg.LeadingWithRoom)
	mux.HandleFunc("GET /leadingz", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("room") {
			withRoom(w, r)
		} else {
			leading(w, r)
		}
	})
	mux.HandleFunc("GET /expendable", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), expendableTimeout)
		defer cancel()
		caveat, err := cfg.Expendable(ctx)
		if err != nil {
			answer(w, http.StatusServiceUnavailable, "not expendable: "+err.Error())
			return
		}
		text := "expendable: every tablet keeps a majority of up-to-date replicas without this node"
		if caveat != "" {
			text += ". But " + caveat
		}
		answer(w, http.StatusOK, text)
	})
	if cfg.Pages != nil {
		for _, pattern := range []string{"/{$}", "/pages/", "/console/", "/debug/pprof/"} {
			mux.Handle(pattern, cfg.Pages)
		}
		return mux
	}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, "a Quord node: /metrics /healthz /readyz /servingz /leadingz /expendable")
	})
	return mux
}

// check returns the handler of a page that tells whether the node is in a state.
func check(state string, ask func() error) http.HandlerFunc {
	p := &probe{ask: ask}
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := p.answer(); err != nil {
			answer(w, http.StatusServiceUnavailable, "not "+state+": "+err.Error())
			return
		}
		answer(w, http.StatusOK, state)
	}
}

func answer(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	fmt.Fprintln(w, text) // fails only if the client has disconnected
}

// Server is a running HTTP server.
type Server struct {
	http *http.Server
	addr net.Addr
	done chan struct{}
}

// Open serves HTTP on l. Close closes l.
func Open(l net.Listener, cfg Config) *Server {
	log := cfg.Log
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if cfg.Gate != nil {
		l = gateListener{l, cfg.Gate}
	}
	connections := newLimitListener(l, maxConnections)
	cfg.Sources = append([]Source{connections.metrics}, cfg.Sources...)
	s := &Server{
		addr: l.Addr(),
		done: make(chan struct{}),
		http: &http.Server{
			Handler:           Handler(cfg),
			ReadHeaderTimeout: headerTimeout,
			ReadTimeout:       requestTimeout,
			WriteTimeout:      writeTimeout,
			IdleTimeout:       idleTimeout,
			MaxHeaderBytes:    maxHeader,
			ConnState:         connections.changed,
			ConnContext:       withConn,
			ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug), // errors caused by clients
		},
	}
	if cfg.Pages != nil {
		s.http.RegisterOnShutdown(cfg.Pages.Close)
	}
	go func() {
		defer close(s.done)
		// The caller closes the listener itself if the start of the node fails. That is not an error.
		if err := s.http.Serve(connections); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			log.Error("the HTTP server has stopped", "addr", s.addr.String(), "error", err.Error())
		}
	}()
	return s
}

// Addr returns the address of the listener.
func (s *Server) Addr() net.Addr { return s.addr }

// Close stops accepting connections and waits for running requests until ctx ends. Then it closes the remaining
// connections.
func (s *Server) Close(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	<-s.done
	return err
}
