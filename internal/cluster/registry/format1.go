package registry

import "github.com/quorddb/quord/internal/base/format"

// This file holds the behaviour of format 1 that later formats have changed. It must stay exactly as it is.

// maxMembers returns the largest number of members.
func (s Settings) maxMembers() int {
	if format.Number(s.Format) == format.One {
		return 1024
	}
	return MaxMembers
}
