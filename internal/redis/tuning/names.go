package tuning

import "strings"

// Names are the settings of Redis up to 8.8 and of Valkey up to 9.1 that have no effect on a node.
var Names = strings.Fields(strings.Join([]string{
	// Every write is on disk before its reply.
	`aof-disable-auto-gc aof-load-corrupt-tail-max-size aof-load-truncated aof-rewrite-cpulist aof-rewrite-incremental-fsync
	aof-timestamp-enabled aof-use-rdb-preamble aof_rewrite_cpulist appendfsync auto-aof-rewrite-min-size auto-aof-rewrite-percentage
	bgsave-cpulist bgsave_cpulist key-load-delay loading-process-events-interval-bytes no-appendfsync-on-rewrite rdb-del-sync-files
	rdb-key-save-delay rdb-save-incremental-fsync rdb-version-check rdbchecksum rdbcompression sanitize-dump-payload save
	shutdown-on-sigint shutdown-on-sigterm shutdown-timeout stop-writes-on-bgsave-error`,
	// The node has no replicas, and is no part of a Redis Cluster.
	`bind-source-addr cluster-allow-pubsubshard-when-down cluster-allow-reads-when-down cluster-allow-replica-migration
	cluster-announce-bus-port cluster-announce-client-ipv4 cluster-announce-client-ipv6 cluster-announce-client-port
	cluster-announce-client-tls-port cluster-announce-hostname cluster-announce-human-nodename cluster-announce-ip
	cluster-announce-port cluster-announce-tls-port cluster-blacklist-ttl cluster-compatibility-sample-ratio cluster-config-file
	cluster-config-save-behavior cluster-databases cluster-link-sendbuf-limit cluster-manual-failover-timeout
	cluster-migration-barrier cluster-node-timeout cluster-ping-interval cluster-port cluster-preferred-endpoint-type
	cluster-replica-no-failover cluster-replica-validity-factor cluster-require-full-coverage cluster-slave-no-failover
	cluster-slave-validity-factor cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-log-max-len
	cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled dual-channel-replication-enabled import-mode
	lua-replicate-commands masterauth masteruser min-replicas-max-lag min-slaves-max-lag primaryauth primaryuser
	propagation-error-behavior repl-backlog-size repl-backlog-ttl repl-disable-tcp-nodelay repl-diskless-load repl-diskless-sync
	repl-diskless-sync-delay repl-diskless-sync-max-replicas repl-mptcp repl-ping-replica-period repl-ping-slave-period repl-timeout
	replica-announce-ip replica-announce-port replica-announced replica-full-sync-buffer-limit replica-ignore-disk-write-errors
	replica-ignore-maxmemory replica-lazy-flush replica-priority replica-read-only replica-serve-stale-data slave-announce-ip
	slave-announce-port slave-ignore-maxmemory slave-lazy-flush slave-priority slave-read-only slave-serve-stale-data
	repl-compression slot-migration-max-failover-repl-bytes`,
	// Quord has its own encodings, and its own ways to free memory.
	`active-defrag-cycle-max active-defrag-cycle-min active-defrag-cycle-us active-defrag-ignore-bytes active-defrag-max-scan-fields
	active-defrag-threshold-lower active-defrag-threshold-upper active-expire-effort activedefrag activerehashing array-slice-size
	array-sparse-kmax array-sparse-kmin disable-thp hash-max-listpack-entries hash-max-listpack-value hash-max-ziplist-entries
	hash-max-ziplist-value hash-seed hll-sparse-max-bytes jemalloc-bg-thread key-memory-histograms lazyfree-lazy-eviction
	lazyfree-lazy-expire lazyfree-lazy-server-del lazyfree-lazy-user-del lazyfree-lazy-user-flush list-compress-depth
	list-max-listpack-size list-max-ziplist-entries list-max-ziplist-size list-max-ziplist-value maxmemory-eviction-tenacity
	set-max-intset-entries set-max-listpack-entries set-max-listpack-value stream-idmp-duration stream-idmp-maxsize
	stream-node-max-bytes stream-node-max-entries vset-force-single-threaded-execution zset-max-listpack-entries
	zset-max-listpack-value zset-max-ziplist-entries zset-max-ziplist-value`,
	// Quord has its own bounds for clients and scripts, and lacks the commands that can be enabled.
	`acllog-max-len busy-reply-threshold client-default-resp client-output-buffer-limit client-query-buffer-limit
	commandlog-large-reply-max-len commandlog-large-request-max-len commandlog-reply-larger-than commandlog-request-larger-than
	enable-debug-assert enable-debug-command enable-module-command enable-protected-configs lua-time-limit
	max-new-connections-per-cycle max-new-tls-connections-per-cycle maxmemory-clients slowlog-entry-max-argc
	slowlog-entry-max-string-len tcp-backlog tcp-keepalive tracking-table-max-keys`,
	// The threads, the log and the process.
	`always-show-logo bio-cpulist bio_cpulist crash-log-enabled crash-memcheck-enabled debug-context dynamic-hz events-per-io-thread
	extended-redis-compatibility gopher-enabled hide-user-data-from-log hz ignore-warnings io-threads io-threads-do-reads
	locale-collate log-timestamp-format lookahead mptcp oom-score-adj oom-score-adj-values prefetch-batch-max-size
	proc-title-template rdma-bind rdma-completion-vector rdma-rx-size req-res-logfile server-cpulist server_cpulist set-proc-title
	syslog-enabled syslog-facility syslog-ident use-exit-on-panic watchdog-period`,
}, " "))
