// Package misses compares the miss ratios of Quord's policies of eviction with those of a real redis-server, for a whole cluster and for
// a keyspace beside a queue. `make misses` runs its tests, which have the build tag soak.
package misses
