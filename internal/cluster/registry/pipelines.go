package registry

// The values of `quord set pipelines`.
const (
	Ordered     = "ordered"
	Parallel    = "parallel"
	Independent = "independent"
	Unordered   = "unordered"
)

// PipelinesParameter holds the operator's latest choice. It tells Parallel from the default, because neither sets a field of Settings.
const PipelinesParameter = "pipelines"

// Pipelines returns the value of `quord set pipelines`.
func (r *Registry) Pipelines() string {
	switch s := &r.settings; {
	case s.UnorderedPipelines:
		return Unordered
	case s.IndependentPipelines:
		return Independent
	case !s.OrderedPipelines && r.parameters[PipelinesParameter] == Parallel:
		return Parallel
	}
	return Ordered
}
