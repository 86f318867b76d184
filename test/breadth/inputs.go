package breadth

// inputs holds an operation for each data command. The keys a and b hold values, and c takes results.
var inputs = []family{
	{fill: "SET a<k> <$SB> ; SET b<k> <$SB>", operations: `
		GET a<k>
		SET a<k> <$SB>
		SETEX a<k> 86400 <$SB>
		PSETEX a<k> 86400000 <$SB>
		SETNX c<k> <$SB> ; DEL c<k>
		GETSET a<k> <$SB>
		GETEX a<k> EX 86400
		GETDEL a<k> ; SET a<k> <$SB>
		MGET a<k> b<k>
		MSET a<k> <$SB> b<k> <$SB>
		MSETEX 2 a<k> <$SB> b<k> <$SB> EX 86400
		MSETNX c<k> <$SB> ; DEL c<k>
		GET a<k> => DELIFEQ a<k> <reply> ; SET a<k> <reply>
		DELEX a<k> IFNE other ; SET a<k> <$SB>
		DIGEST a<k>
		APPEND a<k> x
		STRLEN a<k>
		GETRANGE a<k> 50 89
		SUBSTR a<k> 50 89
		SETRANGE a<k> <e> <10B>
		MSET a<k> <$HB> b<k> <$HB> => LCS a<k> b<k>
		GETBIT a<k> <e>
		SETBIT a<k> <e> 1 ; SETBIT a<k> <e> 0
		BITCOUNT a<k>
		SETRANGE c<k> $S x => BITPOS c<k> 1
		BITOP XOR c<k> a<k> b<k>
		BITFIELD a<k> INCRBY u8 #<e> 1
		BITFIELD_RO a<k> GET u8 #<e>`},
	{fill: "SET a<k> $S$S", operations: `
		INCR a<k>
		DECR a<k>
		INCRBY a<k> <e>
		DECRBY a<k> <e>
		INCRBYFLOAT a<k> 0.1
		INCREX a<k>`},
	{fill: "PFADD a<k> $N( a% b% c% ) ; PFADD b<k> $N( c% d% e% )", operations: `
		PFADD a<k> <new>
		PFCOUNT a<k>
		PFCOUNT a<k> b<k> # of two
		PFMERGE c<k> a<k> b<k>`},
	{fill: "HSET a<k> $N( field% <20B> )", operations: `
		HGET a<k> field<e>
		HMGET a<k> 5( field<any> )
		HEXISTS a<k> field<e>
		HSTRLEN a<k> field<e>
		HLEN a<k>
		HGETALL a<k>
		HKEYS a<k>
		HVALS a<k>
		HSCAN a<k> 0 COUNT 100
		HRANDFIELD a<k> 5
		HSET a<k> field<e> <20B>
		HSET c<k> $N( field% <20B> ) ; DEL c<k> # of all
		HMSET a<k> 5( field<any> <20B> )
		HSETNX a<k> new <20B> ; HDEL a<k> new
		HDEL a<k> field<e> ; HSET a<k> field<e> <20B>
		HGETDEL a<k> FIELDS 1 field<e> ; HSET a<k> field<e> <20B>
		HINCRBY a<k> count 1
		HINCRBYFLOAT a<k> count 0.1`},
	{fill: "HSETEX a<k> EX 86400 FIELDS $N $N( field% <20B> )", operations: `
		HSETEX a<k> EX 86400 FIELDS 1 field<e> <20B>
		HGETEX a<k> EX 86400 FIELDS 1 field<e>
		HEXPIRE a<k> 86400 FIELDS 1 field<e>
		HPEXPIRE a<k> 86400000 FIELDS 1 field<e>
		HEXPIREAT a<k> 9000000000 FIELDS 1 field<e>
		HPEXPIREAT a<k> 9000000000000 FIELDS 1 field<e>
		HPERSIST a<k> FIELDS 1 field<e> ; HEXPIRE a<k> 86400 FIELDS 1 field<e>
		HTTL a<k> FIELDS 1 field<e>
		HPTTL a<k> FIELDS 1 field<e>
		HEXPIRETIME a<k> FIELDS 1 field<e>
		HPEXPIRETIME a<k> FIELDS 1 field<e>`},
	{fill: "RPUSH a<k> $N( element% )", operations: `
		LLEN a<k>
		LINDEX a<k> -<e>
		LRANGE a<k> 0 -1
		LPOS a<k> element<e>
		LSET a<k> -<e> <10B>
		LPUSH a<k> <10B> ; RPOP a<k>
		RPUSH a<k> <10B> ; LPOP a<k>
		RPUSH c<k> $N( element% ) ; DEL c<k> # of all
		LPUSHX a<k> <10B> ; RPOP a<k>
		RPUSHX a<k> <10B> ; LPOP a<k>
		LPOP a<k> 5 ; RPUSH a<k> 5( <10B> )
		RPOP a<k> 5 ; LPUSH a<k> 5( <10B> )
		BLPOP a<k> 1 ; RPUSH a<k> <10B>
		BRPOP a<k> 1 ; LPUSH a<k> <10B>
		LMPOP 1 a<k> LEFT ; RPUSH a<k> <10B>
		BLMPOP 1 1 a<k> LEFT ; RPUSH a<k> <10B>
		LMOVE a<k> a<k> LEFT RIGHT
		BLMOVE a<k> a<k> LEFT RIGHT 1
		LMOVEM a<k> a<k> LEFT RIGHT COUNT 5 BULK
		BLMOVEM a<k> a<k> LEFT RIGHT 1 COUNT 5 OBO
		RPOPLPUSH a<k> a<k>
		BRPOPLPUSH a<k> a<k> 1
		LINSERT a<k> BEFORE element<e> new ; LREM a<k> 1 new
		LREM a<k> 0 element<e> ; RPUSH a<k> element<e>
		LTRIM a<k> 0 -2 ; LPUSH a<k> <10B>
		SORT a<k> ALPHA STORE c<k>
		SORT_RO a<k> ALPHA LIMIT 0 10`},
	{fill: "SADD a<k> $N( member% ) ; SADD b<k> $H( member% other% )", operations: `
		SCARD a<k>
		SISMEMBER a<k> member<e>
		SMISMEMBER a<k> 5( member<any> )
		SMEMBERS a<k>
		SSCAN a<k> 0 COUNT 100
		SRANDMEMBER a<k> 5
		SADD c<k> $N( member% ) ; DEL c<k> # of all
		SREM a<k> member<e> ; SADD a<k> member<e>
		SPOP a<k> ; SADD a<k> member<new>
		SMOVE a<k> b<k> member<e> ; SMOVE b<k> a<k> member<e>
		SINTER a<k> b<k>
		SINTERCARD 2 a<k> b<k>
		SUNIONCARD 2 a<k> b<k>
		SDIFFCARD 2 a<k> b<k>
		SINTERSTORE c<k> a<k> b<k>
		SUNION a<k> b<k>
		SUNIONSTORE c<k> a<k> b<k>
		SDIFF a<k> b<k>
		SDIFFSTORE c<k> a<k> b<k>`},
	{fill: "ZADD a<k> $N( % member% ) ; ZADD b<k> $H( 0 member% 0 other% )", operations: `
		ZCARD a<k>
		ZSCORE a<k> member<e>
		ZMSCORE a<k> 5( member<any> )
		ZRANK a<k> member<e>
		ZREVRANK a<k> member<e>
		ZCOUNT a<k> <e> +inf
		ZLEXCOUNT b<k> [member<e> +
		ZRANGE a<k> 0 -1 WITHSCORES
		ZREVRANGE a<k> 0 9 WITHSCORES
		ZRANGEBYSCORE a<k> <e> +inf LIMIT 0 10
		ZREVRANGEBYSCORE a<k> <e> -inf LIMIT 0 10
		ZRANGEBYLEX b<k> [member<e> + LIMIT 0 10
		ZREVRANGEBYLEX b<k> [other<e> - LIMIT 0 10
		ZRANGESTORE c<k> a<k> 0 -1
		ZSCAN a<k> 0 COUNT 100
		ZRANDMEMBER a<k> 5
		ZADD a<k> <any> member<e>
		ZADD c<k> $N( <any> member% ) ; DEL c<k> # of all
		ZINCRBY a<k> <any> member<e>
		ZREM a<k> member<e> ; ZADD a<k> <e> member<e>
		ZREMRANGEBYSCORE a<k> <e> <e> ; ZADD a<k> <e> member<e>
		ZREMRANGEBYRANK a<k> 0 0 ; ZADD a<k> <new> member<new>
		ZREMRANGEBYLEX b<k> [member1 [member1 ; ZADD b<k> 0 member1
		ZPOPMIN a<k> ; ZADD a<k> <new> member<new>
		ZPOPMAX a<k> ; ZADD a<k> -<new> member<new>
		BZPOPMIN a<k> 1 ; ZADD a<k> <new> member<new>
		BZPOPMAX a<k> 1 ; ZADD a<k> -<new> member<new>
		ZMPOP 1 a<k> MIN ; ZADD a<k> <new> member<new>
		BZMPOP 1 1 a<k> MIN ; ZADD a<k> <new> member<new>
		ZINTER 2 a<k> b<k>
		ZINTERCARD 2 a<k> b<k>
		ZINTERSTORE c<k> 2 a<k> b<k>
		ZUNION 2 a<k> b<k>
		ZUNIONSTORE c<k> 2 a<k> b<k>
		ZDIFF 2 a<k> b<k>
		ZDIFFSTORE c<k> 2 a<k> b<k>`},
	{fill: "GEOADD a<k> $N( 13.<any> 52.<any> place% ) 13.5 52.5 centre", operations: `
		GEOADD a<k> 13.<any> 52.<any> place<e>
		GEOPOS a<k> place<e>
		GEOHASH a<k> place<e>
		GEODIST a<k> place<e> centre
		GEOSEARCH a<k> FROMMEMBER place<e> BYRADIUS 10 km ASC WITHDIST
		GEOSEARCHSTORE c<k> a<k> FROMMEMBER place<e> BYBOX 20 20 km
		GEORADIUS a<k> 13.5 52.5 10 km
		GEORADIUS_RO a<k> 13.5 52.5 10 km WITHCOORD
		GEORADIUSBYMEMBER a<k> place<e> 10 km
		GEORADIUSBYMEMBER_RO a<k> place<e> 10 km COUNT 5`},
	{fill: "$N( XADD a<k> %-0 field <20B> ; ) XGROUP CREATE a<k> group 0 ; XREADGROUP GROUP group reader STREAMS a<k> >", operations: `
		XLEN a<k>
		XRANGE a<k> - +
		XREVRANGE a<k> + - COUNT 10
		XREAD COUNT 10 STREAMS a<k> $H
		XPENDING a<k> group - + 10
		XINFO STREAM a<k>
		XINFO GROUPS a<k>
		XINFO CONSUMERS a<k> group
		XADD a<k> MAXLEN $N * field <20B>
		XTRIM a<k> MAXLEN $N ; XADD a<k> * field <20B>
		XADD a<k> <new>-0 field <20B> ; XDEL a<k> <new>-0
		XADD a<k> <new>-0 field <20B> ; XDELEX a<k> DELREF IDS 1 <new>-0
		XADD a<k> <new>-0 field <20B> ; XREADGROUP GROUP group reader STREAMS a<k> > ; XACK a<k> group <new>-0
		XADD a<k> <new>-0 field <20B> ; XREADGROUP GROUP group reader STREAMS a<k> > ; XACKDEL a<k> group IDS 1 <new>-0
		XREADGROUP GROUP group reader COUNT 10 STREAMS a<k> 0 # of pending entries
		XCLAIM a<k> group <1B> 0 <e>-0
		XAUTOCLAIM a<k> group <1B> 0 <e>-0 COUNT 5
		XNACK a<k> group FAIL IDS 1 <e>-0 ; XCLAIM a<k> group reader 0 <e>-0
		XGROUP CREATE a<k> other 0 ; XGROUP DESTROY a<k> other
		XGROUP CREATECONSUMER a<k> group other ; XGROUP DELCONSUMER a<k> group other
		XGROUP SETID a<k> group <e>-0
		XSETID a<k> <new>-0
		XCFGSET a<k> IDMP-MAXSIZE 100 ; XCFGSET a<k> IDMP-MAXSIZE 200
		XIDMPRECORD a<k> producer <new> <e>-0`},
	{of: "hash", fill: "HSET a<k> $N( field% <20B> ) ; EXPIRE a<k> 86400", operations: `
		EXISTS a<k>
		TOUCH a<k>
		TYPE a<k>
		TTL a<k>
		PTTL a<k>
		EXPIRETIME a<k>
		PEXPIRETIME a<k>
		EXPIRE a<k> 86400
		PEXPIRE a<k> 86400000
		EXPIREAT a<k> 900000000<e>
		PEXPIREAT a<k> 900000000000<e>
		PERSIST a<k> ; EXPIRE a<k> 86400
		OBJECT ENCODING a<k>
		OBJECT IDLETIME a<k>
		OBJECT REFCOUNT a<k>
		MEMORY USAGE a<k>
		RENAME a<k> b<k> ; RENAME b<k> a<k>
		RENAMENX a<k> b<k> ; RENAMENX b<k> a<k>
		MOVE a<k> 1 ; SELECT 1 ; MOVE a<k> 0 ; SELECT 0
		COPY a<k> c<k> REPLACE
		UNLINK c<k> ; COPY a<k> c<k>
		DUMP a<k>
		DUMP a<k> => RESTORE c<k> 0 <reply> REPLACE
		WATCH a<k> ; MULTI ; HSET a<k> field<e> <20B> ; EXEC
		EVAL ` + writingScript + ` 1 a<k> field<e>
		EVAL_RO ` + readingScript + ` 1 a<k> field<e>
		SCRIPT LOAD ` + writingScript + ` => EVALSHA <reply> 1 a<k> field<e>
		SCRIPT LOAD ` + readingScript + ` => EVALSHA_RO <reply> 1 a<k> field<e>
		FUNCTION LOAD REPLACE ` + library + ` => FCALL write 1 a<k> field<e>
		FUNCTION LOAD REPLACE ` + library + ` => FCALL_RO read 1 a<k> field<e>
		CONFIG SET maxmemory-policy allkeys-lfu => OBJECT FREQ a<k>`},
	{of: "database", fill: "MSET $N( key:<k>:% <100B> )", operations: `
		DBSIZE
		RANDOMKEY
		ECHO 0 => SCAN <reply> COUNT 100
		KEYS key:<k>:<e>*`},
	{fill: `JSON.SET a<k> $ {"name":"x","count":1,"on":true,"tags":[1,2],"items":[]} ; JSON.ARRAPPEND a<k> $.items $N( {"id":%,"text":"<10B>"} )`, operations: `
		JSON.GET a<k>
		JSON.GET a<k> $.items[-<e>].text # of a path
		JSON.MGET a<k> a<k> $.name
		JSON.RESP a<k>
		JSON.TYPE a<k> $.name
		JSON.STRLEN a<k> $.name
		JSON.OBJKEYS a<k> $
		JSON.OBJLEN a<k> $
		JSON.ARRLEN a<k> $.items
		JSON.ARRINDEX a<k> $.items 1
		JSON.DEBUG MEMORY a<k>
		JSON.SET a<k> $.items[-<e>].text "<10B>"
		JSON.MSET a<k> $.name "<10B>" a<k> $.count <e>
		JSON.MERGE a<k> $ {"count":<e>}
		JSON.DEL a<k> $.name ; JSON.SET a<k> $.name "x"
		JSON.FORGET a<k> $.name ; JSON.SET a<k> $.name "x"
		JSON.CLEAR a<k> $.tags ; JSON.SET a<k> $.tags [1,2]
		JSON.STRAPPEND a<k> $.name "x"
		JSON.TOGGLE a<k> $.on
		JSON.NUMINCRBY a<k> $.count 1
		JSON.NUMMULTBY a<k> $.count -1
		JSON.NUMPOWBY a<k> $.count 2
		JSON.ARRAPPEND a<k> $.items 1 ; JSON.ARRPOP a<k> $.items
		JSON.ARRINSERT a<k> $.items 0 1 ; JSON.ARRTRIM a<k> $.items 1 -1`},
	{fill: "BF.RESERVE a<k> 0.01 $S ; BF.MADD a<k> $N( item% )", operations: `
		BF.EXISTS a<k> item<e>
		BF.MEXISTS a<k> 5( item<any> )
		BF.CARD a<k>
		BF.INFO a<k>
		BF.DEBUG a<k>
		BF.ADD a<k> item<new>
		BF.MADD a<k> 5( item<new>:% )
		BF.INSERT a<k> ITEMS item<new>
		BF.RESERVE c<k> 0.01 $S ; DEL c<k>
		BF.SCANDUMP a<k> 1
		BF.LOADCHUNK a<k> 101 <100B>`},
	{fill: "CF.RESERVE a<k> $N00 EXPANSION 2 ; CF.INSERT a<k> ITEMS $N( item% )", operations: `
		CF.EXISTS a<k> item<e>
		CF.MEXISTS a<k> 5( item<any> )
		CF.COUNT a<k> item<e>
		CF.INFO a<k>
		CF.ADD a<k> item<new>
		CF.ADDNX a<k> item<new>
		CF.DEL a<k> item<e> ; CF.ADD a<k> item<e>
		CF.INSERT a<k> ITEMS item<new>
		CF.INSERTNX a<k> ITEMS item<new>
		CF.RESERVE c<k> $S ; DEL c<k>
		CF.SCANDUMP a<k> 1
		CF.LOADCHUNK a<k> 101 <100B>`},
	{fill: "CMS.INITBYDIM a<k> $N0 5 ; CMS.INITBYDIM b<k> $N0 5 ; CMS.INCRBY a<k> $N( item% 1 )", operations: `
		CMS.QUERY a<k> item<e>
		CMS.INFO a<k>
		CMS.INCRBY a<k> item<e> 1
		CMS.MERGE b<k> 1 a<k>
		CMS.INITBYDIM c<k> $N0 5 ; DEL c<k>
		CMS.INITBYPROB c<k> 0.001 0.01 ; DEL c<k>
		CMS.SCANDUMP a<k> 1
		CMS.LOADCHUNK a<k> 101 <100B>`},
	{fill: "TOPK.RESERVE a<k> 10 $N0 2 0.9 ; TOPK.ADD a<k> $N( item% )", operations: `
		TOPK.QUERY a<k> item<e>
		TOPK.COUNT a<k> item<e>
		TOPK.LIST a<k> WITHCOUNT
		TOPK.INFO a<k>
		TOPK.ADD a<k> item<e>
		TOPK.INCRBY a<k> item<e> 10
		TOPK.RESERVE c<k> 10 ; DEL c<k>
		TOPK.SCANDUMP a<k> 1
		TOPK.LOADCHUNK a<k> 101 <100B>`},
}

const (
	readingScript = "return<_>redis.call('HSTRLEN',KEYS[1],ARGV[1])"
	writingScript = "return<_>redis.call('HSET',KEYS[1],ARGV[1],'value')"
	library       = "#!lua<_>name=walk<nl>redis.register_function('write',function(KEYS,ARGV)" + writingScript + "end)<nl>" +
		"redis.register_function{function_name='read',flags={'no-writes'},callback=function(KEYS,ARGV)" + readingScript + "end}"
)
