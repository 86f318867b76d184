package format

// The table of rules has one row for each difference between two formats. Code that a row guards keeps the behaviour of the
// older formats exactly, with its faults. The sentences are the list in doc/upgrading.md.

// The rules of format 3.
var (
	BatchFormats       = define(three, "A command on keys of several tablets follows the oldest format among them.")
	LongReplies        = define(three, "A reply of more than 60 MiB reaches its client through any node.")
	NeededValues       = define(three, "A command on keys of several tablets fetches only the long values that it reads.")
	TrimsBySize        = define(three, "`MAXLEN ~` also trims a few large entries of a stream, and `MAXLEN ~ 0` all of them.")
	SortedIntegers     = define(three, "A small set of integers is returned in ascending order, also within transactions and scripts that write.")
	CommandMemory      = define(three, "`command-memory-limit` bounds a script or a command and its reply, also across tablets. By default the smallest member survives it: below 1 GiB, a value of 32 MiB is refused.")
	WholeResults       = define(three, "KEYS in a script returns all keys or an error, and RANDOMKEY finds a key behind many expired ones.")
	RestorableElements = define(three, "A script cannot store an element that is too long for a backup.")
	ExactWatches       = define(three, "WATCH ignores changes of consumer groups, and FLUSHDB and SWAPDB of other databases.")
	CommitNotices      = define(three, "A follower that clients read learns of a commit at once, not with the next heartbeat.")
	Attempts           = define(three, "Tablets, the coordinator and the registry refuse the writes of a restore or an import that has gone on through another node.")
	OrderedStreams     = define(three, "A node's hints keep their order if different holders merge them.")
	Payloads15         = define(three, "RESTORE takes the payloads of Redis 8.10.")
	FatalDeliveries    = define(three, "The count of deliveries of a pending entry stays at its maximum, which XNACK FATAL of Redis has set. It became negative.")
	GrowingBounds      = define(three, "RESTORE takes a collection above `--max-value`. Its bound, and those of BITOP and ZREMRANGE, follow `command-memory-limit`.")
	MovedKeys          = define(three, "Keys move to another slot while they are used, so `--together` begins and ends also for a keyspace with keys. Tablets then forget that commands have used several slots.")
	OneLook            = define(three, "MGET, EXISTS and TOUCH on several tablets mostly ask each of them once, and a MULTI that only reads needs no coordinator.")
	IndependentCalls   = define(three, "`quord set pipelines independent` lets calls of one script run side by side.")
	JSON               = define(three, "Keys can hold JSON documents, with the commands `JSON.*`.")
	SettledExpiries    = define(three, "Across tablets, `expired` precedes the next event of its key, and RENAME, COPY and MOVE bring no expired field back.")
	Strings3           = define(three, "DELEX, DIGEST, INCREX, `SET ... IFNE`, IFDEQ and IFDNE, and `BITOP DIFF`, DIFF1, ANDOR and ONE work.")
	SortedSets3        = define(three, "`AGGREGATE COUNT` and `GEOSEARCH ... BYPOLYGON` work.")
	Streams3           = define(three, "XACKDEL, XDELEX, XNACK, XCFGSET, XIDMPRECORD, `XREADGROUP ... CLAIM`, `XADD ... IDMP`, and trimming with KEEPREF, DELREF or ACKED work. RESTORE keeps their state.")
	DatabaseRules      = define(three, "The ACL rules `db=` and `resetdbs` restrict a user to some databases.")
)

// The rules of format 2.
var (
	TabletFormats    = define(two, "Each tablet has its own format, and a replica stops at an entry that it does not know.")
	Transactions     = define(two, "Commands, transactions and scripts work on keys of any tablets. Format 1 answers CROSSSLOT.")
	TabletSettings   = define(two, "`quord set` has `multi-key`, `pipelines` and `split`.")
	Backups          = define(two, "`quord backup` and `quord restore` work.")
	Users            = define(two, "The cluster has users with ACL rules.")
	Authority        = define(two, "The cluster has its own certificate authority.")
	Ledgers          = define(two, "A prefix can be a ledger.")
	AlwaysWritable   = define(two, "A keyspace can be always writable.")
	EvictionPolicies = define(two, "`maxmemory-policy` can be LRU, LFU or `volatile-random`.")
	HotCopies        = define(two, "Nodes without a replica answer stale reads of hot keys from copies.")
	LookupsAtClient  = define(two, "Hits and misses count at the client's node.")
	LargeClusters    = define(two, "A cluster has up to 4,096 members instead of 1,024, and pings only the close ones.")
	ParkedSessions   = define(two, "No retry is applied twice, however many nodes write.")
	DerivedChanges   = define(two, "The journal holds a write once, without its changes.")
	PagedCollections = define(two, "A large collection is stored in pages instead of single elements.")
	StringPieces     = define(two, "A long string is stored in pieces, without the zeros before a write behind its end.")
	ScriptTimeLimit  = define(two, "`script-time-limit` bounds a script, and its commands count towards it.")
	ScriptFlushes    = define(two, "A script's FLUSHALL, FLUSHDB and SWAPDB invalidate the caches of clients.")
	Commands2        = define(two, "MSETEX, HSCAN NOVALUES, ZSCAN NOSCORES, `XREAD ... +` and `XGROUP SETID ... -` work.")
	WatchedSwaps     = define(two, "WATCH notices SWAPDB.")
	LexAcrossScores  = define(two, "BYLEX works with different scores.")
	BinaryBounds     = define(two, "ZREM works beside long binary members.")
	ExtremeRanges    = define(two, "A range with indexes near ±2⁶³ is empty.")
	BulkPops         = define(two, "SPOP of many members takes linear time.")
	LateSampleBound  = define(two, "HRANDFIELD and its relatives accept any negative count for an absent key.")
	UndoneClaims     = define(two, "An XCLAIM that fails keeps no LASTID.")
	PortablePlaces   = define(two, "A search of places reads the same cells on every processor.")
	PlaceFractions   = define(two, "A stored search of places keeps the fractions of scores.")
	NamedMaxValue    = define(two, "The error for a value that is too long names `--max-value`.")
	QuietDefects     = define(two, "The reply to an internal error leaves its cause to the log.")
)

// Original stands for all that the oldest format has.
var Original = &Rule{Since: Oldest}
