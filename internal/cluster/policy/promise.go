package policy

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// noDatabase is not the number of a database.
const noDatabase = 0xff

// Promise describes the policies of a keyspace in sentences, if each tablet has the given number of replicas: what a read may miss,
// and when an acknowledged write is lost. The sentences hold for keys to which no keyspace with a longer prefix applies.
func (p Policies) Promise(k slot.Keyspace, replicas int) string {
	database := k.Database
	if k.Prefix != "" {
		database = noDatabase // the prefix can occur in all of them
	}
	copies := max(p.Copies(database, []byte(k.Prefix)), majority(replicas))
	promise := writePromise(copies, replicas)
	if level := p.level(database, []byte(k.Prefix)); level != nil {
		promise = readPromise(*level, copies, replicas) + " " + promise
	}
	if own := p.Of(k); own.Limited() {
		promise = own.Promise() + " " + promise
	}
	if failing := p.Of(k).failing(replicas); failing != "" && replicas > majority(replicas) && copies <= replicas {
		promise += " While the node of one replica is away, as in each restart and upgrade, " + failing + " answer NOQUORUM."
	}
	return promise
}

func readPromise(l request.Level, copies, replicas int) string {
	const (
		all     = "A read sees every acknowledged write"
		mayMiss = "A read may miss "
	)
	switch asked := min(int(l.Replicas), replicas); {
	case l.Kind == request.Session:
		return mayMiss + "recent writes that were made through other nodes, but is never older than any reply of the same node."
	case l.Kind == request.Stale:
		return mayMiss + "the writes of the last " + l.Age.String() + "."
	case l.Kind == request.Quorum && asked > 0 && asked+copies <= replicas:
		return fmt.Sprintf(mayMiss+"the latest writes: it asks %d of %d replicas, a write is on %d, and %d + %d is not more than %d.",
			asked, replicas, copies, asked, copies, replicas)
	case l.Kind == request.Quorum && asked > 0:
		return fmt.Sprintf(all+": it asks %d of %d replicas, a write is on %d, and %d + %d is more than %d.",
			asked, replicas, copies, asked, copies, replicas)
	}
	return all + "."
}

func writePromise(copies, replicas int) string {
	switch {
	case copies > replicas:
		return fmt.Sprintf("Writes answer NOQUORUM although they stand, because they should be on %d replicas, and the cluster has only %d of each tablet.",
			copies, replicas)
	case replicas == 1:
		return "An acknowledged write is on the disk of the only replica, and is lost with it."
	case copies == replicas:
		return fmt.Sprintf("An acknowledged write is on the disks of all %d replicas, and is lost only if all of these disks are.", replicas)
	}
	return fmt.Sprintf("An acknowledged write is on the disks of at least %d of %d replicas, and is lost only if all of these disks are.",
		copies, replicas)
}

// failing names the requests that need so many replicas or more: "writes", "reads", both, or "".
func (p Policy) failing(replicas int) string {
	writes, reads := p.Copies >= replicas, p.Read != nil && int(p.Read.Replicas) >= replicas
	switch {
	case writes && reads:
		return "writes and reads"
	case writes:
		return "writes"
	case reads:
		return "reads"
	}
	return ""
}

// maxNamed bounds the keyspaces in a sentence.
const maxNamed = 5

// NeedingAll names the keyspaces whose requests need all of so many replicas, as in `writes of prefix "order:"`. It returns "" if there
// are none.
func (p Policies) NeedingAll(replicas int) string {
	var named []string
	for _, own := range p {
		if failing := own.failing(replicas); failing != "" {
			named = append(named, fmt.Sprintf("%s of %s", failing, own.Keyspace))
		}
	}
	if more := len(named) - maxNamed; more > 0 {
		named = append(named[:maxNamed], fmt.Sprintf("requests of %d more keyspaces", more))
	}
	return strings.Join(named, ", and ")
}
