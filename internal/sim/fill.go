package sim

import (
	"fmt"
	"strings"
	"time"
)

const (
	fillValue = 32 << 10 // bytes of each permanent record
	leastTTL  = 5 * sec
)

// fill stores records before any fault happens: size bytes of permanent records, and fleeting short records that expire
// within the given time. It returns a function that reports whether all are stored. The final checks read them like all
// other keys.
func (l *Load) fill(size, fleeting int, within time.Duration) (filled func() bool) {
	c := l.newClient(len(l.clients))
	stay := (size + fillValue - 1) / fillValue
	left := stay + fleeting
	var next func()
	next = func() {
		if left == 0 {
			return
		}
		k := &keyHistory{name: fmt.Sprintf("fill%d", left), kind: register}
		o := op{verb: set1, arg: k.name + strings.Repeat(".", fillValue)}
		if left > stay {
			k.kind = expiring
			o = op{verb: setPX, arg: k.name, ttl: between(c.chance, leastTTL, max(within, 2*leastTTL)).Truncate(ms)}
		}
		l.histories = append(l.histories, k)
		c.at = l.w.serving(c.chance)
		c.ask(k, o, func() { left--; next() })
	}
	next()
	return func() bool { return left == 0 }
}

// miscounted describes a difference between the number of keys that the leaders count and the number that clients have
// found, or returns "".
func (r *run) miscounted() string {
	least, most, count := 0, 0, 0
	for _, k := range r.load.histories {
		n := k.ops[len(k.ops)-1].found()
		most += n
		if k.kind != expiring { // an expiring key may have been found and be gone by now
			least += n
		}
	}
	for t := range r.w.slots.Tablets() {
		l := r.w.Leader(t)
		if l == nil {
			return fmt.Sprintf("tablet %d has no leader", t)
		}
		count += int(l.proc.core.Replica(t).Keys())
	}
	most += r.load.unjudged
	for _, c := range r.load.pipeliners {
		for _, k := range c.keys {
			if k != nil && k.value > 0 {
				least, most = least+1, most+1
			}
		}
	}
	if r.w.levels != nil {
		for _, k := range r.w.levels.counters {
			most++
			if k.latest > 0 {
				least++
			}
		}
	}
	if count < least || count > most {
		return fmt.Sprintf("the tablets count %d keys, clients have found %d, of which %d may have expired", count, most, most-least)
	}
	return ""
}

// found is the number of keys that a read has found.
func (o *op) found() int {
	there := false
	switch o.verb {
	case mget:
		return strings.Count(o.reply, "$")
	case hmget:
		there = strings.Contains(o.reply, "$")
	case cmsQuery, topKCount:
		there = strings.HasPrefix(o.reply, "*")
	case smismember, bfMExists, cfMExists:
		there = strings.Contains(o.reply, ":1")
	case lists:
		return 2 - strings.Count(o.reply, "*0\r\n")
	case xrange, zrange:
		there = o.reply != "*0\r\n"
	default:
		_, there = o.value()
	}
	if there {
		return 1
	}
	return 0
}
