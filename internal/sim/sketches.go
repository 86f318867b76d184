package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// In a cluster that begins in format 6, the clients of collections also count the parts of collection.go in a cuckoo filter, a count-min
// sketch and a top-k list. These err for none of the parts, so a write that is lost or repeated shows in the next reply.

// sketchKeys is the number of these keys.
const sketchKeys = 3

// sketchVerbs has the read and the write of each kind.
var sketchVerbs = map[keyKind][2]verb{cuckoo: {cfMExists, cfAdd}, countMin: {cmsQuery, cmsIncrBy}, topK: {topKCount, topKAdd}}

func drawSketch(kind keyKind, n, part int) op {
	switch {
	case n < 30:
		return op{verb: sketchVerbs[kind][0]}
	case n < 90:
		return op{verb: sketchVerbs[kind][1], part: part}
	}
	return op{verb: del}
}

// sketchCommand returns the command of an operation. A write creates its key if necessary, and returns the new count in an array.
func (o *op) sketchCommand(key string) []string {
	script := "redis.pcall('topk.reserve', k, 2, 100, 3, 0.9) redis.call('topk.add', k, item) return redis.call('topk.count', k, item)"
	switch o.verb {
	case cfMExists:
		return allParts("CF.MEXISTS", key)
	case cmsQuery:
		return allParts("CMS.QUERY", key)
	case topKCount:
		return allParts("TOPK.COUNT", key)
	case cfAdd:
		script = "redis.call('cf.add', k, item) return {redis.call('cf.count', k, item)}"
	case cmsIncrBy:
		script = "redis.pcall('cms.initbydim', k, 100, 3) return redis.call('cms.incrby', k, item, 1)"
	}
	return []string{"EVAL", "local k, item = KEYS[1], ARGV[1] " + script, "1", key, strconv.Itoa(o.part)}
}

// sketchState has the count of each part.
type sketchState [parts]int

var sketchModel = porcupine.Model{
	Init: func() any { return sketchState{} },
	Step: func(before, input, _ any) (bool, any) { return steps(before.(sketchState), input.([]*op), stepSketch) },
}

func stepSketch(s sketchState, o *op) (bool, sketchState) {
	switch {
	case o.verb == del:
		return !o.known || o.reply == fmt.Sprintf(":%d\r\n", min(slices.Max(s[:]), 1)), sketchState{}
	case !o.verb.reads():
		s[o.part]++
		return !o.known || o.reply == fmt.Sprintf("*1\r\n:%d\r\n", s[o.part]), s
	case o.verb != cfMExists && s == sketchState{}:
		return strings.HasSuffix(o.reply, "key does not exist\r\n"), s
	}
	want := fmt.Sprintf("*%d\r\n", parts)
	for _, n := range s {
		if o.verb == cfMExists {
			n = min(n, 1)
		}
		want += fmt.Sprintf(":%d\r\n", n)
	}
	return o.reply == want, s
}
