// Package command contains the command table, and the evaluation of the commands that concern no single type of value: those on
// any key, on databases, transactions and scripts. Package eval has the frame and the invariants of all evaluation.
//
// The table is a declarative list of eval.Spec. Dispatch, arity, keys, flags, ACL categories, the replies of COMMAND and the
// documentation all follow from it. It is immutable after initialisation.
//
// Each type of value is a package below redis/types, and one entry of the list in types.go. See eval.Type.
//
// The package knows nothing about connections, the placement of tablets or the log. The table contains only the
// metadata of Session and Cluster commands; the front end executes them. To execute a Cluster command, the front end
// sends internal commands to every tablet. Their names begin with an underscore, and a client that uses one gets the
// error for an unknown command.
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
//   - BITFIELD writes no field that ends behind 2³² bits.
//   - BITOP reads at most 256 MiB.
//   - Accesses are noted only under an LRU or LFU policy, and a log entry sees none (see Observer).
//   - MEMORY USAGE returns the bytes that each replica stores.
//   - MGET returns at most eval.Memory.Reply bytes from one tablet.
//   - A write that would read or change more elements than its memory holds has no effect, and ZREMRANGEBYSCORE and its relatives remove at most 2^20
//     members of a larger set at once.
//   - A transaction whose replies take more than eval.Memory.Reply bytes, or that reads and writes too much, has no effect and answers
//     EXECABORT. One that watches a key that does not exist may fail although nothing has changed, because some other key
//     was deleted.
//   - BY and GET patterns of SORT can name any key, but with format 1 only those of the tablet. In a cluster, Redis allows none.
//   - SORT with ALPHA compares all bytes. Redis uses the locale, and stops at a NUL byte unless it stores the result.
//   - A SCAN cursor is a position in the keyspace, not a bucket of a hash table: see Cursor.
package command
