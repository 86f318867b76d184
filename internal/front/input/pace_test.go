package input

import (
	"testing"
	"time"
)

// A client with 50 scripts under way gets replies in time to overlap with the node, unless further syncs would cost more than that gains.
func TestPaceDividesBatchesOnlyOnAFastDisk(t *testing.T) {
	const underWay, perScript = 50, 70 * time.Microsecond
	for sync, divides := range map[time.Duration]bool{200 * time.Microsecond: true, 2 * time.Millisecond: false} {
		var p Pace
		if p.Full(1 << 20) {
			t.Error("the first batch has a bound")
		}
		p.Ended(1, sync+perScript)
		p.Ended(0, time.Microsecond) // a read
		scripts := underWay
		for range 20 {
			p.Ended(scripts, sync+time.Duration(scripts)*perScript)
			for scripts = 1; scripts < underWay && !p.Full(scripts); {
				scripts++
			}
		}
		if scripts < minScripts || scripts <= underWay/2 != divides {
			t.Errorf("with syncs of %v, a batch has %d of %d scripts", sync, scripts, underWay)
		}
	}
}
