package limits

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/quota"
)

// account knows the size of one keyspace in the whole cluster.
//
// The sum of the reports is right only while each slot is in exactly one of them. When a leader changes, its tablet is in two or in
// none for a moment: keys would go for nothing, or a full keyspace would take writes. So the total then follows the growth that the nodes
// report, from the last sum that was right.
type account struct {
	own, others holding
	growth      quota.Size // see part.growth
	total       quota.Size
	known       bool // a sum has been right
}

// changeOwn notes that the tablets led here hold something else, and how much of that is growth.
func (a *account) changeOwn(before, after holding, growth quota.Size) {
	a.own, a.growth = a.own.plus(before, -1).plus(after, 1), a.growth.Plus(growth, 1)
	a.settle(growth)
}

// changeOther notes the next report of another node. Each of both may be nil.
func (a *account) changeOther(before, after *part) {
	var growth quota.Size
	if before != nil {
		a.others = a.others.plus(before.holding, -1)
	}
	if after != nil {
		a.others = a.others.plus(after.holding, 1)
	}
	if before != nil && after != nil {
		growth = after.growth.Plus(before.growth, -1)
	}
	a.settle(growth)
}

func (a *account) settle(growth quota.Size) {
	switch sum := a.sum(); {
	case sum.whole():
		a.total, a.known = sum.size, true
	case !a.known && sum.slots < slot.Count:
		a.total = sum.size
	default:
		a.total = a.total.Plus(growth, 1).Floor()
	}
}

func (a *account) sum() holding { return a.own.plus(a.others, 1) }

// counted returns the part of the slots that the total includes, in percent.
func (a *account) counted() int {
	if a.known {
		return 100
	}
	return int(min(100*a.sum().slots/slot.Count, 99))
}
