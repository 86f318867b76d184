package deployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/client"
)

// place names the masters that have the keys of a slot.
type place struct {
	owner    Master
	importer Master // the master to which the keys are moving; its Server is nil if there is none
}

// node is a line of CLUSTER NODES.
type node struct {
	id, epoch      string
	ip, name, port string // ip is empty if the node does not know it, and name if it announces no host name
	flags          []string
	slots          []int
	// importing and migrating have the slots whose keys are moving. Only the node itself lists them.
	importing, migrating []int
}

func (n *node) is(flag string) bool { return slices.Contains(n.flags, flag) }

// parseNodes parses the reply to CLUSTER NODES.
func parseNodes(text string) (nodes []node, err error) {
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if len(words) < 8 || !strings.Contains(words[1], ":") {
			return nil, fmt.Errorf("unexpected line %q", line)
		}
		n := node{id: words[0], epoch: words[6], flags: strings.Split(words[2], ",")}
		addr, rest, _ := strings.Cut(words[1], "@") // ip:port@bus-port,name,...
		colon := strings.LastIndexByte(addr, ':')
		n.ip, n.port = addr[:max(colon, 0)], addr[colon+1:]
		_, rest, _ = strings.Cut(rest, ",")
		n.name, _, _ = strings.Cut(rest, ",")
		for _, word := range words[8:] {
			if err := n.addSlots(word); err != nil {
				return nil, err
			}
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// addSlots parses "7", "7-9", "[7->-id]" or "[7-<-id]".
func (n *node) addSlots(word string) error {
	from, to, isRange := strings.Cut(strings.TrimPrefix(word, "["), "-")
	into := &n.slots
	switch {
	case strings.HasPrefix(to, ">"):
		into, to = &n.migrating, from
	case strings.HasPrefix(to, "<"):
		into, to = &n.importing, from
	case !isRange:
		to = from
	}
	first, err1 := strconv.Atoi(from)
	last, err2 := strconv.Atoi(to)
	if err1 != nil || err2 != nil || first < 0 || last >= slot.Count || len(*into)+last-first >= slot.Count {
		return fmt.Errorf("unexpected slots %q", word)
	}
	for s := first; s <= last; s++ {
		*into = append(*into, s)
	}
	return nil
}

// addrOf returns the address of a node that the server at addr lists.
func (d *Deployment) addrOf(n *node, addr string) string {
	if n.ip == "" && n.is("myself") {
		return addr
	}
	host := n.ip
	if d.login.TLS != nil {
		host = cmp.Or(n.name, n.ip) // certificates have names
	}
	return net.JoinHostPort(host, n.port)
}

func clusterNodes(ctx context.Context, s *Server) ([]node, error) {
	reply, err := s.Do(ctx, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	text, _ := reply.(string)
	nodes, err := parseNodes(text)
	if err != nil {
		return nil, fmt.Errorf("%s: answer to CLUSTER NODES: %w", s.Addr, err)
	}
	return nodes, nil
}

// discoverCluster returns the masters of a Redis Cluster. A slot seems to have no owner if it moves between the answers
// of two masters, so discoverCluster tries several times.
func (d *Deployment) discoverCluster(ctx context.Context) (*view, error) {
	for attempt := 1; ; attempt++ {
		v, err := d.askSeeds(ctx)
		if !errors.Is(err, ErrIncomplete) || attempt == maxRedirects {
			return v, err
		}
		if err := client.Pause(ctx, time.Duration(attempt)*redirectPause); err != nil {
			return nil, err
		}
	}
}

// askSeeds takes the list of nodes from the first one that answers, and asks the masters in it.
func (d *Deployment) askSeeds(ctx context.Context) (*view, error) {
	var first error
	for _, seed := range d.seeds {
		nodes, err := clusterNodes(ctx, d.server(seed))
		if err != nil {
			first = cmp.Or(first, err)
			continue
		}
		nodes = slices.DeleteFunc(nodes, func(n node) bool { return n.is("handshake") || n.is("noaddr") })
		slices.SortFunc(nodes, func(a, b node) int { return strings.Compare(a.id, b.id) })
		d.seeds = []string{seed}
		for i := range nodes {
			if addr := d.addrOf(&nodes[i], seed); addr != seed {
				d.seeds = append(d.seeds, addr)
			}
		}
		return d.askMasters(ctx, seed, nodes)
	}
	return nil, first
}

// askMasters asks each master for its own slots, because the others learn of changes later, and never of keys that move.
func (d *Deployment) askMasters(ctx context.Context, seed string, nodes []node) (*view, error) {
	v := &view{slots: make([]place, slot.Count)}
	var migrating []int
	var silent error // of the masters without slots that do not answer
	for i := range nodes {
		n := &nodes[i]
		if !n.is("master") || len(n.slots) == 0 && n.is("fail") {
			continue
		}
		m, own, err := askMaster(ctx, d.server(d.addrOf(n, seed)))
		if err != nil && len(n.slots) > 0 {
			return nil, fmt.Errorf("a master of the cluster at %s: %w", d.login.Addr, err)
		}
		if silent = cmp.Or(silent, err); err != nil || !own.is("master") {
			continue
		}
		v.masters, migrating = append(v.masters, m), append(migrating, own.migrating...)
		for _, s := range own.slots {
			if other := v.slots[s].owner; other.Server == nil || isLater(m.epoch, other.epoch) {
				v.slots[s].owner = m
			}
		}
		for _, s := range own.importing {
			v.slots[s].importer = m
		}
	}
	for _, s := range migrating {
		if v.slots[s].importer.Server == nil && silent != nil {
			return nil, fmt.Errorf("slot %d is moving, so %w: %w", s, ErrIncomplete, silent)
		}
	}
	for s, p := range v.slots {
		if p.owner.Server == nil {
			return nil, fmt.Errorf("slot %d of the cluster at %s has no master, so %w", s, d.login.Addr, ErrIncomplete)
		}
	}
	return v, nil
}

// askMaster returns a server's own line of CLUSTER NODES.
func askMaster(ctx context.Context, s *Server) (Master, node, error) {
	m, _, err := inspect(ctx, s)
	if err != nil {
		return Master{}, node{}, err
	}
	nodes, err := clusterNodes(ctx, s)
	for _, n := range nodes {
		if n.is("myself") {
			m.epoch = n.epoch
			return m, n, nil
		}
	}
	return Master{}, node{}, cmp.Or(err, errors.New(s.Addr+" does not list itself in CLUSTER NODES"))
}

// isLater compares two decimal numbers.
func isLater(a, b string) bool { return len(a) > len(b) || len(a) == len(b) && a > b }
