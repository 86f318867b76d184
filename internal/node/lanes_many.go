//go:build testlanes

package node

// The build tag testlanes divides each turn with several tablets among four goroutines, also on a small machine.
func init() { laneCount, commandsPerLane = 4, 1 }
