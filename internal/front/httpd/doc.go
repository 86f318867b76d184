// Package httpd serves the HTTP endpoints of a node: /metrics for Prometheus, /healthz (the process is alive),
// /readyz (this node has its replicas and can serve requests; the state of other nodes does not matter),
// /servingz (it also reaches the data now, so a load balancer may send it clients), /leadingz (it also leads a tablet), and
// /expendable (the cluster tolerates the loss of this node). Package web adds the pages for browsers.
//
// It owns the paths, the HTTP server with its limits, and the format of metrics. The metrics themselves belong to the
// components, which keep them in plain structs. The node passes one Source per component, which reads that struct at
// each scrape. Metric names start with quord_ and end with their unit (_seconds, _bytes, _total for counters). A metric
// with another prefix is omitted and logged; all others are served. The metrics of the Go runtime and the process are
// go_* and process_*.
//
// These endpoints are read-only: only GET and HEAD are allowed. The probes have no password, because orchestrators have
// none; /metrics may have one. The port serves HTTP and HTTPS. An empty --http-addr disables the server.
//
// Limits: maxConnections connections, a few concurrent scrapes, small headers, and a deadline for each phase of a
// request. An orchestrator restarts a node if its probes fail, so slow requests must not block probes: a new connection
// replaces the slowest one, scrapes have a separate limit, and if a new answer takes too long, the previous one is
// repeated.
//
// Concurrency: Open starts one goroutine that accepts connections, and net/http starts one for each. A probe uses at
// most one more goroutine to query the node. Sources and Expendable must be safe for concurrent use. Close waits until
// all connections have ended or its context ends.
package httpd
