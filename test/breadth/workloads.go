package breadth

import (
	"context"
	"flag"
	"io"
	"slices"
	"time"
)

// BindWorkloads defines the flags of the group workloads, and returns its measurement.
func BindWorkloads(flags *flag.FlagSet) func(context.Context, io.Writer) error {
	o := options{duration: 2 * time.Second, rounds: 3, connections: 50}
	o.bind(flags)
	return func(ctx context.Context, out io.Writer) error {
		rows, err := o.measure(ctx, slices.Concat(hardWork, idleWork, mixes), out)
		writeTable(out, rows)
		return err
	}
}

func hard(name string, pipeline int, mix []part) load {
	return load{name: name, pipeline: pipeline, mix: mix}
}

// hardWork is the work in which a store on disk is furthest behind one in memory.
var hardWork = []dataSet{
	{keys: 1000, elements: 1000, fill: "ZADD board 1000( <k><any> player:<k>:% )", loads: []load{
		hard("ZMSCORE of 100 in a million", 1, only("ZMSCORE board 100( player:<k>:<any> )")),
		hard("leaderboard of a million: ZINCRBY, ZREVRANK, top ten, P10", 10, []part{
			{1, "ZINCRBY board <any> player:<k>:<e>"}, {1, "ZREVRANK board player:<k>:<e>"}, {1, "ZREVRANGE board 0 9 WITHSCORES"},
		}),
	}},
	{keys: 1, elements: 95_999_999, fill: "SET bits <12000000B>", loads: []load{
		hard("BITCOUNT of 12 MB", 1, only("BITCOUNT bits")),
		hard("SETBIT and GETBIT, P10", 10, []part{{1, "SETBIT bits <e> 1"}, {1, "GETBIT bits <e>"}}),
	}},
	{keys: 500, fill: "SET <k> <65536B>", loads: []load{hard("GET of 64 KiB", 1, only("GET <k>"))}},
	{keys: 50, fill: "SET <k> <1048576B>", loads: []load{hard("GET of 1 MiB", 1, only("GET <k>"))}},
	{keys: 100, elements: 1e9, fill: "PFADD dense:<k> 5000( <any> )", loads: []load{
		hard("PFADD, P10", 10, []part{{1, "PFADD dense:<k> <e>"}, {1, "PFADD sparse:<k>:<1B> <e>"}}),
		hard("PFCOUNT", 1, only("PFCOUNT dense:<k>")),
	}},
	{keys: 1, elements: 1e6, loads: []load{hard("SADD of 100 numbers", 1, only("SADD <new> 100( <any> )"))}},
	{keys: 1, elements: 1e6, fill: "ZADD a 300( <any> member:% ) ; ZADD b 300( <any> member:%0 )", loads: []load{
		hard("ZUNIONSTORE of twice 300", 1, only("ZUNIONSTORE union 2 a b")),
	}},
	{keys: 100_000, fill: "SET key:<k> <100B>", loads: []load{
		{name: "SCAN COUNT 100", pipeline: 1, prepare: "ECHO 0", mix: only("SCAN <reply> COUNT 100")},
		hard("WATCH, GET, MULTI, SET, EXEC", 1, only("WATCH key:<k> / GET key:<k> / MULTI ; SET key:<k> <100B> ; EXEC")),
	}},
	{keys: 100_000, loads: []load{hard("HSET of 50 fields of 100 B", 1, only("HSET <k> 50( field:% <100B> )"))}},
	{keys: 10_000, fill: "SET page:<k> <20000B> EX 86400", loads: []load{
		hard("sessions of 20 kB: KEYS prefix* among 10,000", 1, only("KEYS page:77*")),
		{name: "sessions of 20 kB: a whole SCAN MATCH", pipeline: 1, prepare: "ECHO 0", mix: only("SCAN <reply> MATCH page:77* COUNT 1000 ...")},
		hard("sessions of 20 kB: KEYS in a script", 1, only("EVAL return<_>redis.call('KEYS',ARGV[1]) 0 page:77*")),
		hard("sessions of 20 kB: RANDOMKEY", 1, only("RANDOMKEY")),
		hard("sessions of 20 kB: EXPIRE", 1, only("EXPIRE page:<k> 86400")),
	}},
	{keys: 1, elements: 200, fill: "200( SET % <100000B> ; )", loads: []load{hard("MGET of 20 values of 100 kB", 1, only("MGET 20( <any> )"))}},
	{keys: 1, fill: "RPUSH active 20000( job:% )", loads: []load{
		hard("RPUSH and LREM -1 among 20,000", 1, only("RPUSH active <new> ; LREM active -1 <new>")),
		hard("LPOS with RANK -1 among 20,000", 1, only("LPOS active job:19990 RANK -1")),
		hard("COMMAND", 1, only("COMMAND")),
		hard("INFO", 1, only("INFO")),
	}},
}

// dueJob is a script that finds no job that is due.
const dueJob = "EVAL local<_>due=redis.call('ZRANGEBYSCORE',KEYS[1],0,ARGV[1],'LIMIT',0,1)<nl>" +
	"if<_>due[1]<_>then<_>redis.call('ZREM',KEYS[1],due[1])<_>end<nl>return<_>due[1] 1 delayed 5"

// idleWork holds the writes of idle workers, and of clients that wait for a lock. They change nothing.
var idleWork = []dataSet{
	{keys: 1, fill: "SET lock owner ; ZADD delayed 9 job", polls: true, loads: []load{
		hard("one client: RPOP of nothing", 1, only("RPOP queue")),
		hard("one client: SET NX that fails", 1, only("SET lock other NX EX 30")),
		hard("one client: DEL of nothing", 1, only("DEL absent")),
		hard("one client: a script that finds no due job", 1, only(dueJob)),
	}},
	{keys: 1, fill: "SET lock owner ; ZADD delayed 9 job", polls: true, replicated: true, loads: []load{
		hard("those four at the leader of three nodes", 1, []part{{1, "RPOP queue"}, {1, "SET lock other NX EX 30"}, {1, "DEL absent"}, {1, dueJob}}),
	}},
}

func mixed(name string, pipeline int, mix ...part) load {
	return load{name: "mix: " + name, pipeline: pipeline, mix: mix}
}

// The operations on records as YCSB has them: hashes of ten fields, with a sorted set as the index for ranges.
const (
	readRecord   = "HGETALL user<hot>"
	updateRecord = "HSET user<hot> field<e> <100B>"
	insertRecord = "HSET new<new> 10( field% <100B> ) ; ZADD index <new> new<new>"
	scanRecords  = "ZRANGEBYSCORE index <hot> +inf LIMIT 0 10 / 10( HGETALL user<any><any><any> ; )"
)

// mixes have the proportions of YCSB's core workloads, and the kinds of work in redis-benchmarks-specification. They use the
// programs and the data of neither.
var mixes = []dataSet{
	{keys: 20_000, elements: 9, fill: "HSET user<k> 10( field% <100B> ) ; ZADD index <k> user<k>", loads: []load{
		mixed("like YCSB A, 50 % updates", 1, part{1, readRecord}, part{1, updateRecord}),
		mixed("like YCSB B, 5 % updates", 1, part{19, readRecord}, part{1, updateRecord}),
		mixed("like YCSB C, only reads", 1, part{1, readRecord}),
		mixed("like YCSB D, 5 % inserts", 1, part{19, readRecord}, part{1, insertRecord}),
		mixed("like YCSB E, ranges of ten", 1, part{19, scanRecords}, part{1, insertRecord}),
		mixed("like YCSB F, read and modify", 1, part{1, readRecord}, part{1, readRecord + " / " + updateRecord}),
		mixed("HGET, HGETALL, HKEYS, HVALS", 1,
			part{1, "HGET user<k> field<e>"}, part{1, "HGETALL user<k>"}, part{1, "HKEYS user<k>"}, part{1, "HVALS user<k>"}),
		mixed("transactions on hashes, P5", 5, part{1, "MULTI ; " + updateRecord + " ; HINCRBY user<hot> visits 1 ; EXEC"}),
	}},
	{keys: 100_000, elements: 100, fill: "SET key:<k> <100B>", loads: []load{
		mixed("SET and GET 1:1, P10", 10, part{1, "SET key:<k> <100B>"}, part{1, "GET key:<k>"}),
		mixed("SET and GET 1:10, P10", 10, part{1, "SET key:<k> <100B>"}, part{10, "GET key:<k>"}),
		mixed("SETEX, GET, EXPIRE, TTL", 1,
			part{1, "SETEX key:<k> 86400 <100B>"}, part{1, "GET key:<k>"}, part{1, "EXPIRE key:<k> 86400"}, part{1, "TTL key:<k>"}),
		mixed("queues in lists and streams, P10", 10,
			part{1, "LPUSH list:<e> <100B> ; RPOP list:<e>"}, part{1, "XADD stream:<e> MAXLEN ~ 1000 * job <100B>"}),
	}},
}
