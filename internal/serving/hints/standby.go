package hints

import "github.com/quorddb/quord/internal/base/admin"

// standby knows whether the cluster is a standby, which takes no hints. A node that has not learned of that yet may take some, and the
// tablets then reject them.
type standby struct {
	record string // the latest value of admin.StandbyParameter
	is     bool
}

func (s *standby) holds(parameters map[string]string) bool {
	if record := parameters[admin.StandbyParameter]; record != s.record {
		s.record, s.is = record, admin.BackupsOf(parameters).Standby.IsRole()
	}
	return s.is
}
