package admin

import "fmt"

// Remaining returns the number of nodes that can hold replicas without the node with this id.
func (r *Ring) Remaining(id string) (count int) {
	for _, n := range r.Nodes {
		if n.ID != id && (n.State == "up" || n.State == "suspect" || n.State == "joining") {
			count++
		}
	}
	return count
}

// FewCopies returns the warning for a cluster that has fewer nodes than it wants replicas, or "".
func FewCopies(nodes, replicas int) string {
	const remedy = "Add nodes, or accept this with `quord set replicas %d`"
	switch {
	case nodes == 0 || nodes >= replicas:
		return ""
	case nodes == 1:
		return fmt.Sprintf("each tablet has 1 copy instead of %d, so the loss of one disk loses all data. "+remedy, replicas, nodes)
	}
	return fmt.Sprintf("each tablet has %d copies instead of %d, so fewer nodes may fail. "+remedy, nodes, replicas, nodes)
}
