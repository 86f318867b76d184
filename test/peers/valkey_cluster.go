package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/test/workload"
)

// Each primary of a valkeyCluster has shardSlots slots, except for the last one. With its replicas, it is shardServers servers.
const (
	shards, shardServers = 3, 3
	shardSlots           = (slot.Count + shards - 1) / shards
)

// valkeyCluster runs a Valkey Cluster with synced logs. Its addrs are those of the primaries, in the order of their slots.
type valkeyCluster struct{ redisServer }

func (v *valkeyCluster) Start(ctx context.Context, _ int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if v.dir, err = os.MkdirTemp(v.work, "cluster"); err != nil {
		return err
	}
	var meet []any
	var primaries []string
	for i := 0; err == nil && i < shards*shardServers; i++ {
		var addr, bus string
		if addr, bus, err = v.startMember(ctx); err != nil {
			break
		}
		if host, port, _ := strings.Cut(addr, ":"); i == 0 {
			meet = []any{"CLUSTER", "MEET", host, port, bus}
		} else if _, err = awaitReply(ctx, addr, "OK", meet...); err != nil {
			break
		}
		if i < shards {
			primaries = append(primaries, addr)
			_, err = awaitReply(ctx, addr, "OK", "CLUSTER", "ADDSLOTSRANGE", i*shardSlots, min((i+1)*shardSlots, slot.Count)-1)
		} else {
			err = replicate(ctx, addr, primaries[i%shards])
		}
	}
	v.addrs = primaries
	for i := 0; err == nil && i < shards; i++ {
		_, err = awaitReply(ctx, primaries[i], "cluster_state:ok", "CLUSTER", "INFO")
	}
	if err != nil {
		return errors.Join(err, killAll(v.servers))
	}
	return nil
}

// startMember starts a server without slots, and returns its address and the port of its cluster bus.
func (v *valkeyCluster) startMember(ctx context.Context) (addr, bus string, err error) {
	if bus, err = freeport.Addr(); err != nil {
		return "", "", err
	}
	_, bus, _ = strings.Cut(bus, ":")
	v.addrs, v.flags = nil, slices.Concat(syncedLog, []string{"--cluster-enabled", "yes", "--cluster-port", bus})
	addr, err = v.startOne(ctx)
	return addr, bus, err
}

// replicate makes a member follow a primary, and waits until it does.
func replicate(ctx context.Context, addr, primary string) error {
	id, err := awaitReply(ctx, primary, "", "CLUSTER", "MYID")
	if err == nil {
		_, err = awaitReply(ctx, addr, "OK", "CLUSTER", "REPLICATE", id)
	}
	if err == nil {
		_, err = awaitReply(ctx, addr, "master_link_status:up", "INFO", "replication")
	}
	return err
}

// awaitReply repeats a command until its reply contains a text, and returns that reply.
func awaitReply(ctx context.Context, addr, wanted string, command ...any) (string, error) {
	client := workload.NewClient(addr, 1)
	defer client.Close()
	for {
		reply, err := client.Do(ctx, command...).Text()
		if err == nil && strings.Contains(reply, wanted) {
			return reply, nil
		}
		if ended := workload.Sleep(ctx, 100*time.Millisecond); ended != nil {
			return "", fmt.Errorf("%v at %s answers %q: %w", command, addr, reply, errors.Join(err, ended))
		}
	}
}
