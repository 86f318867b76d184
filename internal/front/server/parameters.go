package server

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/upgrade"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/family"
)

// parameters are the settings that CONFIG SET changes. They are in force on every node, because the registry of the
// cluster keeps them. A parameters value is immutable: Configure replaces it.
type parameters struct {
	// slowerThan is the duration from which SLOWLOG records a command; negative means never.
	slowerThan time.Duration
	slowlogLen int
	// latencyThreshold is the duration from which LATENCY records an event; 0 means never.
	latencyThreshold time.Duration
	// objective is the wanted bound of p99.9; 0 means none.
	objective   time.Duration
	tracking    bool
	percentiles []float64
	// idleTimeout closes a connection that has sent nothing for this time; 0 means never.
	idleTimeout time.Duration
	// maxMemory limits the data of the cluster in bytes; 0 means no limit. The core enforces it, with this policy.
	maxMemory uint64
	policy    string
	// commandMemory is eval.MemoryLimit if it is set, or 0. It raises the bounds of the replies that a session puts together.
	commandMemory int
	// ownEvents keeps the keyspace notifications of other nodes from cluster-aware clients.
	ownEvents bool
	// ownClients keeps the clients of other nodes out of CLIENT LIST.
	ownClients bool

	backups admin.Backups // for LASTSAVE and INFO

	values map[string]string // as shown by CONFIG GET
}

// parameter is a setting that CONFIG SET can change.
type parameter struct {
	name string
	// initial returns the value before any CONFIG SET.
	initial func(cfg *Config) string
	// apply parses a value from the registry into p, or returns why it is invalid, in the words of Redis.
	apply func(p *parameters, value string) (problem string)
	// encode, if set, converts a value from a client for the registry.
	encode func(value string) string
}

func always(value string) func(*Config) string { return func(*Config) string { return value } }

var runtimeParameters = []parameter{
	{"slowlog-log-slower-than", always("10000"), func(p *parameters, v string) string {
		return intParameter(v, -1, math.MaxInt64, func(n int64) { p.slowerThan = scaled(n, time.Microsecond) })
	}, nil},
	{"slowlog-max-len", always("128"), func(p *parameters, v string) string {
		return intParameter(v, 0, MaxSlowlog, func(n int64) { p.slowlogLen = int(n) })
	}, nil},
	{"latency-monitor-threshold", always("0"), func(p *parameters, v string) string {
		return intParameter(v, 0, math.MaxInt64, func(n int64) { p.latencyThreshold = scaled(n, time.Millisecond) })
	}, nil},
	{"latency-objective", always("300"), func(p *parameters, v string) string {
		return intParameter(v, 0, math.MaxInt32, func(n int64) { p.objective = scaled(n, time.Millisecond) })
	}, nil},
	{"latency-tracking", always("yes"), func(p *parameters, v string) string {
		if !strings.EqualFold(v, "yes") && !strings.EqualFold(v, "no") {
			return "argument must be 'yes' or 'no'"
		}
		p.tracking = strings.EqualFold(v, "yes")
		return ""
	}, strings.ToLower},
	{"latency-tracking-info-percentiles", always("50 99 99.9"), (*parameters).setPercentiles, nil},
	{"timeout", func(cfg *Config) string { return strconv.Itoa(int(cfg.IdleTimeout.Seconds())) }, func(p *parameters, v string) string {
		return intParameter(v, 0, math.MaxInt32, func(n int64) { p.idleTimeout = time.Duration(n) * time.Second })
	}, nil},
	{"maxmemory", always("0"), func(p *parameters, v string) (problem string) { p.maxMemory, problem = memoryValue(v); return problem }, bytesOf},
	{"maxmemory-policy", always("noeviction"), func(p *parameters, v string) string {
		if _, _, ok := eviction.ParsePolicy(v); !ok {
			return "argument(s) must be one of the following: " + strings.Join(eviction.PolicyNames(), ", ")
		}
		p.policy = strings.ToLower(v)
		return ""
	}, strings.ToLower},
	numberOfCore("maxmemory-samples", eviction.DefaultSamples, 1, math.MaxInt32),
	numberOfCore("lfu-log-factor", eviction.DefaultLogFactor, 0, math.MaxInt32),
	numberOfCore("lfu-decay-time", eviction.DefaultDecayMinutes, 0, math.MaxInt32),
	{"notify-keyspace-events", always(""), func(_ *parameters, v string) string { // the core publishes the events
		if _, ok := eval.ParseEvents(v); !ok {
			return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
		}
		return ""
	}, func(v string) string {
		classes, _ := eval.ParseEvents(v)
		return classes.String()
	}},
	{command.ScriptTimeLimit, always(strconv.Itoa(command.DefaultScriptTimeLimit)), func(_ *parameters, v string) string { // the core enforces it
		return intParameter(v, command.MinScriptTimeLimit, command.MaxScriptTimeLimit, func(int64) {})
	}, nil},
	allOrOwn(operator.ClusterEvents, func(p *parameters, own bool) { p.ownEvents = own }),
	allOrOwn(operator.Clients, func(p *parameters, own bool) { p.ownClients = own }),
	{family.Setting, always(family.Auto), func(_ *parameters, v string) string { // the core obeys it
		if !strings.EqualFold(v, family.Auto) && !strings.EqualFold(v, family.Manual) {
			return "argument(s) must be one of the following: " + family.Auto + ", " + family.Manual
		}
		return ""
	}, strings.ToLower},
	{upgrade.AfterParameter, always(upgrade.DefaultAfter), func(_ *parameters, v string) string { // the core obeys it
		if _, err := upgrade.ParseAfter(v); err != nil {
			return "argument must be " + upgrade.AllowedAfter
		}
		return ""
	}, strings.ToLower},
	{eval.MemoryLimit, always("0"), func(p *parameters, v string) string { // the core enforces it
		n, problem := memoryValue(v)
		if n != 0 && (n < eval.MinMemory || n > eval.MaxMemory) {
			return fmt.Sprintf("argument must be 0, or between %dmb and %dgb inclusive", eval.MinMemory>>20, eval.MaxMemory>>30)
		}
		p.commandMemory = int(n)
		return problem
	}, bytesOf},
	{command.VersionParameter, always(""), func(_ *parameters, v string) string { // see Server.RedisVersion
		if v != "" && !versionForm.MatchString(v) {
			return "argument must be a version from 7.0.0 to 99.99.99, or empty for the default"
		}
		return ""
	}, nil},
	{"requirepass", always(""), func(*parameters, string) string { return "" }, auth.Hash}, // see package users
}

var versionForm = regexp.MustCompile(`^([7-9]|[1-9]\d)(\.[1-9]?\d){2}$`)

// allOrOwn returns a parameter that chooses between all nodes and a client's own one.
func allOrOwn(name string, set func(p *parameters, own bool)) parameter {
	return parameter{name, always(operator.All), func(p *parameters, v string) string {
		own := strings.EqualFold(v, operator.Own)
		if !own && !strings.EqualFold(v, operator.All) {
			return "argument(s) must be one of the following: " + operator.All + ", " + operator.Own
		}
		set(p, own)
		return ""
	}, strings.ToLower}
}

// numberOfCore returns a parameter that the server only checks.
func numberOfCore(name string, initial int, least, most int64) parameter {
	return parameter{name, always(strconv.Itoa(initial)), func(_ *parameters, v string) string {
		return intParameter(v, least, most, func(int64) {})
	}, nil}
}

// memoryValue parses a number of bytes with an optional unit, such as 100mb.
func memoryValue(v string) (n uint64, problem string) {
	n, ok := eviction.ParseLimit(v)
	if !ok {
		return 0, "argument must be a memory value"
	}
	return n, ""
}

// bytesOf returns a memory value without its unit.
func bytesOf(v string) string {
	n, _ := memoryValue(v)
	return strconv.FormatUint(n, 10)
}

// scaled returns n units, or the longest duration if that is shorter.
func scaled(n int64, unit time.Duration) time.Duration {
	return time.Duration(min(n, int64(math.MaxInt64/unit))) * unit
}

func intParameter(value string, least, most int64, set func(int64)) (problem string) {
	n, ok := resp.ParseInt(value)
	if !ok {
		return "argument couldn't be parsed into an integer"
	}
	if n < least || n > most {
		return fmt.Sprintf("argument must be between %d and %d inclusive", least, most)
	}
	set(n)
	return ""
}

func (p *parameters) setPercentiles(value string) (problem string) {
	p.percentiles = nil
	for _, word := range strings.Fields(value) {
		f, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return "Invalid latency-tracking-info-percentiles parameters"
		}
		if !(f >= 0 && f <= 100) {
			return "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]"
		}
		p.percentiles = append(p.percentiles, f)
	}
	return ""
}

func runtimeParameter(name string) *parameter {
	for i := range runtimeParameters {
		if runtimeParameters[i].name == name {
			return &runtimeParameters[i]
		}
	}
	return nil
}

// Configure adopts the parameters in the registry, which CONFIG SET has changed at any node. It does not wait for
// anything, and any goroutine may call it.
func (s *Server) Configure(changed map[string]string) {
	p := &parameters{values: map[string]string{}}
	for i := range runtimeParameters {
		r := &runtimeParameters[i]
		p.values[r.name] = r.initial(&s.cfg)
		if v, set := changed[r.name]; set {
			if problem := r.apply(p, v); problem == "" {
				p.values[r.name] = v
				continue
			}
			s.cfg.Log.Warn("this version does not understand a parameter of the cluster, and uses its default", "name", r.name, "value", v)
		}
		r.apply(p, p.values[r.name])
	}
	p.backups = admin.BackupsOf(changed)
	before := s.params.Load()
	s.users.SetRequirePass(p.values["requirepass"])
	s.params.Store(p)
	if before != nil && before.idleTimeout != p.idleTimeout {
		for _, c := range s.all() {
			c.renewIdleDeadline()
		}
	}
	s.slowlog.trim(p.slowlogLen)
	s.setPause(changed[pauseParameter])
}
