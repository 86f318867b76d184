// Package command contains the command table and the evaluation of the data commands.
//
// It has three parts:
//
//   - The table: a declarative list of Spec. Dispatch, arity, keys, flags, ACL categories, the replies of COMMAND
//     and the documentation all follow from it.
//   - Evaluation: a command with Where set to Tablet is a pure function of its arguments and a View, the data of
//     one tablet at the tablet's time. It appends its reply to a buffer.
//   - Calculations on the keyspace: SCAN cursors, glob patterns, and Redis' number formats.
//
// The package knows nothing about connections, the placement of tablets or the log. The table contains only the
// metadata of Session and Cluster commands; the front end executes them. To execute a Cluster command, the front end
// sends internal commands to every tablet. Their names begin with an underscore, and a client that uses one gets the
// error for an unknown command.
//
// # Invariants
//
//   - Evaluation is deterministic: the same arguments, data and tablet time give the same changes and the same
//     reply bytes. Every replica evaluates every write, and the replicas must not diverge. So this package never
//     reads a clock, draws a random number or depends on map order.
//   - A command with the flag ReadOnly never changes its View.
//   - Evaluation never modifies arguments or data returned by a View. It keeps no references to them after it ends,
//     except those passed to View.Put.
//   - The table is immutable after initialisation. All functions are safe for concurrent use if the View is.
//
// # Replies
//
// Replies are encoded in RESP3. For RESP2 clients the front end converts them by type ('_' to "$-1", '%' to a flat
// array, and so on), so the two versions of a reply differ only in syntax. Error texts are identical to those of Redis,
// because programs compare them.
//
// # Differences from Redis 7.2
//
//   - Option words are compared over their whole length; Redis stops at a NUL byte.
//   - INCRBYFLOAT computes with the 64-bit mantissa of the x87 long double, like Redis on x86-64. Redis on other
//     machines may round the last of its 17 decimals differently.
//   - Ranges in glob patterns compare unsigned bytes, like Redis on platforms with an unsigned char (arm64). On
//     x86-64 ranges that cross 0x7f differ.
//   - BITFIELD with OVERFLOW SAT stores the smallest value of a type in place of any smaller one. Redis stores the largest
//     value if the number is near the minimum of 64 bits.
//   - BITOP reads at most 256 MiB.
//   - Accesses are noted only under an LRU or LFU policy, and a log entry sees none (see Observer).
//   - MEMORY USAGE returns the bytes that each replica stores.
//   - MGET returns at most MaxReply bytes from one tablet.
//   - A write that would read or change more than 256 MiB of elements has no effect, and ZREMRANGEBYSCORE and its relatives remove at most 2^20
//     members of a larger set at once.
//   - A transaction whose replies take more than MaxReply bytes, or that reads and writes too much, has no effect and answers
//     EXECABORT. One that watches a key that does not exist may fail although nothing has changed, because some other key
//     was deleted.
//   - BY and GET patterns of SORT can name any key, but with format 1 only those of the tablet. In a cluster, Redis allows none.
//   - SORT with ALPHA compares all bytes. Redis uses the locale, and stops at a NUL byte unless it stores the result.
//   - A SCAN cursor is a position in the keyspace, not a bucket of a hash table: see Cursor.
package command
