package main

import (
	"context"
	"math/rand/v2"
)

// fault is one kind of fault. run injects it, waits and undoes it. It returns errNotNow if the cluster has too few
// nodes for it at the moment.
type fault struct {
	name string
	does string
	off  bool // only runs if it is requested by name
	run  func(ctx context.Context, r *round, rng *rand.Rand) error
}

// faults lists all kinds; --list prints them.
var faults []*fault

func init() {
	faults = []*fault{
		{name: "kill", does: "kill -9 of one node, which restarts", run: kill},
		{name: "kill-two", does: "kill -9 of two nodes, shortly one after the other; both restart", run: killTwo},
		{name: "kill-all", does: "kill -9 of all nodes at once, which restart at once", run: killAll},
		{name: "roll", does: "SIGTERM and restart of each node in turn", run: roll},
		{name: "pause-1s", does: "SIGSTOP of one node for one second", run: pauseShort},
		{name: "pause-20s", does: "SIGSTOP of one node for twenty seconds", run: pauseLong},
		{name: "isolate", does: "one node is disconnected from all others", run: isolate},
		{name: "split", does: "a partition separates two parts of the cluster", run: split},
		{name: "bridge", does: "a partition separates two parts, except for one node that is connected to both", run: bridge},
		{name: "deaf", does: "one node can send to all others and receives nothing", run: deaf},
		{name: "mute", does: "one node receives from all others, and its own messages are lost", run: mute},
		{name: "one-way", does: "between two nodes, one direction is cut", run: oneWay},
		{name: "flap", does: "a partition begins and ends several times within a second or two", run: flap},
		{name: "slow-one", does: "all messages from and to one node are delayed", run: slowOne},
		{name: "slow-all", does: "all messages between nodes are delayed, by random times", run: slowAll},
		{name: "loss", does: "packets between all nodes are lost, so connections stall and sometimes break", run: loss},
		{name: "clock", does: "the wall clock of one node jumps by up to a day, twice, and back", run: clock},
		{name: "clocks", does: "the wall clocks of all nodes are wrong by hours to ten years, for seconds", run: clocks},
		{name: "disk", does: "the disk of one node is filled, almost or completely, and freed", run: fullDisk},
		{name: "low-disks", does: "the disks of two nodes are just below their floor, until the nodes have freed deleted values", run: lowDisks},
		{name: "names", does: "the name server is slow or silent, and all links break for some seconds", run: silentNames},
		{name: "sector", does: "a sector of one node's tables is unreadable for a while, also after a restart", run: badSector},
		{name: "join", does: "a new node joins under load", run: joinOne},
		{name: "leave", does: "a node leaves under load", run: leave},
		{name: "replace", does: "a node dies for good and a new one takes its place", run: replace},
		{name: "remove", does: "a node dies for good, is removed, and joins again with an empty directory", run: remove},
		{name: "divide", does: "an operator splits tablets under load", run: divide},
		{name: "relocate", does: "an operator moves the keys of a load together and apart, and may cancel that", run: relocate},
		{name: "backup", does: "an operator takes a backup, which must have each key once", run: backUp},
		{name: "storm", does: "two other faults at once", run: storm},
	}
}
