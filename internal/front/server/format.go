package server

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eviction"
)

// checkFormat returns the error text for a command or an option that the tablets cannot evaluate in the format of the cluster, or "".
// The commands that a node answers by itself work in every format.
func (s *Server) checkFormat(spec *command.Spec, args [][]byte) (problem string) {
	if spec.Format == 0 && spec.OptionFormat == nil || spec.Eval == nil {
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
	return "ERR " + needsFormat(what, needs, used)
}

// checkPolicy returns why the cluster cannot have a value of maxmemory-policy yet, or "". A node of an older version would take
// it for noeviction, and refuse writes.
func (s *Server) checkPolicy(name string) (problem string) {
	_, needs, _ := eviction.ParsePolicy(name)
	if used := s.backend.Format(); needs > used {
		return needsFormat("this policy", needs, used)
	}
	return ""
}

func needsFormat(what string, needs, used format.Number) string {
	return fmt.Sprintf("%s needs format %d, and the cluster uses format %d: when all nodes have this version, run `quord set format %d`",
		what, needs, used, needs)
}
