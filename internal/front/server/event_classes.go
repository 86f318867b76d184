package server

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

// checkEventClasses returns why the cluster cannot have a valid value of notify-keyspace-events yet, or "". A node of an older version
// would publish no events at all.
func (s *Server) checkEventClasses(letters string) (problem string) {
	classes, _ := eval.ParseEvents(letters) // the caller has checked them
	later := classes & eval.ClassesOfRedis8
	if err := s.backend.Format().Require(format.FieldEvents, "'"+later.String()+"'"); err != nil && later != 0 {
		return err.Error()
	}
	return ""
}
