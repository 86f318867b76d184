package server

import (
	"net"
	"strconv"

	"github.com/quorddb/quord/internal/redis/resp"
)

// Sentinels name an address of its own for each node (ServeFailover). It serves like the plain one, with two differences.
// Its connections are closed while the node cannot serve, because some clients ask the Sentinels again only then. And it
// reports the role that the Sentinels give the node, because clients check it. A "replica" accepts writes all the same.

// addressKind tells at which of the node's addresses a client has connected.
type addressKind uint8

const (
	plainAddress addressKind = iota
	clusterAddress
	failoverAddress
)

// Standing is what the Sentinels say about this node.
type Standing struct {
	// Serving is false while clients should use another node.
	Serving bool
	// Master is the address of the master if that is another node.
	Master string
}

// ServeFailover is like Serve for clients that a Sentinel has sent. It closes their connections until SetStanding allows them.
func (s *Server) ServeFailover(l net.Listener) error { return s.accept(l, failoverAddress) }

// SetStanding changes the treatment of the clients of ServeFailover. It waits for no client.
func (s *Server) SetStanding(now Standing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.standing
	s.standing = now
	if now.Serving || !before.Serving {
		return
	}
	for _, c := range s.sessions {
		if c.viaSentinel {
			c.killed.Store(true)
			c.disconnect()
		}
	}
}

// masterFor returns the master whose replica this node is in the eyes of a client. The host is "" if the node is a master.
func (s *Server) masterFor(c *session) (host string, port int64) {
	if !c.viaSentinel {
		return "", 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	host, text, _ := net.SplitHostPort(s.standing.Master)
	port, _ = strconv.ParseInt(text, 10, 64)
	return host, port
}

// helloRole returns the role in the reply to HELLO.
func helloRole(c *session) string {
	if host, _ := c.srv.masterFor(c); host != "" {
		return "replica"
	}
	return "master"
}

// replicationRole implements ROLE.
func replicationRole(c *session, _ [][]byte, out []byte) []byte {
	host, port := c.srv.masterFor(c)
	if host == "" {
		return append(out, "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n"...)
	}
	out = resp.AppendInt(appendPair(resp.AppendArray(out, 5), "slave", host), port)
	return resp.AppendInt(resp.AppendBulk(out, "connected"), 0)
}

// writeRole writes the first lines of INFO replication.
func (p *infoText) writeRole() {
	host, port := p.srv.masterFor(p.client)
	if host == "" {
		p.line("role", "master")
		return
	}
	p.lines("role", "slave", "master_host", host, "master_port", port, "master_link_status", "up", "slave_read_only", 0)
}
