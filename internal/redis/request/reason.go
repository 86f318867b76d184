package request

// The reasons for which a node refuses an attempt as Busy. Each is an Outcome whose Kind is Busy. Their names travel between nodes, so
// their numbers may change.
const (
	QueueFull Outcome = Busy + (iota+1)<<reasonShift
	Locked
	Splitting
	LayoutChanging
	FormatRising
	LeaderChanging
	MembersChanging
	Damaged
	Evicting
	Expiring
	DiskLow
	HeavyWrites
	BackupCut
	CoordinatorBehind
	TabletUnavailable
	Yielded
	Unmerged
	KeysMoving
	Overdue
	TimeUnconfirmed
	Restoring
)

// reasonShift is the position of the reason in an Outcome.
const reasonShift = 8

// Reason tells why an attempt was refused as Busy.
type Reason struct {
	// Name stands in responses to other nodes, and in metrics. It never changes.
	Name string
	// Text explains the refusal to a client. "It" is the tablet.
	Text string
}

var reasons = [...]Reason{
	Busy >> reasonShift:              {"unknown", "its leader runs another version, and names no reason that this node knows"},
	QueueFull >> reasonShift:         {"queue_full", "too many requests wait for it"},
	Locked >> reasonShift:            {"locked", "a transaction across tablets has locked a key"},
	Splitting >> reasonShift:         {"splitting", "it is being split"},
	LayoutChanging >> reasonShift:    {"layout_changing", "the keyspace of a key is being changed"},
	FormatRising >> reasonShift:      {"format_rising", "its format is being raised"},
	LeaderChanging >> reasonShift:    {"leader_changing", "another replica is becoming its leader"},
	MembersChanging >> reasonShift:   {"members_changing", "a node has just joined, or a replica is being moved"},
	Damaged >> reasonShift:           {"damaged", "its leader has damaged data, which is being repaired"},
	Evicting >> reasonShift:          {"evicting", "the data or a keyspace is far beyond its maxmemory, and keys are being evicted"},
	Expiring >> reasonShift:          {"expiring", "the data is beyond maxmemory, and expired keys are being deleted"},
	DiskLow >> reasonShift:           {"disk_low", "the disk of its leader is almost full, and another replica is asked to lead"},
	HeavyWrites >> reasonShift:       {"heavy_writes", "its leader is applying other large writes, or has no memory for this one"},
	BackupCut >> reasonShift:         {"backup", "it holds back writes while a backup fixes its moment"},
	CoordinatorBehind >> reasonShift: {"coordinator_behind", "earlier commands across tablets have not ended"},
	TabletUnavailable >> reasonShift: {"tablet_unavailable", "a tablet with one of the keys does not answer, or is evicting keys"},
	Yielded >> reasonShift:           {"yielded", "other clients have waited longer for the data"},
	Unmerged >> reasonShift:          {"unmerged", "the reads of several clients are too large for one request"},
	KeysMoving >> reasonShift:        {"keys_moving", "keys are moving to other slots, and take turns with searches"},
	Overdue >> reasonShift:           {"overdue", "earlier commands across tablets have left too little of --request-timeout"},
	TimeUnconfirmed >> reasonShift:   {"time_unconfirmed", "the clocks are over 30 days ahead of its time, so it waits up to 3 minutes. If they are right, run `quord set time now`"},
	Restoring >> reasonShift:         {"restoring", "a restore of all keys is unfinished"},
}

// Kind returns the outcome without its reason.
func (o Outcome) Kind() Outcome { return o & (1<<reasonShift - 1) }

// Reason returns the reason of an outcome whose Kind is Busy.
func (o Outcome) Reason() Reason { return reasons[o>>reasonShift] }

// BusyFor returns the outcome whose reason has this name, or Busy if there is none.
func BusyFor(name string) Outcome {
	for i, r := range reasons {
		if r.Name == name {
			return Busy + Outcome(i)<<reasonShift
		}
	}
	return Busy
}

// Refusals counts refused attempts by their reason.
type Refusals [len(reasons)]uint64

// Add counts an outcome whose Kind is Busy.
func (r *Refusals) Add(o Outcome) { r[o>>reasonShift]++ }

// All yields the name and the count of each reason.
func (r *Refusals) All(yield func(name string, count uint64) bool) {
	for i, count := range r {
		if !yield(reasons[i].Name, count) {
			return
		}
	}
}
