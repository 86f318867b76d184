package node

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/front/latency"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/serving/layouts"
)

func (n *Node) consoleConfig() httpd.Config {
	return httpd.Config{
		Ready: n.Ready, Serving: n.serving, Leading: n.leading, LeadingWithRoom: n.leadingWithRoom,
		Gate: n.tls.gate, Login: n.metricsLogin(), Expendable: n.expendable, Log: n.log, Build: n.build,
		Sources: []httpd.Source{
			n.coreMetrics, n.hintMetrics, n.healthMetrics, n.storeMetrics, n.worker.sync.times.metrics, n.peerMetrics, n.publisherMetrics, n.serverMetrics, n.tls.metrics,
			n.searchMetrics, n.userMetrics,
		},
	}
}

func (n *Node) coreMetrics(e httpd.Emitter) {
	var f core.Metrics
	var schedule driver.Schedule
	var named []slot.Keyspace
	if n.worker.doUnlessStuck(n.ctx, func(c *core.Core) {
		f, schedule = c.Metrics(), n.worker.driver.Schedule()
		if r := c.Membership().Registry(); r != nil {
			named = layouts.Ruled(r)
		}
	}) != nil {
		return
	}
	e.Gauge("quord_tablets_led", "Tablets that this node leads.", float64(f.Leads))
	e.Gauge("quord_tablets_held", "Tablets with a replica on this node.", float64(f.Holds))
	e.Gauge("quord_tablets_lacking", "Tablets led by this node with fewer live, up-to-date voters than configured.", float64(f.UnderReplicated))
	e.Gauge("quord_tablets_moving", "Tablets led by this node whose replicas are being moved.", float64(f.Moving))
	e.Gauge("quord_members", "Members of the cluster that are connected, this node included.", float64(f.Members))
	e.Gauge("quord_keys", "Keys in the tablets that this node leads.", float64(f.Keys))
	e.Gauge("quord_data_bytes", "Size of all keys of the cluster with their values, to which maxmemory refers.", float64(f.DataBytes))
	e.Counter("quord_peer_requests_total", "Requests sent to other nodes, for clients or the coordinator.", float64(f.Sent))
	for reason, count := range f.Refusals.All {
		e.Counter("quord_refusals_total", "Attempts of this node's requests that a leader refused for the moment, by reason. The node repeats them.", float64(count), "reason", reason)
	}
	e.Gauge("quord_requests_pending", "Client requests in progress.", float64(f.Pending))
	e.Gauge("quord_requests_pending_limit", "Limit of quord_requests_pending.", float64(f.PendingLimit))
	e.Gauge("quord_writes_waiting_for_replicas", "Applied writes that wait for more replicas than a majority.", float64(f.HeldWrites))
	e.Gauge("quord_writes_waiting_for_replicas_limit", "Limit of quord_writes_waiting_for_replicas.", float64(f.HeldWritesLimit))
	e.Counter("quord_writes_short_of_replicas_total", "Writes that stand on fewer replicas than their clients wanted.", float64(f.ShortWrites))
	e.Counter("quord_log_entries_total", "Log entries of the tablets that this node leads.", float64(f.LogEntries))
	e.Gauge("quord_log_kept_bytes", "About the size of the logs that large tablets keep on this node for replicas that are behind.", float64(f.KeptLog))
	transactionMetrics(e, &f, n.cfg.MetricsAuth, named)
	keyspaceMetrics(e, &f)
	keysRead(e, "replica", f.KeysRead)
	e.Gauge("quord_snapshots_sending", "Snapshots that this node is sending.", float64(f.Sending))
	e.Gauge("quord_snapshots_sending_limit", "Limit of quord_snapshots_sending.", float64(f.SendingLimit))
	e.Gauge("quord_snapshots_receiving", "Snapshots that this node is receiving.", float64(f.Receiving))
	e.Gauge("quord_snapshots_receiving_limit", "Limit of quord_snapshots_receiving.", float64(f.ReceivingLimit))
	e.Gauge("quord_replicas_damaged", "Damaged replicas on this node that wait for repair.", float64(f.Corrupt))
	e.Counter("quord_replicas_mended_total", "Damaged replicas that were repaired.", float64(f.Repaired))
	e.Counter("quord_damage_found_total", "Checksum errors in stored data.", float64(f.CorruptFound))
	e.Counter("quord_replicas_diverged_total", "Replicas on this node that had other data than a majority.", float64(f.Diverged))
	e.Gauge("quord_tablets_disputed", "Tablets led by this node whose replicas differ, without a majority that tells which one is right.", float64(f.Disputed))
	e.Gauge("quord_hints_rejected", "Hints that tablets led by this node could not apply, and keep until `quord hints export` or `drop`.", float64(f.RejectedHints))
	e.Gauge("quord_hints_lost", "Rejected hints for which tablets led by this node had no room.", float64(f.LostHints))
	e.Counter("quord_fetched_reads_total", "Reads with which cold keys were fetched before their evaluation.", float64(f.Fetched))
	e.Counter("quord_worker_disk_waits_total", "Reads of cold keys for which the worker has waited.", float64(f.FetchWaits+n.store.DiskWaits()))
	e.Counter("quord_scrubs_total", "Completed scrubs, which verify the checksums of all data on this node.", float64(f.Scrubs))
	e.Gauge("quord_scrub_age_seconds", "Time since the last scrub was completed, or since the first one began.", float64(f.ScrubSeconds))
	e.Gauge("quord_disk_floor_bytes", "Disk space that should stay free; compare quord_store_disk_free_bytes.", float64(f.MinFree))
	e.Gauge("quord_disk_low", "1 while less than quord_disk_floor_bytes is free: the node transfers leadership to other nodes.", gauge(f.DiskLow))
	e.Gauge("quord_disk_tight", "1 while the node accepts no log entries because of low disk space.", gauge(f.DiskFull))
	e.Counter("quord_disk_refused_writes_total", "Writes that this node refused because no replica had enough disk space.", float64(f.Refused))
	e.Counter("quord_disk_dropped_messages_total", "Messages with log entries that were dropped because of low disk space.", float64(f.Dropped))
	e.Counter("quord_keys_expired_total", "Expired keys that were deleted.", float64(f.Expired))
	e.Counter("quord_keys_evicted_total", "Keys that were deleted because the data or a keyspace exceeded its maxmemory.", float64(f.Evicted))
	e.Gauge("quord_tablet_time_ahead_seconds", "Largest difference between the time of a tablet led by this node, which determines the expiry of keys, and the clocks of most nodes; negative if the tablet is behind.", f.TimeOffset.Seconds())
	e.Gauge("quord_tablets_time_off", "Tablets led by this node whose time is off by more than an hour.", float64(f.TabletsOff))
	e.Gauge("quord_clock_synchronised", "1 while the kernel reports this machine's clock as synchronised.", gauge(f.Synced))
	e.Gauge("quord_sync_schedule_info", "Where the latest sync ran, and what the node did meanwhile. The speed of the disk decides that.", 1,
		"place", schedule.Place.String(), "meanwhile", schedule.Meanwhile.String())
	e.Counter("quord_synced_writes_total", "Synced writes on this node's disk, over all starts. Several may share an fsync.", float64(f.Sequence))
}

func keyspaceMetrics(e httpd.Emitter, f *core.Metrics) {
	for _, k := range f.Keyspaces {
		labels := []string{"prefix", k.Keyspace.Prefix, "db", ""}
		if k.Keyspace.Prefix == "" {
			labels[3] = strconv.Itoa(int(k.Keyspace.Database))
		}
		e.Gauge("quord_keyspace_keys", "Keys of a keyspace with a limit, in the whole cluster.", float64(k.Keys), labels...)
		e.Gauge("quord_keyspace_bytes", "Size of these keys with their values.", float64(k.Bytes), labels...)
		e.Gauge("quord_keyspace_limit_bytes", "Limit of quord_keyspace_bytes; 0 means none.", float64(k.MaxMemory), labels...)
		e.Gauge("quord_keyspace_full", "1 while writes that add to the keyspace answer OOM.", gauge(k.Full), labels...)
		e.Counter("quord_keyspace_hits_total", "Keys of the keyspace that reads have found in this node's replicas.", float64(k.Hits), labels...)
		e.Counter("quord_keyspace_misses_total", "Keys of the keyspace that reads have missed in this node's replicas.", float64(k.Misses), labels...)
		e.Counter("quord_keyspace_evicted_total", "Keys of the keyspace that this node has evicted.", float64(k.Evictions), labels...)
	}
}

func gauge(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func (n *Node) storeMetrics(e httpd.Emitter) {
	m, err := n.store.Metrics()
	if err != nil {
		n.log.Warn("the store's figures cannot be read", "error", err)
		return
	}
	e.Gauge("quord_store_disk_bytes", "Size of the store on disk.", float64(m.DiskBytes))
	e.Gauge("quord_store_disk_free_bytes", "Free space on the file system of the store.", float64(m.DiskFreeBytes))
	e.Gauge("quord_store_values_bytes", "Size of the cache of hot values.", float64(m.Values.Bytes))
	e.Gauge("quord_store_values_limit_bytes", "Limit of quord_store_values_bytes.", float64(m.Values.LimitBytes))
	e.Counter("quord_store_values_hits_total", "Reads served from the cache of hot values.", float64(m.Values.Hits))
	e.Counter("quord_store_values_misses_total", "Reads that missed the cache of hot values.", float64(m.Values.Misses))
	e.Counter("quord_store_journal_written_bytes_total", "Bytes written to the store's journal.", float64(m.JournalWrittenBytes))
	e.Counter("quord_store_tables_written_bytes_total", "Bytes written to tables and blob files, by checkpoints, compactions and copies.", float64(m.TablesWrittenBytes))
	e.Counter("quord_store_compactions_total", "Compactions.", float64(m.Compactions))
	e.Counter("quord_store_stalls_total", "Times that writes had to wait for a checkpoint.", float64(m.WriteStalls))
	e.Counter("quord_store_disk_full_total", "Times that the disk was full and the reserved space was freed.", float64(m.DiskFull))
	e.Counter("quord_store_corruptions_total", "Reads that found a damaged table.", float64(m.Corruptions))
}

func (n *Node) peerMetrics(e httpd.Emitter) {
	m := n.net.Metrics()
	connected := 0
	for _, p := range m.Peers {
		if p.Connected {
			connected++
		}
	}
	e.Gauge("quord_longest_round_trip_seconds", "Longest round trip between two nodes, by which timeouts grow. Waiting in queues does not count.", n.links.Longest().Seconds())
	e.Gauge("quord_peers_connected", "Connected nodes.", float64(connected))
	e.Gauge("quord_peer_queue_limit_bytes", "Limit of each quord_peer_queue_bytes.", float64(m.QueueLimit))
	e.Counter("quord_peer_handshakes_failed_total", "Connections of nodes that were invalid or too slow.", float64(m.Failed))
	e.Counter("quord_peer_handshakes_refused_total", "Connections that this node or the other one refused.", float64(m.Refused))
	e.Counter("quord_peer_strangers_dropped_total", "Incoming connections that were closed because too many had not proved that they may connect.", float64(m.Overrun))
	for _, p := range m.Peers {
		id := p.ID.String()
		e.Counter("quord_peer_sent_bytes_total", "Bytes sent to a node.", float64(p.BytesOut), "peer", id)
		e.Counter("quord_peer_received_bytes_total", "Bytes received from a node.", float64(p.BytesIn), "peer", id)
		e.Gauge("quord_peer_queue_bytes", "Bytes that wait to be sent to a node.", float64(p.QueueBytes), "peer", id)
		e.Counter("quord_peer_queue_full_total", "Messages to a node that found no room in its queue.", float64(p.QueueFull), "peer", id)
		e.Gauge("quord_peer_round_trip_seconds", "Smoothed round-trip time to a node.", p.RTT.Seconds(), "peer", id)
	}
}

func (n *Node) publisherMetrics(e httpd.Emitter) {
	m, dropped := n.publisher.metrics()
	e.Gauge("quord_pubsub_channels", "Channels with subscribers on this node.", float64(m.Channels))
	e.Gauge("quord_pubsub_channels_limit", "Limit of quord_pubsub_channels.", float64(m.MaxChannels))
	e.Gauge("quord_pubsub_pattern_bytes", "Length of all patterns with subscribers on this node.", float64(m.PatternBytes))
	e.Gauge("quord_pubsub_pattern_limit_bytes", "Limit of quord_pubsub_pattern_bytes.", float64(m.MaxPatternBytes))
	e.Gauge("quord_pubsub_nodes_late", "Nodes for which no PUBLISH waits, because they did not answer for a second.", float64(m.Late))
	e.Gauge("quord_pubsub_queue_bytes", "Published messages that wait for the node with the longest queue, or for all disconnected nodes.", float64(m.Queued))
	e.Gauge("quord_pubsub_queue_limit_bytes", "Limit of quord_pubsub_queue_bytes while the node is late or disconnected.", float64(m.MaxQueued))
	e.Counter("quord_pubsub_sent_total", "Published messages sent to other nodes.", float64(m.Sent))
	e.Counter("quord_pubsub_received_total", "Published messages received from other nodes.", float64(m.Received))
	e.Counter("quord_pubsub_lost_total", "Published messages that did not reach another node.", float64(m.Lost+dropped))
	e.Counter("quord_pubsub_takeovers_total", "Elections that this node has won without a handover. The last messages of the old leader may be lost.", float64(n.publisher.notices.Takeovers()))
	if s := n.server.Load(); s != nil {
		e.Counter("quord_pubsub_withheld_total", "Repeated messages that a subscription did not get, because it was too young.", float64(s.Withheld()))
	}
}

func (n *Node) serverMetrics(e httpd.Emitter) {
	s := n.server.Load()
	if s == nil {
		return
	}
	m := s.Metrics()
	e.Gauge("quord_clients_connected", "Connections of clients.", float64(m.Connections))
	e.Gauge("quord_clients_limit", "Limit of quord_clients_connected.", float64(m.MaxConnections))
	e.Gauge("quord_clients_unauthenticated", "Connections without authentication.", float64(m.Unauthenticated))
	e.Gauge("quord_clients_unauthenticated_limit", "Limit of quord_clients_unauthenticated.", float64(m.MaxUnauthenticated))
	e.Gauge("quord_auth_delayed_addresses", "Addresses whose password checks are delayed because of wrong passwords.", float64(m.ThrottledAddrs))
	e.Gauge("quord_auth_delayed_addresses_limit", "Limit of quord_auth_delayed_addresses.", float64(m.MaxThrottledAddrs))
	e.Counter("quord_clients_rejected_total", "Connections refused because of the limit.", float64(m.Rejected))
	for reason, count := range m.Dropped {
		e.Counter("quord_clients_dropped_total", "Connections closed by the server.", float64(count), "reason", reason)
	}
	e.Gauge("quord_client_input_bytes", "Memory of client input buffers, without the free part of each connection.", float64(m.InputBytes))
	e.Gauge("quord_client_input_limit_bytes", "Limit of quord_client_input_bytes.", float64(m.MaxInputBytes))
	e.Gauge("quord_client_reply_bytes", "Memory of replies that clients have not received yet.", float64(m.ReplyBytes))
	e.Gauge("quord_client_reply_limit_bytes", "Limit of quord_client_reply_bytes.", float64(m.MaxReplyBytes))
	e.Gauge("quord_subscriptions_bytes", "Memory of the subscriptions of clients.", float64(m.SubscriptionBytes))
	e.Gauge("quord_subscriptions_limit_bytes", "Limit of quord_subscriptions_bytes.", float64(m.MaxSubscriptionBytes))
	e.Gauge("quord_clients_waiting", "Connections that wait for memory for a command or a reply.", float64(m.Waiting))
	e.Counter("quord_client_received_bytes_total", "Bytes received from clients.", float64(m.BytesIn))
	e.Counter("quord_client_sent_bytes_total", "Bytes sent to clients.", float64(m.BytesOut))
	e.Counter("quord_auth_failures_total", "Wrong passwords of clients.", float64(m.AuthFailed))
	if n.audit != nil {
		e.Counter("quord_audit_dropped_total", "Lines that the audit log has lost.", float64(n.audit.Dropped()))
	}
	e.Counter("quord_commands_total", "Commands of clients.", float64(m.Commands))
	e.Counter("quord_commands_oversize_total", "Commands refused because an argument was too long.", float64(m.Oversize))
	e.Counter("quord_commands_split_total", "Commands that were split over several tablets.", float64(m.SplitUps))
	e.Gauge("quord_search_cursors", "Open cursors of FT.AGGREGATE.", float64(m.Cursors.Open))
	e.Gauge("quord_search_cursors_limit", "Limit of quord_search_cursors.", float64(m.Cursors.MaxOpen))
	e.Gauge("quord_search_cursors_bytes", "Memory of the rows that these cursors keep.", float64(m.Cursors.Bytes))
	e.Gauge("quord_search_cursors_limit_bytes", "Limit of quord_search_cursors_bytes.", float64(m.Cursors.MaxBytes))
	for kind, n := range m.Timed {
		name := latency.Kind(kind).String()
		e.Counter("quord_timed_requests_total", "Reads and writes of this node's clients. A pipeline counts once.", float64(n.Requests), "kind", name)
		e.Counter("quord_late_requests_total", "Those that took longer than quord_latency_objective_seconds, without a wait for data.", float64(n.Late), "kind", name)
	}
	e.Gauge("quord_latency_objective_seconds", "The parameter latency-objective; 0 means none.", m.Objective.Seconds())
	hotMetrics(e, &m.Hot)
	for _, r := range m.Reads {
		e.Counter("quord_reads_total", "Reads by the level of the client's choice, and by who has answered: this node's replica, the leader, a quorum of replicas, or a copy of a hot value.",
			float64(r.Count), "level", r.Level, "by", r.By)
	}
	for _, c := range m.ByCommand {
		commandMetrics(e, c)
	}
	for code, count := range m.Errors {
		e.Counter("quord_errors_total", "Error replies, by error code.", float64(count), "code", code)
	}
}

// commandBounds are the bucket bounds of quord_command_seconds. The last bucket has no bound.
var commandBounds = func() (bounds []float64) {
	for i := range server.Buckets - 1 {
		bounds = append(bounds, server.BucketBound(i).Seconds())
	}
	return bounds
}()

func commandMetrics(e httpd.Emitter, c server.CommandMetrics) {
	for outcome, t := range map[string]server.Tally{"ok": c.OK, "failed": c.Failed} {
		if t.Calls > 0 {
			e.Histogram("quord_command_seconds", "Time from reading a command until its reply is ready, by outcome.",
				httpd.Histogram{Bounds: commandBounds, Counts: t.Buckets[:], Sum: float64(t.Micros) / 1e6}, "command", c.Name, "outcome", outcome)
		}
	}
	if c.Rejected > 0 {
		e.Counter("quord_commands_rejected_total", "Commands refused before execution.", float64(c.Rejected), "command", c.Name)
	}
}
