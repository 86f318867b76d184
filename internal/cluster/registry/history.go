package registry

import (
	"maps"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/format"
)

const (
	// HistoryParameter holds the milliseconds for which tablets keep their changes. It is empty while history is off.
	HistoryParameter = "history"
	// historySince holds the revision with which the latest history began. The registry sets it.
	historySince = "history-since"
)

// History returns the id of the cluster's history, and for how many milliseconds it is kept. Both are 0 while it is off. used is false if
// it was never on.
func (r *Registry) History() (id uint64, millis int64, used bool) {
	since := r.parameters[historySince]
	millis, _ = strconv.ParseInt(r.parameters[HistoryParameter], 10, 64) // 0 without the parameter
	if since == "" || millis <= 0 {
		return 0, 0, since != ""
	}
	return max(xxh3.Hash(append(r.cluster[:len(r.cluster):len(r.cluster)], since...)), 1), millis, true
}

// withNewHistory returns parameters in which the history begins anew with a revision, if it is on.
func (r *Registry) withNewHistory(parameters map[string]string, revision uint64) map[string]string {
	if parameters[HistoryParameter] == "" || !r.settings.Has(format.History) {
		return parameters
	}
	parameters = maps.Clone(parameters)
	parameters[historySince] = strconv.FormatUint(revision, 10)
	return parameters
}
