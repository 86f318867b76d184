package aging

import (
	"errors"
	"fmt"
	"slices"
)

// nodeMemory is the node's --memory. It is small, so that its caches are full early in the run.
const nodeMemory = 128 << 20

// sample describes a part of the run, and the node at its end.
type sample struct {
	commands     int
	cpu          float64 // microseconds for each command
	memory, disk int64   // bytes
}

// judge compares the last quarter of the samples with the second one; in the first one, the node warms up. Memory and disk rise and fall
// with each checkpoint, so it compares their peaks, and allows for one more checkpoint's worth. The disk also grows by about
// 18 bytes for each session that expires, until the database has all of its 4 million records of the kind record.Deletion.
func judge(samples []sample) error {
	quarter := len(samples) / 4
	early, late := summary(samples[quarter:2*quarter]), summary(samples[len(samples)-quarter:])
	const cycle = 48 << 20
	var errs []error
	if late.cpu > 1.5*early.cpu {
		errs = append(errs, fmt.Errorf("the CPU time of a command has grown from %.1f to %.1f us", early.cpu, late.cpu))
	}
	if late.memory > early.memory*5/4+cycle {
		errs = append(errs, fmt.Errorf("the memory has grown from %d to %d MiB", early.memory>>20, late.memory>>20))
	}
	if late.disk > early.disk*5/4+cycle {
		errs = append(errs, fmt.Errorf("the disk has grown from %d to %d MiB", early.disk>>20, late.disk>>20))
	}
	return errors.Join(errs...)
}

// summary returns the median of the CPU times, and the peaks of memory and disk.
func summary(samples []sample) (s sample) {
	var cpu []float64
	for _, one := range samples {
		cpu, s.memory, s.disk = append(cpu, one.cpu), max(s.memory, one.memory), max(s.disk, one.disk)
	}
	slices.Sort(cpu)
	s.cpu = cpu[len(cpu)/2]
	return s
}
