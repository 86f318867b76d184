package server

import (
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// While all keys are restored into an empty cluster, programs would see keys as absent, and the restore would overwrite their writes. The
// registry records such a restore (admin.Restore.Loading), and each node then refuses the commands on keys, as a Redis does that loads a file.

// usesKeys reports whether a command reads or changes keys, or changes functions or indexes. DBSIZE only shows the progress of a restore.
func usesKeys(spec *eval.Spec) bool {
	switch name := spec.FullName(); {
	case spec.Where == eval.Tablet || name == "watch":
		return true
	case name == "dbsize" || name == "ft._list" || strings.HasPrefix(name, "quord."):
		return false
	}
	return spec.Flags&(eval.Write|eval.ReadOnly) != 0 && spec.Where == eval.Cluster
}

// awaitsRestore reports whether a command has to answer admin.ErrLoading. The connections of restores, imports and standbys have the mark
// of a role, or an attempt.
func (c *session) awaitsRestore(e *entry) bool {
	return c.srv.params.Load().backups.Restore.IsLoading() && e.usesKeys && c.mark == 0 && c.pipeline.Attempt == 0
}

// checkLoadingRecord returns the error text if a command records a restore as Loading and may not, or "". A user who can only take backups
// must not stop all programs.
func (c *session) checkLoadingRecord(args [][]byte) (problem string) {
	if len(args) != 4 || !is(args[0], "quord.backup") || !is(args[1], "record") || strings.ToLower(string(args[2])) != "restore" {
		return ""
	}
	r := admin.BackupsOf(map[string]string{admin.RestoreParameter: string(args[3])}).Restore
	for r != nil && !r.Loading {
		r = r.Earlier // it takes the place of r when that ends
	}
	if r == nil {
		return ""
	}
	if err := c.srv.backend.Format().Require(format.LoadingRestores, "a restore that makes clients wait"); err != nil {
		return "ERR " + err.Error()
	}
	store, v := [][]byte{[]byte("quord.store"), nil, nil, nil}, c.rights.now()
	e := c.srv.table[command.Resolve(store)]
	if refusal := e.spec.CheckRights(&v.Rights, c.rights.database(), store); refusal.Reason == acl.NoCommand {
		return c.rights.refuse(e, refusal, c.rights.context())
	}
	return ""
}
