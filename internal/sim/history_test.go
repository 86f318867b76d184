package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A checker that accepts every history is worthless: this table has forbidden histories beside allowed ones.
func TestHistories(t *testing.T) {
	const s = time.Second
	done := func(v verb, arg, reply string, call, ret time.Duration) op {
		return op{verb: v, arg: arg, reply: reply, call: call, ret: ret, known: true}
	}
	unknown := func(v verb, arg string, call time.Duration) op {
		return op{verb: v, arg: arg, call: call, ret: unknownEnd, reply: "?"}
	}
	together := func(run int, ops ...op) []op {
		for i := range ops {
			ops[i].run = run
		}
		return ops
	}
	for name, c := range map[string]struct {
		ops  []op
		fine bool
	}{
		"a request does its commands in order": {together(1, done(set1, "a", "+OK\r\n", 0, s), done(getDel, "", "$1\r\na\r\n", 0, s)), true},
		"a request turns them around":          {together(1, done(getDel, "", "$1\r\na\r\n", 0, s), done(set1, "a", "+OK\r\n", 0, s)), false},
		"another comes between": {append(
			together(1, done(incr, "", ":1\r\n", 0, s), done(incr, "", ":3\r\n", 0, s)), done(incr, "", ":2\r\n", 0, s),
		), false},
		"a read sees the last write": {[]op{done(set1, "a", "+OK\r\n", 0, s), done(get, "", "$1\r\na\r\n", 2*s, 3*s)}, true},
		"a write is lost":            {[]op{done(set1, "a", "+OK\r\n", 0, s), done(get, "", "_\r\n", 2*s, 3*s)}, false},
		"a read goes back": {[]op{
			done(set1, "a", "+OK\r\n", 0, s), done(set1, "b", "+OK\r\n", 2*s, 3*s), done(get, "", "$1\r\na\r\n", 4*s, 5*s),
		}, false},
		"an uncertain write may be seen late": {[]op{
			done(set1, "a", "+OK\r\n", 0, s), unknown(set1, "b", 2*s), done(get, "", "$1\r\na\r\n", 4*s, 5*s), done(get, "", "$1\r\nb\r\n", 6*s, 7*s),
		}, true},
		"but not come and go": {[]op{
			done(set1, "a", "+OK\r\n", 0, s), unknown(set1, "b", 2*s), done(get, "", "$1\r\nb\r\n", 4*s, 5*s), done(get, "", "$1\r\na\r\n", 6*s, 7*s),
		}, false},
		"a refused write is visible": {[]op{
			{verb: set1, arg: "a", call: 0, ret: s, void: true, reply: "TRYAGAIN"}, done(get, "", "$1\r\na\r\n", 2*s, 3*s),
		}, false},
		"an increment is done twice": {[]op{done(incr, "", ":1\r\n", 0, s), done(incr, "", ":3\r\n", 2*s, 3*s)}, false},
		"two take the same value":    {[]op{done(set1, "a", "+OK\r\n", 0, s), done(getDel, "", "$1\r\na\r\n", 2*s, 3*s), done(getDel, "", "$1\r\na\r\n", 4*s, 5*s)}, false},
		"two are the first": {[]op{
			done(setNX, "a", "_\r\n", 0, s), done(setNX, "b", "_\r\n", 2*s, 3*s),
		}, false},
		"one is the first": {[]op{
			done(setNX, "a", "_\r\n", 0, s), done(setNX, "b", "$1\r\na\r\n", 2*s, 3*s), done(get, "", "$1\r\na\r\n", 4*s, 5*s),
		}, true},
		"a key expires":           {[]op{{verb: setPX, arg: "a", ttl: 3 * s, call: 0, ret: s, known: true, reply: "+OK\r\n"}, done(get, "", "_\r\n", 4*s, 5*s)}, true},
		"a key expires too early": {[]op{{verb: setPX, arg: "a", ttl: 8 * s, call: 0, ret: s, known: true, reply: "+OK\r\n"}, done(get, "", "_\r\n", 2*s, 3*s)}, false},
		"a key is there still": {[]op{
			{verb: setPX, arg: "a", ttl: 3 * s, call: 0, ret: s, known: true, reply: "+OK\r\n"}, done(get, "", "$1\r\na\r\n", 9*s, 10*s),
		}, true},
		"though all clocks are right": {[]op{
			{verb: setPX, arg: "a", ttl: 3 * s, call: 0, ret: s, known: true, reply: "+OK\r\n"},
			{verb: get, reply: "$1\r\na\r\n", call: 9 * s, ret: 10 * s, known: true, exact: true},
		}, false},
		"an expired key is back": {[]op{
			{verb: setPX, arg: "a", ttl: 3 * s, call: 0, ret: s, known: true, reply: "+OK\r\n"},
			done(get, "", "_\r\n", 4*s, 5*s), done(get, "", "$1\r\na\r\n", 6*s, 7*s),
		}, false},
	} {
		k := keyHistory{name: "k", ops: c.ops}
		if why, _ := k.check(); (why == "") != c.fine {
			t.Errorf("%s: the judge says %q", name, why)
		}
	}
}

// Commands on two keys of one slot are atomic.
func TestHistoriesOfPairs(t *testing.T) {
	const s = time.Second
	done := func(v verb, arg, reply string, call, ret time.Duration) op {
		return op{verb: v, arg: arg, reply: reply, call: call, ret: ret, known: true}
	}
	exchange := func(arg, seen, reply string, call, ret time.Duration) op {
		return op{verb: exec, arg: arg, seen: "*2\r\n*2\r\n:1\r\n:1\r\n" + seen, reply: reply, call: call, ret: ret, known: reply != "?"}
	}
	const both, null = "*2\r\n+OK\r\n+OK\r\n", "*-1\r\n"
	const ok, none, aa, ab, an = "+OK\r\n", "*2\r\n_\r\n_\r\n", "*2\r\n$1\r\na\r\n$1\r\na\r\n", "*2\r\n$1\r\na\r\n$1\r\nb\r\n", "*2\r\n$1\r\na\r\n_\r\n"
	for name, c := range map[string]struct {
		ops  []op
		fine bool
	}{
		"a read sees both":                           {[]op{done(mset, "a", ok, 0, s), done(mget, "", aa, 2*s, 3*s)}, true},
		"one half is lost":                           {[]op{done(mset, "a", ok, 0, s), done(mget, "", an, 2*s, 3*s)}, false},
		"a read sees half a write":                   {[]op{done(mset, "b", ok, 0, s), done(mset, "a", ok, 2*s, 5*s), done(mget, "", ab, 3*s, 4*s)}, false},
		"one key alone":                              {[]op{done(mset, "b", ok, 0, s), done(set1, "a", ok, 2*s, 3*s), done(mget, "", ab, 4*s, 5*s)}, true},
		"an uncertain write":                         {[]op{{verb: mset, arg: "a", call: 0, ret: unknownEnd, reply: "?"}, done(mget, "", none, s, 2*s), done(mget, "", aa, 3*s, 4*s)}, true},
		"an uncertain write, torn":                   {[]op{{verb: mset, arg: "a", call: 0, ret: unknownEnd, reply: "?"}, done(mget, "", an, s, 2*s)}, false},
		"set where nothing is":                       {[]op{done(msetNX, "a", ":1\r\n", 0, s), done(msetNX, "b", ":0\r\n", 2*s, 3*s), done(mget, "", aa, 4*s, 5*s)}, true},
		"set where one half is":                      {[]op{done(set1, "a", ok, 0, s), done(msetNX, "b", ":1\r\n", 2*s, 3*s)}, false},
		"both are deleted":                           {[]op{done(mset, "a", ok, 0, s), done(mdel, "", ":2\r\n", 2*s, 3*s), done(mget, "", none, 4*s, 5*s)}, true},
		"one of two is deleted":                      {[]op{done(mset, "a", ok, 0, s), done(mdel, "", ":1\r\n", 2*s, 3*s)}, false},
		"two trade":                                  {[]op{done(trade, "a", none, 0, s), done(trade, "b", aa, 2*s, 3*s)}, true},
		"two get the same":                           {[]op{done(trade, "a", none, 0, s), done(trade, "b", none, 2*s, 3*s)}, false},
		"a trade sees one half":                      {[]op{done(mset, "a", ok, 0, s), done(trade, "b", an, 2*s, 3*s)}, false},
		"nothing has changed":                        {[]op{done(mset, "a", ok, 0, s), exchange("b", aa, both, 2*s, 3*s)}, true},
		"something has changed":                      {[]op{done(mset, "b", ok, 0, s), exchange("c", aa, null, 2*s, 3*s)}, true},
		"a change is overlooked":                     {[]op{done(mset, "b", ok, 0, s), exchange("c", aa, both, 2*s, 3*s)}, false},
		"nothing has changed, and yet it is refused": {[]op{done(mset, "a", ok, 0, s), exchange("b", aa, null, 2*s, 3*s)}, false},
		"an uncertain exchange":                      {[]op{done(mset, "a", ok, 0, s), exchange("b", aa, "?", 2*s, unknownEnd), done(mget, "", aa, 3*s, 4*s), done(mget, "", "*2\r\n$1\r\nb\r\n$1\r\nb\r\n", 5*s, 6*s)}, true},
		"one was taken before that":                  {[]op{done(mset, "a", ok, 0, s), done(getDel, "", "$1\r\na\r\n", 2*s, 3*s), done(mdel, "", ":1\r\n", 4*s, 5*s)}, true},
	} {
		k := keyHistory{name: "{p}a", kind: paired, ops: c.ops}
		if why, _ := k.check(); (why == "") != c.fine {
			t.Errorf("%s: the judge says %q", name, why)
		}
	}
}

// A violation names the other client that has popped the same element.
func TestTwoPopsAreNamed(t *testing.T) {
	ops := []op{
		{verb: rpush, arg: "a", reply: ":1\r\n", ret: 1, known: true},
		{verb: lpop, client: 1, reply: "$1\r\na\r\n", call: 2, ret: 3, known: true},
		{verb: blpop, client: 2, reply: "*2\r\n$2\r\nka\r\n$1\r\na\r\n", call: 4, ret: 5, known: true},
	}
	k := keyHistory{name: "k", kind: listed, ops: ops}
	if why, _ := k.check(); !strings.Contains(why, "client 2 is answered") || !strings.HasSuffix(why, "client 1 has popped, too") {
		t.Error(why)
	}
}

func TestAnAnswerOfTwoInALine(t *testing.T) {
	if got := say("*2\r\n$2\r\nv1\r\n_\r\n"); got != "v1, nil" {
		t.Fatal(got)
	}
}

// Clients of collections notice a part that is lost, comes back, or is removed twice.
func TestHistoriesOfCollections(t *testing.T) {
	const s = time.Second
	at := time.Duration(0)
	done := func(v verb, part int, arg, reply string) op {
		at += 2 * s
		return op{verb: v, part: part, arg: arg, reply: reply, call: at, ret: at + s, known: true}
	}
	entry := func(id, v string) string {
		return "*2\r\n" + bulk(id) + "*2\r\n" + bulk("v") + bulk(v)
	}
	lost := func(v verb, arg string) op {
		at += 2 * s
		return op{verb: v, arg: arg, reply: "?", call: at, ret: unknownEnd}
	}
	unseen := []op{lost(xadd, "a"), lost(xadd, "b"), lost(xadd, "c"), lost(xadd, "d"), lost(xadd, "e")}
	all := ""
	for i := range 30 {
		id := fmt.Sprintf("%d-0", 10+i)
		unseen = append(unseen, done(xadd, 0, id, bulk(id)))
		all += entry(id, id)
	}
	unseen = append(unseen, done(xrange, 0, "", "*30\r\n"+all))
	for name, c := range map[string]struct {
		kind keyKind
		ops  []op
		fine bool
	}{
		"a member of a document is set and read": {document, []op{done(jsonMerge, 1, "a", "+OK\r\n"), done(jsonGet, 0, "", bulk(`{"m1":"a"}`))}, true},
		"a document is lost":                     {document, []op{done(jsonMerge, 1, "a", "+OK\r\n"), done(jsonGet, 0, "", "_\r\n")}, false},
		"a filter forgets an item":               {filter, []op{done(bfInsert, 1, "", "*1\r\n:1\r\n"), done(bfInsert, 1, "", "*1\r\n:1\r\n")}, false},
		"a sketch counts an item twice":          {countMin, []op{done(cmsIncrBy, 1, "", "*1\r\n:2\r\n")}, false},
		"a sketch is lost":                       {topK, []op{done(topKAdd, 1, "", "*1\r\n:1\r\n"), done(topKCount, 0, "", "-TopK: key does not exist\r\n")}, false},
		"a condition holds twice":                {guarded, []op{done(setIfNE, 0, "", "+OK\r\n"), done(setIfNE, 2, "", "+OK\r\n")}, false},
		"uncertain entries need no search":       {stream, unseen, true},
		"a field is set, read and deleted": {hashed, []op{
			done(hset, 1, "a", ":1\r\n"), done(hmget, 0, "", "*4\r\n_\r\n$1\r\na\r\n_\r\n_\r\n"), done(hset, 1, "b", ":0\r\n"), done(hdel, 1, "", ":1\r\n"),
		}, true},
		"a deleted field is still there": {hashed, []op{
			done(hset, 1, "a", ":1\r\n"), done(hdel, 1, "", ":1\r\n"), done(hmget, 0, "", "*4\r\n_\r\n$1\r\na\r\n_\r\n_\r\n"),
		}, false},
		"a member is removed once": {members, []op{
			done(sadd, 2, "", ":1\r\n"), done(srem, 2, "", ":1\r\n"), done(srem, 2, "", ":0\r\n"), done(smismember, 0, "", "*4\r\n:0\r\n:0\r\n:0\r\n:0\r\n"),
		}, true},
		"a member is removed twice": {members, []op{done(sadd, 2, "", ":1\r\n"), done(srem, 2, "", ":1\r\n"), done(srem, 2, "", ":1\r\n")}, false},
		"entries stay in their order": {stream, []op{
			done(xadd, 0, "a", "$3\r\n5-0\r\n"), lost(xadd, "b"), done(xadd, 0, "c", "$3\r\n7-0\r\n"),
			done(xrange, 0, "", "*3\r\n"+entry("5-0", "a")+entry("6-1", "b")+entry("7-0", "c")),
		}, true},
		"an entry is lost": {stream, []op{
			done(xadd, 0, "a", "$3\r\n5-0\r\n"), done(xadd, 0, "b", "$3\r\n6-0\r\n"), done(xrange, 0, "", "*1\r\n"+entry("6-0", "b")),
		}, false},
		"elements are pushed, moved and popped": {listed, []op{
			done(lpush, 0, "a b", ":2\r\n"), done(rpush, 0, "c", ":3\r\n"), done(lmove, 0, "LEFT RIGHT", "$1\r\nb\r\n"),
			done(rpop, 0, "", "$1\r\nc\r\n"), done(lists, 0, "", "*2\r\n*1\r\n$1\r\na\r\n*1\r\n$1\r\nb\r\n"),
			done(blpop, 0, "", "*2\r\n$2\r\nka\r\n$1\r\na\r\n"), done(blpop, 0, "", "*2\r\n$2\r\nkb\r\n$1\r\nb\r\n"), done(blpop, 0, "", "*-1\r\n"),
		}, true},
		"an element is popped twice": {listed, []op{
			done(rpush, 1, "a b", ":2\r\n"), done(lpop, 1, "", "$1\r\na\r\n"), done(lpop, 1, "", "$1\r\na\r\n"),
		}, false},
		"an element is lost": {listed, []op{done(rpush, 1, "a b", ":2\r\n"), done(lpop, 1, "", "$1\r\nb\r\n")}, false},
		"an element overtakes another one of the same client": {listed, []op{
			done(lpush, 0, "a", ":1\r\n"), done(lpush, 0, "b", ":2\r\n"), done(rpop, 0, "", "$1\r\nb\r\n"),
		}, false},
		"a moved element is in both lists": {listed, []op{
			done(rpush, 0, "a", ":1\r\n"), done(lmove, 0, "LEFT LEFT", "$1\r\na\r\n"), done(lists, 0, "", "*2\r\n*1\r\n$1\r\na\r\n*1\r\n$1\r\na\r\n"),
		}, false},
		"a lost pop has taken an element": {listed, []op{
			done(rpush, 0, "a b", ":2\r\n"), lost(lpop, ""), done(lpop, 0, "", "$1\r\nb\r\n"), done(lpop, 0, "", "_\r\n"),
		}, true},
		"a lost pop has taken two": {listed, []op{done(rpush, 0, "a b c", ":3\r\n"), lost(lpop, ""), done(lpop, 0, "", "$1\r\nc\r\n")}, false},
		"members are in the order of their scores": {sorted, []op{
			done(zadd, 0, "2", ":1\r\n"), done(zadd, 1, "1", ":1\r\n"), done(zrange, 0, "", "*4\r\n$1\r\nb\r\n,1\r\n$1\r\na\r\n,2\r\n"),
			done(zincrby, 1, "2", ",3\r\n"), done(zpopmin, 0, "", "*2\r\n$1\r\na\r\n,2\r\n"), done(zrem, 1, "", ":1\r\n"),
			done(zpopmax, 0, "", "*0\r\n"), done(bzpopmin, 0, "", "*-1\r\n"),
		}, true},
		"a score is increased twice": {sorted, []op{done(zincrby, 0, "2", ",2\r\n"), done(zincrby, 0, "2", ",6\r\n")}, false},
		"a member is popped twice": {sorted, []op{
			done(zadd, 0, "2", ":1\r\n"), done(bzpopmin, 0, "", "*3\r\n$1\r\nk\r\n$1\r\na\r\n,2\r\n"), done(zpopmin, 0, "", "*2\r\n$1\r\na\r\n,2\r\n"),
		}, false},
		"an ID is used again": {stream, []op{done(xadd, 0, "a", "$3\r\n5-0\r\n"), done(xadd, 0, "b", "$3\r\n5-0\r\n")}, false},
	} {
		k := keyHistory{name: "k", kind: c.kind, ops: c.ops}
		if why, _ := k.check(); (why == "") != c.fine {
			t.Errorf("%s: the judge says %q", name, why)
		}
	}
}
