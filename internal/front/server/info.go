package server

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/process"
	"github.com/quorddb/quord/internal/front/traffic"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/indexing"
)

// section is one section of INFO. If byDefault is set, INFO without arguments shows it, as in Redis.
type section struct {
	name      string
	byDefault bool
	write     func(p *infoText)
}

var sections = []section{
	{"Server", true, (*infoText).writeServer},
	{"Clients", true, (*infoText).writeClients},
	{"Memory", true, (*infoText).writeMemory},
	{"Persistence", true, (*infoText).writePersistence},
	{"Stats", true, (*infoText).writeStats},
	{"Replication", true, (*infoText).writeReplication},
	{"CPU", true, (*infoText).writeCPU},
	{"Modules", true, (*infoText).writeModules},
	{"Search", false, (*infoText).writeSearch},
	{"Commandstats", false, (*infoText).writeCommands},
	{"Errorstats", true, (*infoText).writeErrors},
	{"Latencystats", false, (*infoText).writeLatency},
	{"Cluster", true, (*infoText).writeCluster},
	{"Keyspace", true, (*infoText).writeKeyspace},
	{"Quord", true, (*infoText).writeQuord},
}

// infoText builds the text of INFO. Lines end with CR LF.
type infoText struct {
	strings.Builder
	srv          *Server
	client       *session
	clusterAware bool   // of the client
	port         string // to which the client is connected

	// Each of these asks at most once for all sections.
	node    func() NodeMetrics
	metrics func() Metrics // without ByCommand
}

func (p *infoText) line(key string, value any) {
	var number [20]byte
	p.WriteString(key)
	p.WriteByte(':')
	switch v := value.(type) {
	case string:
		p.WriteString(v)
	case int:
		p.Write(strconv.AppendInt(number[:0], int64(v), 10))
	case int64:
		p.Write(strconv.AppendInt(number[:0], v, 10))
	case uint64:
		p.Write(strconv.AppendUint(number[:0], v, 10))
	default:
		fmt.Fprint(p, v)
	}
	p.WriteString("\r\n")
}

// lines writes one line for each pair of key and value.
func (p *infoText) lines(kv ...any) {
	for i := 0; i < len(kv); i += 2 {
		p.line(kv[i].(string), kv[i+1])
	}
}

// usualInfo is about the length of INFO without arguments, in bytes.
const usualInfo = 4 << 10

// info implements INFO [section ...]. It ignores unknown sections, as Redis does.
func (c *session) info(args [][]byte, out []byte) []byte {
	want := func(s section) bool {
		for _, a := range args[1:] {
			if is(a, s.name) || is(a, "all") || is(a, "everything") || is(a, "default") && s.byDefault || is(a, "modules") && s.name == "Search" {
				return true
			}
		}
		return len(args) == 1 && s.byDefault
	}
	p := infoText{srv: c.srv, client: c, clusterAware: c.clusterAware, port: portOf(c.laddr)}
	p.node, p.metrics = sync.OnceValue(c.srv.backend.Metrics), sync.OnceValue(c.srv.totals)
	p.Grow(usualInfo)
	for _, s := range sections {
		if !want(s) {
			continue
		}
		if p.Len() > 0 {
			p.WriteString("\r\n")
		}
		p.WriteString("# " + s.name + "\r\n")
		s.write(&p)
	}
	return resp.AppendVerbatim(out, p.String())
}

func (p *infoText) writeServer() {
	id, now := p.srv.backend.Identity(), p.srv.cfg.Now()
	up := max(0, now.Sub(id.Started))
	p.lines(
		"redis_version", p.srv.RedisVersion(), "redis_git_sha1", "00000000", "redis_git_dirty", 0, "quord_version", id.Version, "redis_mode", mode(p.clusterAware),
		"os", runtime.GOOS+" "+runtime.GOARCH, "arch_bits", 64, "go_version", runtime.Version(),
		"process_id", os.Getpid(), "run_id", p.srv.runID, "tcp_port", p.port,
		"server_time_usec", now.UnixMicro(), "uptime_in_seconds", int64(up.Seconds()),
		"uptime_in_days", int64(up.Hours()/24), "hz", 0, "executable", "quord", "config_file", "", "availability_zone", id.Zone,
	)
}

func (p *infoText) writeModules() {
	for _, m := range command.Modules(p.srv.backend.Format()) {
		p.line("module", fmt.Sprintf("name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]", m.Name, m.Version))
	}
}

// writeSearch describes the node's part of the indexes. As in Redis, INFO MODULES includes it. The last three fields are Quord's own.
func (p *infoText) writeSearch() {
	r, cursors := p.srv.backend.Shards(), p.srv.cursors.Usage()
	all, building := indexing.Sum(r.Indexes), 0
	for _, x := range r.Indexes {
		building += min(x.Building, 1)
	}
	p.lines("search_number_of_indexes", len(r.Indexes), "search_number_of_active_indexes_indexing", building,
		"search_total_num_docs_in_indexes", all.Documents, "search_cursors_user_active", cursors.Open,
		"search_used_memory_indexes", r.Bytes, "search_used_memory_indexes_human", fmt.Sprintf("%.2f", float64(r.Bytes)/(1<<20)),
		"search_memory_limit", r.Limit, "search_unfit_leaders", all.UnfitLeaders, "search_unfit_followers", all.UnfitFollowers)
}

func portOf(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }

func (p *infoText) writeClients() {
	m := p.metrics()
	p.lines("connected_clients", m.Connections, "maxclients", m.MaxConnections, "blocked_clients", p.srv.blocked.Load(),
		"watching_clients", p.srv.watching.Load(),
		"tracking_clients", p.srv.readers.clients.Load(), "pubsub_clients", p.srv.subscribers.Load(), "client_input_bytes", m.InputBytes, "max_client_input_bytes", m.MaxInputBytes,
		"client_reply_bytes", m.ReplyBytes, "max_client_reply_bytes", m.MaxReplyBytes, "clients_waiting_for_memory", m.Waiting)
	p.writePause()
}

// writeMemory shows the size of the data of the cluster as used_memory_dataset. With maxmemory, which limits that size, it is also
// used_memory, because programs divide the two. Otherwise used_memory is the live objects of Go's heap, as allocator_allocated always
// is; the store's block cache may lie outside of it. used_memory_rss and used_memory_peak are the process's resident set size and its peak.
func (p *infoText) writeMemory() {
	heap := process.GoMemory("/memory/classes/heap/objects:bytes")
	resident := p.srv.resident.Get(p.srv.backend.Now(), readResident)
	rss, peak := resident.now, resident.peak
	f := p.node()
	m := p.metrics()
	p.lines("mem_clients_normal", m.InputBytes+m.ReplyBytes, "mem_clients_slaves", 0, "mem_replication_backlog", 0, "mem_aof_buffer", 0)
	limit, used := p.srv.params.Load(), heap
	if limit.maxMemory > 0 {
		used = f.DataBytes
	}
	p.lines("used_memory", used, "used_memory_human", human(used), "used_memory_rss", rss,
		"used_memory_rss_human", human(rss))
	if peak > 0 {
		p.lines("used_memory_peak", peak, "used_memory_peak_human", human(peak))
	}
	if total := process.SystemMemory(); total > 0 {
		p.lines("total_system_memory", total, "total_system_memory_human", human(total))
	}
	p.lines("allocator_allocated", heap, "allocator_active", process.HeapMapped(), "allocator_resident", rss)
	p.lines("used_memory_dataset", f.DataBytes, "cache_and_queue_limit", f.MaxMemory)
	p.lines("maxmemory", limit.maxMemory, "maxmemory_human", human(limit.maxMemory), "maxmemory_policy", limit.policy,
		"mem_fragmentation_ratio", fmt.Sprintf("%.2f", float64(rss)/float64(max(1, heap))), "mem_allocator", "go",
		"lazyfree_pending_objects", 0, "lazyfreed_objects", 0)
}

// residentSize is the result of process.Resident.
type residentSize struct{ now, peak uint64 }

func readResident() (r residentSize) {
	r.now, r.peak = process.Resident()
	return r
}

func human(n uint64) string {
	const units = "KMGT"
	if n < 1024 {
		return fmt.Sprintf("%dB", n)
	}
	f := float64(n) / 1024
	i := 0
	for ; f >= 1024 && i < len(units)-1; i++ {
		f /= 1024
	}
	return fmt.Sprintf("%.2f%c", f, units[i])
}

// writePersistence describes the latest backup in the fields for RDB files, and the log in those for the append-only file.
func (p *infoText) writePersistence() {
	f := p.node()
	saving, savingFor := 0, int64(-1)
	if took, running := p.srv.cfg.Saver.Running(operator.ForSave, operator.ForBGSave); running { // first, so that an ended backup is in lastSave
		saving, savingFor = 1, int64(took.Seconds())
	}
	rewriting, rewritingFor := 0, int64(-1)
	if took, running := p.srv.cfg.Saver.Running(operator.ForRewrite); running {
		rewriting, rewritingFor = 1, int64(took.Seconds())
	}
	rewrite := p.srv.dump().lastRewrite()
	status, savedAt, save := "ok", p.srv.cfg.Saver.LastSave(p.srv.savedAt), p.srv.lastSave()
	if f.Fault != "" {
		status = "err"
	}
	p.lines("loading", 0, "async_loading", 0, "rdb_changes_since_last_save", save.changes, "rdb_bgsave_in_progress", saving,
		"rdb_last_save_time", savedAt, "rdb_last_bgsave_status", save.status, "rdb_last_bgsave_time_sec", save.seconds,
		"rdb_current_bgsave_time_sec", savingFor, "aof_enabled", 1, "aof_rewrite_in_progress", rewriting, "aof_rewrite_scheduled", 0,
		"aof_last_rewrite_time_sec", rewrite.seconds, "aof_current_rewrite_time_sec", rewritingFor, "aof_last_bgrewrite_status", rewrite.status,
		"aof_last_write_status", status, "aof_current_size", f.StoreBytes)
}

func (p *infoText) writeStats() {
	m, f := p.metrics(), p.srv.sinceReset(p.node())
	var errors uint64
	for _, n := range m.Errors {
		errors += n
	}
	commands, in, out := p.srv.rates.Update(p.srv.cfg.Now(), traffic.Counts{Commands: m.Commands, In: m.BytesIn, Out: m.BytesOut})
	refused := p.srv.users.Refusals.Counts()
	trackedKeys, trackedItems, trackedPrefixes := p.srv.readers.totals()
	p.lines("instantaneous_ops_per_sec", int64(commands), "instantaneous_input_kbps", fmt.Sprintf("%.2f", in/1024),
		"instantaneous_output_kbps", fmt.Sprintf("%.2f", out/1024))
	p.lines("total_connections_received", m.Accepted, "total_commands_processed", m.Commands,
		"total_net_input_bytes", m.BytesIn, "total_net_output_bytes", m.BytesOut,
		"rejected_connections", m.Rejected, "expired_keys", f.ExpiredKeys, "evicted_keys", f.EvictedKeys,
		"keyspace_hits", f.KeysFound, "keyspace_misses", f.KeysMissed, "evicted_clients", 0,
		"pubsub_channels", p.srv.topics.len(pubsub.Channel), "pubsub_patterns", p.srv.topics.len(pubsub.Pattern),
		"pubsubshard_channels", p.srv.topics.len(pubsub.Shard),
		"tracking_total_keys", trackedKeys, "tracking_total_items", trackedItems, "tracking_total_prefixes", trackedPrefixes,
		"total_error_replies", errors, "acl_access_denied_auth", m.AuthFailed,
		"acl_access_denied_cmd", refused["command"], "acl_access_denied_key", refused["key"], "acl_access_denied_channel", refused["channel"],
		"client_query_buffer_limit_disconnections", m.Dropped["no_memory"]+m.Dropped["slow_command"],
		"client_output_buffer_limit_disconnections", m.Dropped["slow"])
}

func (p *infoText) writeReplication() {
	f := p.node()
	p.writeRole()
	p.lines("connected_slaves", 0, "master_failover_state", "no-failover",
		"master_replid", f.ClusterID, "master_repl_offset", 0, "second_repl_offset", -1, "repl_backlog_active", 0, "quord_replicas", f.Replicas, "quord_fewest_voters", f.Voters)
}

func (p *infoText) writeCPU() {
	user, system := process.CPUTime()
	p.lines("used_cpu_sys", seconds(system), "used_cpu_user", seconds(user))
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.6f", d.Seconds()) }

func (p *infoText) writeCommands() {
	for _, m := range p.srv.commandMetrics() {
		if m.Name == "unknown" {
			continue
		}
		calls := m.OK.Calls + m.Failed.Calls
		micros := m.OK.Micros + m.Failed.Micros
		per := 0.0
		if calls > 0 {
			per = float64(micros) / float64(calls)
		}
		p.line("cmdstat_"+m.Name, fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			calls, micros, per, m.Rejected, m.Failed.Calls))
	}
}

func (p *infoText) writeErrors() {
	counts := p.metrics().Errors
	codes := make([]string, 0, len(counts))
	for code := range counts {
		codes = append(codes, code)
	}
	slices.Sort(codes)
	for _, code := range codes {
		p.line("errorstat_"+code, fmt.Sprintf("count=%d", counts[code]))
	}
}

func (p *infoText) writeCluster() {
	enabled := 0
	if p.clusterAware {
		enabled = 1
	}
	p.line("cluster_enabled", enabled)
}

// writeKeyspace shows the number of keys of each database that has any. Their average expiry is unknown, which Redis shows
// as 0.
func (p *infoText) writeKeyspace() {
	counts := p.srv.recentKeys().In(p.srv.tablets(p.clusterAware))
	for db := range record.Databases {
		if n := counts.Total(uint8(db)); n.Keys > 0 {
			p.line(fmt.Sprintf("db%d", db), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0", n.Keys, n.Expiring))
		}
	}
}

func (p *infoText) writeQuord() {
	exceptions := ""
	if p.srv.backend.Policies() != nil {
		exceptions = " except where QUORD.KEYSPACE LIST says otherwise"
	}
	id, f := p.srv.backend.Identity(), p.node()
	p.lines("node_id", id.NodeID, "cluster_id", f.ClusterID, "version", id.Version, "addr", id.Addr, "cluster_addr", id.ClusterAddr,
		"peer_addr", id.PeerAddr, "http_addr", id.HTTPAddr, "zone", id.Zone, "members_up", f.Members,
		"replicas", f.Replicas, "tablets", p.srv.backend.Slots().Len(), "tablets_led", f.Leads, "tablets_held", f.Holds,
		"store_bytes", f.StoreBytes, "disk_free_bytes", f.DiskFree, "evicted_since_start", f.EvictedKeys,
		"durability", "an acknowledged write is on the disks (fsync) of a majority of the replicas of its tablet",
		"consistency", "linearizable"+exceptions+"; commands and transactions on several keys of one tablet are atomic")
	if f.Fault != "" {
		p.line("fault", strings.NewReplacer("\r", " ", "\n", " ").Replace(f.Fault))
	}
	if done, total, leaving := p.srv.operator.Leaving(); leaving {
		p.lines("leaving", 1, "leave_done", done, "leave_total", total)
	}
}
