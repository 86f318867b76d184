package admin

// Authorities answers QUORD.CA.
type Authorities struct {
	// Current signs the certificates of the nodes. Next is nil unless a rotation is under way.
	Current Authority  `json:"current"`
	Next    *Authority `json:"next"`
	// Unused is true if the node that answers shows the certificate of --tls-cert instead.
	Unused bool `json:"unused"`
}

// Authority is the public part of a certificate authority.
type Authority struct {
	Certificate   string `json:"certificate"` // PEM
	Fingerprint   string `json:"fingerprint"` // SHA-256
	ExpiresMillis int64  `json:"expires_ms"`
}

// PlainClients describes the clients that --require-tls would refuse, on all connected nodes.
type PlainClients struct {
	Connections int64 `json:"connections"`
	// LastSeenSeconds is how long ago the latest one left; 0 while one is connected, and -1 if the nodes have seen none since their start.
	LastSeenSeconds int64 `json:"last_seen_s"`
}

// Add includes the clients of another node.
func (p *PlainClients) Add(o PlainClients) {
	p.Connections += o.Connections
	if p.LastSeenSeconds < 0 || o.LastSeenSeconds >= 0 && o.LastSeenSeconds < p.LastSeenSeconds {
		p.LastSeenSeconds = o.LastSeenSeconds
	}
}
