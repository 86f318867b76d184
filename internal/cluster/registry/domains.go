package registry

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/placement"
)

// Domains returns the failure domain of each member, over which the replicas are spread. That is its zone, and all members without a zone
// are one domain.
//
// From format.SpreadByHost on, a member without a zone has the zone of the others on its host. If they have none, the host is its domain,
// unless the zones alone keep all replicas apart. Two cases keep the plain zones, so that no data moves in vain:
//   - No member without a zone shares its host. So the changing addresses of pods do not matter.
//   - There would be fewer domains than replicas, and one would hold more than its share, because each has a replica of every tablet.
//
// Members that are down count, so that an outage changes no domain. The result is part of the format.
func (r *Registry) Domains() placement.ZoneOf {
	if !r.settings.Has(format.SpreadByHost) {
		return r.Zone
	}
	hosts, zones := r.hosts()
	domains, tokens, all, shared := map[ident.NodeID]string{}, map[string]int{}, 0, false
	for i := range r.members {
		m := &r.members[i]
		domain := m.Zone
		if domain == "" {
			name := hostOf(m.Addresses.Peer)
			h := hosts[name]
			shared = shared || h.shared
			if len(h.zones) == 1 {
				domain = h.zones[0]
			} else if zones+1 < r.settings.Replicas || zones == 0 {
				domain = HostDomain + name
			}
		}
		domains[m.ID] = domain
		if m.State != Leaving {
			tokens[domain] += len(m.Tokens)
			all += len(m.Tokens)
		}
	}
	if !shared || len(tokens) < 2 {
		return r.Zone
	}
	for _, n := range tokens {
		if len(tokens) < r.settings.Replicas && n*r.settings.Replicas < all {
			return r.Zone
		}
	}
	return func(id ident.NodeID) string { return domains[id] }
}

// HostDomain precedes the name of a host in its failure domain. The flag --zone takes no name with a space.
const HostDomain = "host "

// host describes the members on one machine.
type host struct {
	port   string // of the first member
	shared bool   // another member has another port. One with the same port has only inherited the address
	zones  []string
}

// hosts returns the hosts of the members by their names, and the number of all zones.
func (r *Registry) hosts() (hosts map[string]host, zones int) {
	hosts = make(map[string]host, len(r.members))
	all := map[string]bool{}
	for i := range r.members {
		m := &r.members[i]
		name := hostOf(m.Addresses.Peer)
		_, port, _ := cutPort(m.Addresses.Peer)
		h := hosts[name]
		h.port = cmp.Or(h.port, port)
		h.shared = h.shared || port != h.port
		if m.Zone != "" && !slices.Contains(h.zones, m.Zone) {
			h.zones, all[m.Zone] = append(h.zones, m.Zone), true
		}
		hosts[name] = h
	}
	return hosts, len(all)
}

// hostOf returns the host of an address. The usual names of the loopback interface are one host.
func hostOf(addr string) string {
	name, _, _ := cutPort(strings.ToLower(addr))
	if name == "localhost" || name == "[::1]" {
		return "127.0.0.1"
	}
	return name
}
