package server

import (
	"encoding/binary"
	"hash/crc64"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/quorddb/quord/internal/redis/resp"
)

// A program for Redis Cluster may subscribe to keyspace events at every master. It then gets each event several times, unless
// cluster-events is own. The status notices that: each master has a subscription to the same topic from the same host.

const (
	// listenersQuestion asks a node for its eventListeners; see Server.Answer.
	listenersQuestion = "listeners"
	// maxListeners bounds the pairs of a host and a topic that a node notes.
	maxListeners = 1024

	repeatedEventsWarning = "a host subscribes to the same keyspace events at every master, and so gets each event several times: " +
		"run `quord set cluster-events own`, unless another program at --cluster-addr subscribes at only one node"
)

// eventListeners counts the subscriptions of cluster-aware clients to keyspace events, by a hash of their host and topic. Its lock is a leaf.
type eventListeners struct {
	mu     sync.Mutex
	counts map[uint64]int // guarded by mu
}

// add notes a subscription, and returns its hash for remove. That is 0 for a subscription that does not count.
func (l *eventListeners) add(c *session, topic string) (hash uint64) {
	if !c.clusterAware || !strings.HasPrefix(topic, "__key") && !strings.HasPrefix(topic, "__subkey") {
		return 0
	}
	host, _, _ := net.SplitHostPort(c.addr) // addresses without a port count as one host
	hash = crc64.Checksum([]byte(host+" "+topic), crc64.MakeTable(crc64.ECMA)) | 1
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts[hash] == 0 && len(l.counts) == maxListeners {
		return 0
	}
	if l.counts == nil {
		l.counts = map[uint64]int{}
	}
	l.counts[hash]++
	return hash
}

func (l *eventListeners) remove(hash uint64) {
	if hash == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[hash]--
	if l.counts[hash] == 0 {
		delete(l.counts, hash)
	}
}

// report returns a bulk string with all hashes, 8 bytes each.
func (l *eventListeners) report() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	var hashes []byte
	for hash := range l.counts {
		hashes = binary.BigEndian.AppendUint64(hashes, hash)
	}
	return resp.AppendBulk(nil, hashes)
}

// listenersIn returns the hashes in a report.
func listenersIn(report []byte) map[string]bool {
	found := map[string]bool{}
	if hashes, _, err := resp.BulkAt(report); err == nil { // an older node answers with an error
		for hash := range slices.Chunk(hashes, 8) {
			found[string(hash)] = true
		}
	}
	return found
}

// repeatsEvents reports whether a host gets the same keyspace events from every master.
func (s *Server) repeatsEvents() bool {
	if p := s.params.Load(); p.ownEvents || p.values["notify-keyspace-events"] == "" {
		return false
	}
	t, masters := s.topology(topologyAge), map[int]bool{}
	for _, owned := range t.Slots {
		masters[owned.Node] = true
	}
	common := listenersIn(s.topics.listeners.report())
	if len(masters) < 2 || masters[0] && len(common) == 0 {
		return false
	}
	reports := s.backend.AskAll(resp.AppendCommand(nil, "quord.status", listenersQuestion), hotKeysWait)
	if !masters[0] {
		common = listenersIn(reports[t.Nodes[t.Slots[0].Node].ID])
	}
	delete(masters, 0)
	for master := range masters {
		there := listenersIn(reports[t.Nodes[master].ID])
		maps.DeleteFunc(common, func(hash string, _ bool) bool { return !there[hash] })
	}
	return len(common) > 0
}
