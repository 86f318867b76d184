package core

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// commandMemory returns the memory of a script or a command in MiB, and whether the smallest member decides it. It does unless the format
// is too old or an operator has set eval.MemoryLimit.
func commandMemory(r *registry.Registry) (mib uint64, automatic bool) {
	mib = uint64(command.ScriptMemory(int64(cmp.Or(scriptLimit(r), command.DefaultScriptTimeLimit))) >> 20)
	if !r.Settings().Has(format.CommandMemory) {
		return mib, false
	}
	bytes, _ := strconv.ParseUint(r.Parameters()[eval.MemoryLimit], 10, 64) // 0 without the parameter
	if eval.MinMemory <= bytes && bytes <= eval.MaxMemory {
		return bytes >> 20, false
	}
	return min(mib, cmp.Or(uint64(r.CommandMemory()), mib)), true
}

// adoptMemory takes the memory of commands from a new registry. It warns when that becomes more than this node survives.
func (c *Core) adoptMemory(r *registry.Registry) {
	mib, automatic := commandMemory(r)
	inForce, running := r.Settings().Has(format.CommandMemory), &c.heavy.Long.Running
	if inForce {
		running.Memory.Store(mib)
	}
	own := uint64(c.cfg.CommandMemory)
	if automatic || own == 0 || mib <= own {
		return
	}
	if before := c.limit.registry; before != nil && before.Settings().Format == r.Settings().Format {
		if earlier, _ := commandMemory(before); earlier == mib {
			return
		}
	}
	remedy := "CONFIG SET " + eval.MemoryLimit + " 0"
	if !inForce {
		remedy = "quord set format " + strconv.Itoa(int(format.CommandMemory.Since))
	}
	c.log.Warn("a script or a command may take more memory than this node has, and would kill it again at each start",
		"allowed_mib", mib, "survives_mib", own, "remedy", remedy)
}

// checkArguments returns the failure of a client's write that a replica may not survive, or nil. limit is the value of eval.MemoryLimit in
// bytes, or 0 if it bounds nothing.
func checkArguments(commands []request.Command, limit int) *request.Failure {
	if limit == 0 {
		return nil
	}
	most := eval.MostArguments(limit)
	for i := range commands {
		size := 0
		for _, arg := range commands[i].Args {
			size += len(arg)
		}
		if size > most {
			return &request.Failure{Outcome: request.Invalid, Message: eval.Memory{Limit: limit}.Named(fmt.Sprintf(
				"a write of %d bytes needs too much memory on each replica: the bound is %d bytes", size, most))}
		}
	}
	return nil
}
