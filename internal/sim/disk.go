package sim

import (
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// Disk is a machine's disk: a store that outlives the processes and can lose power.
type Disk interface {
	kv.Store
	// Tear cuts the power and returns the store for the next process. survives gets the number of writes that are not
	// durable. It returns how many of them survive, and of how many further ones only the log entries do.
	Tear(survives func(unsynced int) (whole, logs int)) Disk
}

// memoryDisk is the usual disk.
type memoryDisk struct{ *memstore.Store }

// NewDisk returns an empty disk in memory.
func NewDisk() Disk { return memoryDisk{memstore.New()} }

func (d memoryDisk) Tear(survives func(unsynced int) (whole, logs int)) Disk {
	return memoryDisk{d.Store.Tear(survives)}
}

// nothing is the argument of Disk.Tear that loses all writes that are not durable.
func nothing(int) (whole, logs int) { return 0, 0 }

// Disk returns the machine's disk. Each start and each end of a process replaces it.
func (m *Machine) Disk() Disk { return m.dir.disk }

// SetDisk gives the machine another disk while no process runs.
func (m *Machine) SetDisk(d Disk) { m.dir.disk = d }

// Memory returns the store of the machine's usual disk, for example to damage its content.
func (m *Machine) Memory() *memstore.Store { return m.dir.disk.(memoryDisk).Store }

// Backup copies the machine's data directory, without writes that are not durable. restore replaces the directory by
// the copy; no process may run then.
func (m *Machine) Backup() (restore func()) {
	copied := m.copyOf()
	return func() {
		if m.proc != nil {
			panic("sim: the directory of " + m.Name() + " is in use")
		}
		m.dir = copied
		m.dir.disk = copied.disk.Tear(nothing) // the copy can be restored again
	}
}
