package tuning

import (
	"regexp"
	"strings"
)

// wrongKind returns why a value is of the wrong kind for a setting, or "". It does not check the range of a number.
func wrongKind(name, value string) string {
	values, wanted := number, "a number"
	for _, k := range kinds {
		if k.names.MatchString(name) {
			values, wanted = k.values, k.wanted
			break
		}
	}
	if values == anyText || len(value) <= maxValue && values.MatchString(strings.ToLower(value)) {
		return ""
	}
	return "argument must be " + wanted
}

// maxValue is the length of the longest value that is examined. A regular expression takes seconds for the longest argument.
const maxValue = 4 << 10

// anyText stands for the values of a setting that takes all.
var anyText = matching(`(?s).*`)

// number matches an integer, or a memory value such as 64mb.
var number = matching(`-?\d+|\d+[kmg]?b?`)

// kinds has the settings whose values are no numbers, apart from those in promises.
var kinds = []struct {
	names, values *regexp.Regexp
	wanted        string
}{
	{matching(`appendonly|aof-(disable-auto-gc|load-truncated|use-rdb-preamble)|.*-incremental-fsync|no-appendfsync-on-rewrite|` +
		`rdb-del-sync-files|rdbchecksum|stop-writes-on-bgsave-error|cluster-(allow-replica-migration|require-full-coverage)|` +
		`.*-enabled|lua-replicate-commands|repl-(disable-tcp-nodelay|diskless-sync)|` +
		`(replica|slave)-(announced|ignore-.*|lazy-flush|read-only|serve-stale-data)|activedefrag|activerehashing|disable-thp|` +
		`jemalloc-bg-thread|lazyfree-.*|vset-force-single-threaded-execution|always-show-logo|dynamic-hz|extended-redis-compatibility|` +
		`io-threads-do-reads|set-proc-title|use-exit-on-panic`), matching(`yes|no`), "'yes' or 'no'"},
	{matching(`rdbcompression|repl-compression`), matching(`yes|no|lzf|lz4|zstd`), "'yes' or 'no'"},
	{matching(`appendfsync`), matching(`always|everysec|no`), "'always', 'everysec' or 'no'"},
	{matching(`sanitize-dump-payload`), matching(`yes|no|clients`), "'yes', 'no' or 'clients'"},
	{matching(`save`), matching(`\s*(\d+\s+\d+(\s+|$))*`), "pairs of seconds and changes"},
	{matching(`rdb-version-check|shutdown-on-.*|cluster-config-.*|(master|primary)(auth|user)|propagation-error-behavior|repl-diskless-load|` +
		`hash-seed|debug-context|ignore-warnings|log-timestamp-format|oom-score-adj-values|proc-title-template|syslog-.*`), anyText, "a text"},
}
