package server

import (
	"cmp"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
)

// checkFormat returns the error text for a command or an option that the tablets cannot evaluate in the format of the cluster, or "".
// The commands that a node answers by itself work in every format.
func (s *Server) checkFormat(spec *eval.Spec, args [][]byte) (problem string) {
	if spec.Format == 0 && spec.OptionFormat == nil || spec.Eval == nil && spec.Categories&eval.SearchCategory == 0 {
		return ""
	}
	needs, used := spec.Needs(args), s.backend.Format()
	if needs <= used {
		return ""
	}
	what := "'" + spec.FullName() + "'"
	if spec.Format < needs {
		what = "an option of " + what
	}
	return "ERR " + used.AtLeast(needs, what).Error()
}

// checkPolicy returns why the cluster cannot have a value of maxmemory-policy yet, or "". A node of an older version would take
// it for noeviction, and refuse writes.
func (s *Server) checkPolicy(name string) (problem string) {
	_, needs, _ := eviction.ParsePolicy(name)
	if err := s.backend.Format().AtLeast(needs, "this policy"); err != nil {
		return err.Error()
	}
	return ""
}

// RedisVersion returns the version of Redis that the node reports: the chosen one, or that of the cluster's format.
func (s *Server) RedisVersion() string {
	return cmp.Or(s.params.Load().values[command.VersionParameter], command.RedisVersion(s.backend.Format()).String())
}
