package command

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Toucher is a View that notes which keys are used, for the policies LRU and LFU. The notes are no part of the data.
type Toucher interface {
	// SetTouching switches the notes on or off. A command begins with them on.
	SetTouching(on bool)
}

// Observer is a View that knows how keys were used. The View of a log entry must not be one: each replica knows other reads.
type Observer interface {
	// Use returns the accesses of a key, and the order of the policy. That is eviction.Never if no accesses are noted.
	Use(key []byte) (eviction.Use, eviction.Order)
}

// untouched returns an evaluation that counts as no access of its keys, like those of Redis that only ask about a key.
func untouched(evaluate eval.Func) eval.Func {
	return func(v eval.View, args [][]byte, out []byte) []byte {
		if t, ok := v.(Toucher); ok {
			t.SetTouching(false)
			defer t.SetTouching(true)
		}
		return evaluate(v, args, out)
	}
}

func useOf(v eval.View, key []byte) (eviction.Use, eviction.Order) {
	if o, ok := v.(Observer); ok {
		return o.Use(key)
	}
	return eviction.Use{}, eviction.Never
}

const (
	noteOnPolicies = "Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."
	errNotLFU      = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " + noteOnPolicies
	errLFU         = "ERR An LFU maxmemory policy is selected, idle time not tracked. " + noteOnPolicies
)

// evalObjectIdleTime returns 0, the time after an access, if no accesses are noted.
func evalObjectIdleTime(v eval.View, args [][]byte, out []byte) []byte {
	if _, found := v.Get(args[2]); !found {
		return resp.AppendNull(out)
	}
	use, order := useOf(v, args[2])
	if order == eviction.LeastFrequent {
		return resp.AppendError(out, errLFU)
	}
	return resp.AppendInt(out, use.Idle/1000)
}

func evalObjectFreq(v eval.View, args [][]byte, out []byte) []byte {
	if _, found := v.Get(args[2]); !found {
		return resp.AppendNull(out)
	}
	use, order := useOf(v, args[2])
	if order != eviction.LeastFrequent {
		return resp.AppendError(out, errNotLFU)
	}
	return resp.AppendInt(out, int64(use.Count))
}
