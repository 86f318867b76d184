// Package survey computes the effect of losing a node on the tablets of a cluster.
//
// Each node reports the tablets of which it holds a replica (Tablet). For operators, leaders also report the Load of their
// tablets. A Summary merges the reports of all nodes that answer, and Summary.Without returns the Loss: the tablets without a leader now, the tablets that would lose their
// majority with the node, and the absent nodes that should return. Removing a dead node, replacing it, and checking
// whether a node is expendable all use this analysis. The system group, which records the members, counts as one more
// tablet.
//
// A tablet has a leader only if the leader reports it. A tablet that no node reports therefore counts as leaderless, so
// that missing reports never make a node look expendable. The slots in the reports show tablets that the asking node does
// not know yet, because they come from a recent split.
//
// The encoding of a report (numbers are uvarint unless a size is given):
//
//	number of nodes, the nodes (16 bytes each)
//	number of tablets; for each, ascending by number:
//	  numbers skipped since the previous tablet, the slot after its last one, flags (1 byte; bit 0: leads, bit 1:
//	  joint), term, epoch
//	  number of replicas; for each: index of its node, role (1 byte, plus 128 if it is up to date)
//	  if the node leads: the numbers of the Load in the order of its fields
//
// The package is pure.
package survey
