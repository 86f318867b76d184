package workload

import (
	"errors"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/redis/go-redis/v9"
)

// replyTimeout is the client's timeout for a reply. It is much longer than a node holds a request.
const replyTimeout = 20 * time.Second

// NewClient returns a client of one node that never retries a command. The workloads themselves decide which commands
// are safe to retry. The address of a node with a password is a URL.
func NewClient(addr string, connections int) *redis.Client {
	return newClient(addr, connections, replyTimeout)
}

func newClient(addr string, connections int, reply time.Duration) *redis.Client {
	login, err := redis.ParseURL(addr)
	if err != nil {
		login = &redis.Options{Addr: addr}
	}
	return redis.NewClient(&redis.Options{
		Addr: login.Addr, Password: login.Password, Protocol: 3, PoolSize: connections, MaxRetries: -1, DialerRetries: 1,
		DialTimeout: time.Second, ReadTimeout: reply, WriteTimeout: reply, PoolTimeout: reply,
	})
}

// Nodes is the set of nodes that a workload uses, with one client each. It may change while the workload runs.
type Nodes struct {
	connect func(addr string) *redis.Client

	mu      sync.RWMutex
	clients map[string]*redis.Client // guarded by mu
	addrs   []string                 // guarded by mu; the keys of clients
}

// NewNodes returns a set of nodes with the given addresses.
func NewNodes(addrs ...string) *Nodes { return NewNodesWithin(replyTimeout, addrs...) }

// NewNodesWithin is like NewNodes, but with another timeout for replies. A command that exceeds it has an unknown
// outcome.
func NewNodesWithin(reply time.Duration, addrs ...string) *Nodes {
	return newNodes(func(addr string) *redis.Client { return newClient(addr, 32, reply) }, addrs)
}

// NewDefaultNodes is like NewNodes, but its clients have the default settings of go-redis, and so repeat commands. They also
// do so after a broken connection, which no node can prevent. So these nodes must not fail; all others may.
func NewDefaultNodes(addrs ...string) *Nodes {
	return newNodes(func(addr string) *redis.Client { return redis.NewClient(&redis.Options{Addr: addr}) }, addrs)
}

func newNodes(connect func(addr string) *redis.Client, addrs []string) *Nodes {
	n := &Nodes{connect: connect, clients: map[string]*redis.Client{}}
	for _, addr := range addrs {
		n.Add(addr)
	}
	return n
}

// Add adds a node, unless the set contains it already.
func (n *Nodes) Add(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.clients[addr] == nil {
		n.clients[addr] = n.connect(addr)
		n.addrs = append(n.addrs, addr)
	}
}

// Remove removes a node. Its pending commands end with an unknown outcome.
func (n *Nodes) Remove(addr string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	client := n.clients[addr]
	if client == nil {
		return nil
	}
	delete(n.clients, addr)
	for i := range n.addrs {
		if n.addrs[i] == addr {
			n.addrs = append(n.addrs[:i], n.addrs[i+1:]...)
			break
		}
	}
	return client.Close()
}

// Random returns the client of a random node.
func (n *Nodes) Random() *redis.Client {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.clients[n.addrs[seed.Rand.IntN(len(n.addrs))]]
}

// At returns the client and the address of node number place, modulo the number of nodes.
func (n *Nodes) At(place int) (client *redis.Client, addr string) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	addr = n.addrs[place%len(n.addrs)]
	return n.clients[addr], addr
}

// Close closes all clients.
func (n *Nodes) Close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var errs []error
	for _, client := range n.clients {
		errs = append(errs, client.Close())
	}
	return errors.Join(errs...)
}
