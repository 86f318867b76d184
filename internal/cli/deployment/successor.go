package deployment

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/client"
)

// A master that Sentinels have replaced may not know that. While CLIENT PAUSE holds their commands, it even stays a master. Only its
// former replicas can tell.

// maxReplicas bounds the replicas that are remembered for one master.
const maxReplicas = 64

// lineage holds a server's roles and replicas so far.
type lineage struct {
	wasMaster, isMaster bool
	replid              string            // the replication id at the latest look
	replicas            map[string]string // by address: the master's replication id when it last had this replica
	connected           []string          // the addresses at the latest look
	checked             bool              // by checkNotDeserted
}

// note adds the fields of INFO replication.
func (l *lineage) note(info map[string]string) {
	if info["role"] == "" { // the user may have lost the right to INFO
		return
	}
	l.isMaster, l.replid, l.connected = info["role"] == "master", info["master_replid"], nil
	if l.wasMaster = l.wasMaster || l.isMaster; !l.isMaster {
		return
	}
	if l.replicas == nil {
		l.replicas = map[string]string{}
	}
	for i := range maxReplicas {
		host, rest, found := strings.Cut(strings.TrimPrefix(info[fmt.Sprint("slave", i)], "ip="), ",port=")
		if !found {
			return
		}
		port, _, _ := strings.Cut(rest, ",")
		addr := net.JoinHostPort(host, port)
		if l.connected = append(l.connected, addr); len(l.replicas) < maxReplicas || l.replicas[addr] != "" {
			l.replicas[addr] = info["master_replid"]
		}
	}
}

// checkNotDeserted returns an error if Sentinels watch a master that has no replica at the first look. A failover before that look leaves no
// other trace.
func (s *Server) checkNotDeserted(ctx context.Context) error {
	if l := &s.lineage; !l.checked && l.isMaster && len(l.connected) == 0 {
		clients, err := s.Do(ctx, "CLIENT", "LIST")
		if err != nil && !isBarred(err) {
			return err
		}
		if list, _ := clients.(string); strings.Contains(list, " name=sentinel-") {
			return fmt.Errorf("%s has Sentinels but no replica, so they may have chosen another master: name a Sentinel in the URL instead", s.Addr)
		}
	}
	s.lineage.checked = true
	return nil
}

// Confirm returns an error if another server may have taken the place of one of these masters. The error wraps ErrChanged if the
// deployment will find that server by itself. warn gets the former replicas that cannot be asked.
func (d *Deployment) Confirm(ctx context.Context, masters []Master, warn func(error)) error {
	if !slices.ContainsFunc(masters, func(m Master) bool { return m.Run != "" }) {
		return nil
	}
	present, err := d.Refresh(ctx)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(masters, present, func(a, b Master) bool { return a.Server == b.Server && a.Run == b.Run }) {
		return fmt.Errorf("%w: a master of %s has restarted or was replaced", ErrChanged, d.Name())
	}
	for _, m := range present {
		reason := m.replacement(ctx, warn)
		switch {
		case reason == "":
		case d.Sharded() || m.Addr != d.login.Addr:
			return fmt.Errorf("%w: %s %s", ErrChanged, m.Addr, reason)
		default:
			return fmt.Errorf("%s is no longer the master, and may lack later writes: it %s. Import from the new master, with --replace", m.Addr, reason)
		}
	}
	return nil
}

// replacement returns the sign that a server is no longer the master, or "".
func (s *Server) replacement(ctx context.Context, warn func(error)) string {
	l := &s.lineage
	if l.wasMaster && !l.isMaster {
		return "has become a replica"
	}
	for _, addr := range slices.Sorted(maps.Keys(l.replicas)) {
		if slices.Contains(l.connected, addr) {
			continue
		}
		replica := &Server{Login: s.At(addr), clients: map[int]*client.Client{}}
		info, err := replica.Info(ctx, "replication")
		replica.close()
		switch {
		case err != nil:
			warn(fmt.Errorf("%s has lost its replica %s: check that this has not become the master: %w", s.Addr, addr, err))
		case info["master_replid2"] != l.replicas[addr] || info["master_replid"] == l.replid:
		case info["role"] == "master":
			return "had the replica " + addr + ", which has been promoted"
		default:
			return "had the replica " + addr + ", which now follows " + net.JoinHostPort(info["master_host"], info["master_port"])
		}
	}
	return ""
}
