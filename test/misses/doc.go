// Package misses compares the miss ratios of Quord's policies of eviction with those of a real redis-server. `make misses` runs
// its test, which has the build tag soak.
package misses
