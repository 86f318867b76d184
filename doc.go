// Package quord runs a node of Quord inside a Go program. Quord is one big Redis that does not lose writes: nodes form a
// Chord ring, and a Raft group replicates each range of slots. The program uses its node with any Redis client:
//
//	package main
//
//	import (
//		"context"
//		"fmt"
//		"log"
//
//		"github.com/quorddb/quord"
//		"github.com/redis/go-redis/v9"
//	)
//
//	func main() {
//		ctx := context.Background()
//		node, err := quord.Open(ctx, quord.Config{Dir: "quord-data"})
//		if err != nil {
//			log.Fatal(err)
//		}
//		defer node.Close()
//
//		client := redis.NewClient(&redis.Options{Addr: node.Addr()})
//		defer client.Close()
//		fmt.Println(client.Incr(ctx, "starts").Result())
//	}
//
// An embedded node is the node of `quord serve`. Both kinds can be members of one cluster, and open the same
// directories. The verbs of the command quord, such as status and backup, work at its address.
//
// # The host program
//
// A process may run several nodes, each with its own directory. A node reads no flags and no QUORD_ variables, handles
// no signals and never calls os.Exit. It leaves the default logger, Prometheus's default registry and the settings of
// the garbage collector alone. But it shares the process's open files and memory, and a broken invariant is a panic.
//
// Quord's dependencies import package expvar, which adds /debug/vars to http.DefaultServeMux.
package quord
