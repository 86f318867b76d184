package deployment

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/client"
)

// discover finds the servers.
func (d *Deployment) discover(ctx context.Context) (*view, error) {
	if len(d.seeds) > 0 {
		return d.discoverCluster(ctx)
	}
	s, info, err := d.greet(ctx)
	if err != nil {
		return nil, err
	}
	switch {
	case mode(info) == "sentinel":
		return d.discoverSentinel(ctx, s)
	case d.login.Master != "":
		return nil, fmt.Errorf("the URL has a master_name, but %s is no Sentinel", s.Addr)
	case info["quord_version"] != "":
		return d.discoverQuord(ctx, s, info)
	case mode(info) == "cluster":
		d.seeds = []string{s.Addr}
		return d.discoverCluster(ctx)
	}
	m, _, err := inspect(ctx, s)
	if err == nil {
		err = s.checkNotDeserted(ctx)
	}
	if err != nil {
		return nil, err
	}
	return &view{masters: []Master{m}}, nil
}

// greet returns the server at the user's address, and its INFO server.
func (d *Deployment) greet(ctx context.Context) (*Server, map[string]string, error) {
	s := d.server(d.login.Addr)
	info, err := s.Info(ctx, "server")
	if err == nil || client.Code(err) == "" {
		return s, info, err
	}
	// The password may be that of a Sentinel's master.
	if d.login.Password != "" || d.login.SentinelPassword != "" {
		sentinel := &Server{Login: s.Login, clients: map[int]*client.Client{}}
		sentinel.User, sentinel.Password = "", d.login.SentinelPassword
		if info, err := sentinel.Info(ctx, "server"); err == nil && mode(info) == "sentinel" {
			s.close()
			d.servers[s.Addr] = sentinel
			return sentinel, info, nil
		}
		sentinel.close()
	}
	if !isBarred(err) {
		return nil, nil, err
	}
	replies, err := s.ask(ctx, 0, [][]any{{"CLUSTER", "INFO"}})
	if err != nil {
		return nil, nil, err
	}
	if _, clustered := replies[0].(string); clustered {
		info["redis_mode"] = "cluster"
	}
	return s, info, nil
}

// isBarred reports whether a server lacks a command, or does not let the user call it.
func isBarred(err error) bool { return client.Code(err) == "ERR" || client.Code(err) == "NOPERM" }

// mode returns "standalone", "cluster" or "sentinel". Valkey has its own name for the field.
func mode(info map[string]string) string { return cmp.Or(info["redis_mode"], info["server_mode"]) }

// inspect returns an error unless a server has all its keys. replica is true if it gets them from a master.
func inspect(ctx context.Context, s *Server) (m Master, replica bool, err error) {
	var sections [3]map[string]string
	for i, name := range []string{"server", "replication", "persistence"} {
		if sections[i], err = s.Info(ctx, name); err != nil && !isBarred(err) {
			return Master{}, false, err
		}
	}
	server, replication, persistence := sections[0], sections[1], sections[2]
	s.lineage.note(replication)
	replica = replication["role"] == "slave"
	if replica && replication["master_link_status"] != "up" {
		master := net.JoinHostPort(replication["master_host"], replication["master_port"])
		return Master{}, true, fmt.Errorf("%s is a replica whose link to its master %s is down, so %w: use the master, "+
			"or wait until the link is up", s.Addr, master, ErrIncomplete)
	}
	if persistence["loading"] == "1" {
		if _, err := s.Do(ctx, "DBSIZE"); err != nil { // waits, or fails with LOADING
			return Master{}, replica, err
		}
	}
	return Master{
		Server: s, Run: server["run_id"], Version: server["redis_version"], Valkey: server["valkey_version"] != "", quord: server["quord_version"] != "",
	}, replica, nil
}

// discoverQuord returns the node at its address for ordinary clients.
func (d *Deployment) discoverQuord(ctx context.Context, s *Server, info map[string]string) (*view, error) {
	v := &view{masters: []Master{{Server: s, Version: info["redis_version"], quord: true}}}
	if mode(info) != "cluster" {
		return v, nil
	}
	node, err := s.Info(ctx, "quord")
	if err != nil {
		return nil, err
	}
	reached, _, _ := net.SplitHostPort(s.Addr)
	clusterHost, _, _ := net.SplitHostPort(node["cluster_addr"])
	host, port, _ := net.SplitHostPort(node["addr"])
	if host == clusterHost || host == "" || net.ParseIP(host).IsUnspecified() {
		host = reached
	}
	whole := d.server(net.JoinHostPort(host, port))
	other, err := whole.Info(ctx, "server")
	if err == nil && other["run_id"] == info["run_id"] && mode(other) != "cluster" {
		v.masters[0].Server = whole
		return v, nil
	}
	// The node serves every key here, too, so only a scan fails.
	v.partial = fmt.Errorf("%s is a node's --cluster-addr, which lists only some keys, and the node does not answer at %s, "+
		"so %w: give the address at which its --addr is reached", s.Addr, whole.Addr, ErrIncomplete)
	return v, nil
}

// discoverSentinel returns the master that a Sentinel watches.
func (d *Deployment) discoverSentinel(ctx context.Context, sentinel *Server) (*view, error) {
	reply, err := sentinel.Do(ctx, "SENTINEL", "MASTERS")
	if err != nil {
		return nil, err
	}
	all, _ := reply.([]any)
	var names []string
	for _, master := range all {
		names = append(names, field(master, "name"))
	}
	slices.Sort(names)
	name := d.login.Master
	switch {
	case len(names) == 0:
		return nil, fmt.Errorf("%s is a Sentinel that watches no master", sentinel.Addr)
	case name == "" && len(names) == 1:
		name = names[0]
	case !slices.Contains(names, name):
		return nil, fmt.Errorf("%s is a Sentinel of the masters %s: name one, as in redis://%[1]s?master_name=%[3]s",
			sentinel.Addr, strings.Join(names, ", "), names[0])
	}
	// During a failover, only this command names the new master.
	if reply, err = sentinel.Do(ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name); err != nil {
		return nil, err
	}
	addr, _ := reply.([]any)
	if len(addr) != 2 {
		return nil, fmt.Errorf("%w: the Sentinel %s has no address of %s", ErrChanged, sentinel.Addr, name)
	}
	m, replica, err := inspect(ctx, d.server(net.JoinHostPort(fmt.Sprint(addr[0]), fmt.Sprint(addr[1]))))
	if err != nil {
		return nil, fmt.Errorf("the master %s of the Sentinel %s: %w", name, sentinel.Addr, err)
	}
	if replica {
		return nil, fmt.Errorf("%w: the Sentinel %s names %s as the master, which is a replica", ErrChanged, sentinel.Addr, m.Addr)
	}
	return &view{masters: []Master{m}}, nil
}

// field returns a value of a map in RESP2 or RESP3.
func field(reply any, name string) string {
	if fields, ok := reply.(map[any]any); ok {
		return fmt.Sprint(fields[name])
	}
	for pairs, _ := reply.([]any); len(pairs) >= 2; pairs = pairs[2:] {
		if pairs[0] == name {
			return fmt.Sprint(pairs[1])
		}
	}
	return ""
}
