// Package tuning knows the settings of Redis and Valkey that have no effect in Quord.
//
// A redis.conf may have any of them, because the log names them for the operator. A program that sends CONFIG SET reads no log, and takes
// OK as a promise. So Refusal passes only the values that promise no more than Quord keeps.
//
// The package is pure.
package tuning

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Knows reports whether a setting has no effect. appendonly is none of the Names, because in a redis.conf it chooses the files to import.
func Knows(name string) bool { return name == "appendonly" || slices.Contains(Names, name) }

// Refusal returns why a known setting cannot have a value, or "". A script may run for scriptLimit milliseconds.
func Refusal(name, value string, scriptLimit int) string {
	const tooMuch = "this setting has no effect in Quord, and the value promises more than Quord keeps"
	most, bounded := bounds[name]
	if name == "lua-time-limit" || name == "busy-reply-threshold" {
		most, bounded = scriptLimit, true
	}
	if bounded {
		if n, err := strconv.Atoi(value); err != nil || n < 0 || n > most {
			return tooMuch
		}
		return ""
	}
	for _, p := range promises {
		if p.names.MatchString(name) {
			if len(value) > maxValue || !slices.Contains(p.kept, strings.ToLower(value)) {
				return tooMuch
			}
			return ""
		}
	}
	return wrongKind(name, value)
}

// bounds has the settings whose numbers promise to remember something, with the most that Quord remembers.
var bounds = map[string]int{"acllog-max-len": 128, "stream-idmp-duration": 100, "stream-idmp-maxsize": 100}

// promises has the other settings that can ask for something that Quord lacks, with the values that do not.
var promises = []struct {
	names *regexp.Regexp
	kept  []string
}{
	{matching(`aof-timestamp-enabled|cluster-allow-.*-when-down|cluster-slot-stats-enabled|enable-.*|gopher-enabled|hide-user-data-from-log`), no},
	{matching(`import-mode|key-memory-histograms|(repl-)?mptcp|oom-score-adj|syslog-enabled|cluster-(replica|slave)-no-failover`), no},
	{matching(`.*cpulist|bind-source-addr|(cluster|replica|slave)-announce-.*|rdma-bind|req-res-logfile`), []string{"", "0"}},
	{matching(`maxmemory-clients|watchdog-period`), []string{"0"}},
	{matching(`commandlog-.*-larger-than`), []string{"-1"}},
	{matching(`client-default-resp`), []string{"2"}},
	{matching(`cluster-preferred-endpoint-type`), []string{"ip"}},
	{matching(`locale-collate`), []string{"", "c", "posix"}},
	{matching(`(replica|slave)-priority`), []string{"100"}},
	{matching(`client-(output|query)-buffer-limit`), nil},
}

var no = []string{"no"}

func matching(names string) *regexp.Regexp { return regexp.MustCompile("^(" + names + ")$") }
