package eviction

import (
	"cmp"
	"math"
	"math/bits"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
)

// Order is the order in which keys are evicted.
type Order uint8

// The orders.
const (
	Never         Order = iota // no key is evicted
	Random                     // any key
	Soonest                    // the key that expires first
	LeastRecent                // LRU
	LeastFrequent              // LFU
)

// NeedsAccesses reports whether keys are ranked by their accesses.
func (o Order) NeedsAccesses() bool { return o == LeastRecent || o == LeastFrequent }

// Policy is a value of maxmemory-policy. The zero value is noeviction.
type Policy struct {
	Order Order
	// Volatile is set if only keys with an expiry are evicted.
	Volatile bool
}

// policies lists all policies in the order of Redis's messages, with the formats from which every node knows them.
var policies = []struct {
	name   string
	policy Policy
	since  format.Number
}{
	{"volatile-lru", Policy{LeastRecent, true}, format.EvictionPolicies.Since},
	{"volatile-lfu", Policy{LeastFrequent, true}, format.EvictionPolicies.Since},
	{"volatile-random", Policy{Random, true}, format.EvictionPolicies.Since},
	{"volatile-ttl", Policy{Soonest, true}, format.Original.Since},
	{"allkeys-lru", Policy{LeastRecent, false}, format.EvictionPolicies.Since},
	{"allkeys-lfu", Policy{LeastFrequent, false}, format.EvictionPolicies.Since},
	{"allkeys-random", Policy{Random, false}, format.Original.Since},
	{"noeviction", Policy{}, format.Original.Since},
}

// ParsePolicy returns the policy with a name, in any case, and the format from which every node knows it.
func ParsePolicy(name string) (p Policy, since format.Number, ok bool) {
	for _, known := range policies {
		if known.name == strings.ToLower(name) {
			return known.policy, known.since, true
		}
	}
	return Policy{}, 0, false
}

// PolicyNames returns the names of all policies.
func PolicyNames() (names []string) {
	for _, known := range policies {
		names = append(names, known.name)
	}
	return names
}

// ParseLimit parses a value of maxmemory: a number of bytes with an optional unit. As in Redis, k is 1000 and kb is 1024.
// Ki and KiB are 1024 too.
func ParseLimit(text string) (bytes uint64, ok bool) {
	text = strings.NewReplacer("kib", "kb", "mib", "mb", "gib", "gb", "ki", "kb", "mi", "mb", "gi", "gb").Replace(strings.ToLower(text))
	digits := strings.TrimRight(text, "bkmg")
	unit, known := map[string]uint64{"": 1, "b": 1, "k": 1e3, "kb": 1 << 10, "m": 1e6, "mb": 1 << 20, "g": 1e9, "gb": 1 << 30}[text[len(digits):]]
	n, err := strconv.ParseUint(digits, 10, 63)
	if high, _ := bits.Mul64(n, unit); !known || err != nil || high > 0 || n*unit > math.MaxInt64 {
		return 0, false
	}
	return n * unit, true
}

// The defaults of Redis, and the highest maxmemory-samples that has an effect.
const (
	DefaultSamples      = 5
	maxSamples          = 64
	DefaultLogFactor    = 10
	DefaultDecayMinutes = 1
)

// Settings decide which keys are evicted.
type Settings struct {
	Policy
	// Samples is the number of keys that are examined for each one that is evicted: maxmemory-samples.
	Samples int
	// LogFactor slows the growth of a key's count: lfu-log-factor.
	LogFactor int
	// DecayMinutes is the time after which a count falls by one, or 0 for never: lfu-decay-time.
	DecayMinutes int
}

// SettingsOf returns the settings in the parameters of CONFIG SET. A missing or invalid parameter has its default.
func SettingsOf(parameters map[string]string) Settings {
	number := func(name string, byDefault int) int {
		n, err := strconv.ParseUint(parameters[name], 10, 31)
		if err != nil {
			return byDefault
		}
		return int(n)
	}
	policy, _, _ := ParsePolicy(parameters["maxmemory-policy"])
	return Settings{
		Policy: policy, Samples: min(cmp.Or(number("maxmemory-samples", 0), DefaultSamples), maxSamples),
		LogFactor: number("lfu-log-factor", DefaultLogFactor), DecayMinutes: number("lfu-decay-time", DefaultDecayMinutes),
	}
}
