// Package differential compares Quord with Debian's redis-server: the same commands must get the same reply bytes.
//
// It starts a redis-server on a free loopback port, without persistence, and speaks RESP3 to it over a plain socket,
// because a client library could hide differences. Package internal/redis/command/gen generates the command sequences. A
// failure reports the seed and the earlier commands on the same keys.
//
// A valkey-server is the reference for the expiry of single fields of a hash, which redis-server 7.0 lacks, for BYPOLYGON and for the
// rule db=. redis-server 8.8 is the reference for the other commands of format 3. These tests are skipped where tools/conda.sh cannot
// install the two.
package differential
