// Package admin defines the JSON in which a node describes itself: the answers of QUORD.RING, QUORD.LOOKUP and
// QUORD.STATUS, and the output of the command line with --json. Other programs rely on these fields, so the removal of one
// needs an upgrade step. The package is pure. Its only behaviour is to describe some of them for people.
package admin

import "strconv"

// Ring lists the nodes in ring order.
type Ring struct {
	Cluster  string  `json:"cluster"`
	Replicas int     `json:"replicas"`
	Tablets  int     `json:"tablets"`
	Nodes    []Node  `json:"nodes"`
	Upgrade  Upgrade `json:"upgrade"`
	// NeverEvicts tells that neither the cluster nor a keyspace has a maxmemory with a policy of eviction.
	NeverEvicts bool `json:"never_evicts"`
	// LimitChanges lets a client notice limits that have come and gone between two of its requests.
	LimitChanges LimitChanges `json:"limit_changes"`
	// TabletList describes all tablets, if the request asks for them: tablets that are being split first, then the
	// largest and the busiest ones.
	TabletList []Tablet `json:"tablet_list"`
}

// LimitChanges holds two revisions of the registry. Each is 0 before the first such change in format 8.
type LimitChanges struct {
	// Ended is the latest revision that has removed a limit which evicts keys, or its policy of eviction.
	Ended uint64 `json:"ended"`
	// Raised is the latest revision that has raised a limit which evicts keys.
	Raised uint64 `json:"raised"`
}

// Tablet describes a tablet, as its leader sees it. Nodes are given by their ids.
type Tablet struct {
	Tablet int    `json:"tablet"`
	Slots  [2]int `json:"slots"` // the first and the last one
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"bytes"` // size of the keys with their values
	// ReadsPerSec is the number of keys that reads look up, WritesPerSec the number of commands that write.
	ReadsPerSec  int64 `json:"reads_per_s"`
	WritesPerSec int64 `json:"writes_per_s"`
	// CPUPercent is about how much of one core the writes take on the leader, and the reads that come from other nodes.
	CPUPercent int64 `json:"cpu_percent"`
	// Leader is empty while the tablet has none. Then only its slots and replicas are known.
	Leader   string   `json:"leader"`
	Replicas []string `json:"replicas"`
	// Split is the progress of a split, or nil.
	Split *SplitProgress `json:"split"`
}

// SplitProgress is the progress of a split of a tablet. Done and Total are numbers of keys.
type SplitProgress struct {
	Step  string `json:"step"`
	Done  int64  `json:"done"`
	Total int64  `json:"total"`
}

// Node describes one node of the ring. Share is the fraction of tablets that have this node as their first target.
type Node struct {
	ID          string  `json:"id"`
	Addr        string  `json:"addr"`
	ClusterAddr string  `json:"cluster_addr"`
	PeerAddr    string  `json:"peer_addr"`
	HTTPAddr    string  `json:"http_addr"`
	Zone        string  `json:"zone"`
	Weight      float64 `json:"weight"`
	State       string  `json:"state"` // joining, up, suspect, down, leaving
	Tokens      int     `json:"tokens"`
	Share       float64 `json:"share"`
	Leads       int     `json:"leads"`
	Holds       int     `json:"holds"`
	// Version and Format are those of NodeVersion.
	Version string `json:"version"`
	Format  int    `json:"format"`
}

// NodeAddr is a node and its address for clients.
type NodeAddr struct {
	ID   string `json:"id"`
	Addr string `json:"addr"`
}

// Hop is one step of a lookup. RTT is in microseconds.
type Hop struct {
	ID    string `json:"id"`
	Addr  string `json:"addr"`
	RTTus int64  `json:"rtt_us"`
}

// Lookup is the location of a key. Leader is nil while the tablet has no leader.
type Lookup struct {
	Key      string     `json:"key"`
	Slot     int        `json:"slot"`
	Tablet   int        `json:"tablet"`
	Slots    [2]int     `json:"slots"` // the first and the last one of the tablet
	ID       string     `json:"id"`
	Level    string     `json:"level"` // of reads, unless a connection or a request chooses another one
	Epoch    uint64     `json:"epoch"`
	Leader   *NodeAddr  `json:"leader"`
	Replicas []NodeAddr `json:"replicas"`
	Targets  []NodeAddr `json:"targets"`
	Mode     string     `json:"mode"` // iterative or recursive
	Hops     int        `json:"hops"`
	Path     []Hop      `json:"path"`
	// Reader is the node whose replica would answer a read through the node that was asked; nil if none would.
	Reader *NodeAddr `json:"reader"`
}

// Status is the health of the cluster. Why lists the problems.
type Status struct {
	Healthy bool         `json:"healthy"`
	Why     []string     `json:"why"`
	Nodes   NodeCounts   `json:"nodes"`
	Tablets TabletCounts `json:"tablets"`
	Workers []Worker     `json:"workers"`
	Time    TabletTime   `json:"time"`
	// Warnings names risks that leave the cluster healthy.
	Warnings     []string     `json:"warnings,omitempty"`
	Transactions Transactions `json:"transactions"`
	// WaitingHints counts the writes that connected nodes have taken without a leader, and not merged yet.
	WaitingHints int64 `json:"waiting_hints"`
	// SlowestScript is the slowest script of the last hour. It has no name if all were quick.
	SlowestScript Script `json:"slowest_script"`
	// LargestTablets describes the first few tablets in the order of Ring.TabletList.
	LargestTablets []Tablet `json:"largest_tablets"`
	// LargestCollection is the largest list, hash, set, sorted set or stream with more than 4 KiB or 128 elements. It is nil
	// if the nodes know none: they note those that they write, and after a restart need some time to find all others.
	LargestCollection *Collection `json:"largest_collection"`
	// LargestSlot is the largest slot in which keys are kept together. It cannot be divided between nodes. It is nil if there are
	// no such keys.
	LargestSlot *KeptSlot `json:"largest_slot"`
	Upgrade     Upgrade   `json:"upgrade"`
	Backups     Backups   `json:"backups"`
	// HotKeys holds the first few hot keys of all nodes that the user may read, the busiest one first. Those at the end may be there
	// for their bytes or their work.
	HotKeys []HotKey `json:"hot_keys"`
	// Latency is nil in the status of a node that is older than 0.7.0.
	Latency *Latency `json:"latency,omitempty"`
	// RejectedHints counts the hints that tablets could not apply, and keep for the operator. LostHints counts those beyond their bound.
	RejectedHints int64 `json:"rejected_hints"`
	LostHints     int64 `json:"lost_hints"`
	// CommandMemory is the memory that a script or a command may take, or 0 in a format with fixed limits.
	CommandMemory int `json:"command_memory_bytes,omitempty"`
	// HistoryBytes is the size of the changes that the tablets keep, without its other replicas.
	HistoryBytes int64 `json:"history_bytes,omitempty"`
	// PlainClients and Settings are nil while the node is in no cluster.
	PlainClients *PlainClients `json:"plain_clients,omitempty"`
	// EmptyNodes is nil if every node holds data, and while the cluster is not healthy.
	EmptyNodes *EmptyNodes `json:"empty_nodes,omitempty"`
	// Families is nil if the cluster has learned none, and none is proposed.
	Families *FamilyStatus `json:"families,omitempty"`
	// Move is nil unless keys are moving to other slots.
	Move     *Move     `json:"move,omitempty"`
	Settings *Settings `json:"settings,omitempty"`
	// Scrub is nil until a node has reported on its scrub.
	Scrub *Scrub `json:"scrub,omitempty"`
	// Search is nil if the cluster has no index.
	Search *Search `json:"search,omitempty"`
	// Links describes the connections between the nodes, the longest first. A large cluster lists only some.
	Links []Link `json:"links,omitempty"`
}

// Settings holds those of `quord set` that CONFIG GET does not show, with the values that it takes.
type Settings struct {
	Replicas     string `json:"replicas"`
	ReplaceAfter string `json:"replace_after"`
	MultiKey     string `json:"multi_key"`
	Pipelines    string `json:"pipelines"`
	Split        string `json:"split"`
	History      string `json:"history"`
	LeaderZones  string `json:"leader_zones,omitempty"`
}

// FamilyStatus describes the prefixes that the cluster keeps together by itself.
type FamilyStatus struct {
	Learned int `json:"learned"`
	// Proposed holds further prefixes whose keys commands use together, the busiest one first. Advice tells whether the cluster will move them.
	Proposed []Prefix `json:"proposed"`
	Advice   string   `json:"advice"`
}

// EmptyNodes lists the ids of the nodes that hold no replica of any tablet. Why names them, the reason and the remedy.
type EmptyNodes struct {
	Nodes []string `json:"nodes"`
	Why   string   `json:"why"`
}

// KeptSlot is a slot in which the keys of keyspaces are kept together. Keys and Bytes do not count the keys that were in the slot
// before.
type KeptSlot struct {
	Slot      int            `json:"slot"`
	Tablet    int            `json:"tablet"`
	Keyspaces []KeyspaceName `json:"keyspaces"`
	Keys      int64          `json:"keys"`
	Bytes     int64          `json:"bytes"`
}

// KeyspaceName names a keyspace, like the fields of Keyspace.
type KeyspaceName struct {
	Prefix string `json:"prefix"`
	DB     int    `json:"db"`
}

// Collection describes a list, hash, set, sorted set or stream.
type Collection struct {
	Key      string `json:"key"` // a long key is cut off
	Database int    `json:"database"`
	Type     string `json:"type"` // as the reply of TYPE
	Elements int64  `json:"elements"`
	Bytes    int64  `json:"bytes"`
}

// Script is an execution of a script.
type Script struct {
	// Name is the SHA1 of the script, or the name of the function.
	Name string `json:"name"`
	// Millis is about how long it took each replica.
	Millis int64 `json:"ms"`
}

// TabletTime compares the time of tablets, which decides when keys expire, with the clocks of most nodes.
type TabletTime struct {
	// AheadMillis is the largest difference of any tablet, negative if the tablet is behind.
	AheadMillis int64 `json:"ahead_ms"`
	// Tablets counts the tablets that are off by more than an hour.
	Tablets int `json:"tablets"`
}

// FormatAhead formats a time difference for people: "3 days ahead of the clocks", "5 minutes behind the clocks".
func FormatAhead(ms int64) string {
	word := "ahead of the clocks"
	if ms < 0 {
		ms, word = -ms, "behind the clocks"
	}
	units := []struct {
		ms   int64
		name string
	}{{365 * 86_400_000, "year"}, {86_400_000, "day"}, {3_600_000, "hour"}, {60_000, "minute"}, {1000, "second"}}
	for _, u := range units {
		switch n := (ms + u.ms/20) / u.ms; { // 9.99 years are 10
		case n == 1:
			return "1 " + u.name + " " + word
		case n > 1:
			return strconv.FormatInt(n, 10) + " " + u.name + "s " + word
		}
	}
	return strconv.FormatInt(ms, 10) + " ms " + word
}

// NodeCounts counts the members by the state that the failure detector gives them.
type NodeCounts struct {
	Up      int `json:"up"`
	Suspect int `json:"suspect"`
	Down    int `json:"down"`
}

// TabletCounts counts all tablets, and those with a problem or a change under way.
type TabletCounts struct {
	Total           int `json:"total"`
	UnderReplicated int `json:"under_replicated"`
	Unavailable     int `json:"unavailable"`
	Moving          int `json:"moving"`
	// Splitting counts the tablets that are being split.
	Splitting int `json:"splitting"`
	// Keys and Bytes are the size of all data, without its other replicas.
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"`
	// Unreported counts the tablets that this size lacks, because they have no leader that has reported.
	Unreported int `json:"unreported"`
}

// Worker is a background task. Why is the reason if it is waiting.
type Worker struct {
	Name        string `json:"name"`
	State       string `json:"state"` // idle, running, waiting
	Why         string `json:"why"`
	Done        int64  `json:"done"`
	Total       int64  `json:"total"`
	BytesPerSec int64  `json:"bytes_per_s"`
	EtaSec      int64  `json:"eta_s"`
}

// Split answers QUORD.SPLIT: the tablet with the lower half of the slots, and the new one. Slots are the first and the last
// one.
type Split struct {
	Tablet   int    `json:"tablet"`
	Slots    [2]int `json:"slots"`
	New      int    `json:"new"`
	NewSlots [2]int `json:"new_slots"`
	DryRun   bool   `json:"dry_run"`
	Answer   string `json:"answer"`
	// CrossSlot is set by a dry run if commands have used keys of several slots together within the last day.
	CrossSlot bool `json:"cross_slot"`
}

// Keyspaces answers QUORD.KEYSPACE LIST.
type Keyspaces struct {
	Keyspaces []Keyspace `json:"keyspaces"`
	Families  []Family   `json:"families"`
	// LimitChanges is the same as in Ring, because a user may have the right to only one of them.
	LimitChanges LimitChanges `json:"limit_changes"`
}

// Family is a prefix that the cluster keeps together by itself: its keys without a {tag} are in Slot, which lies in Tablet.
type Family struct {
	Prefix string `json:"prefix"`
	Slot   int    `json:"slot"`
	Tablet int    `json:"tablet"`
	// State is "learned", or "beginning" or "ending" while the keys move.
	State   string `json:"state"`
	Promise string `json:"promise"`
}

// Keyspace is a set of keys with policies of their own.
type Keyspace struct {
	// Prefix begins the names of the keys, in every database. It is empty for a whole database, which DB names; otherwise DB
	// is -1.
	Prefix string `json:"prefix"`
	DB     int    `json:"db"`
	// Together: all keys are in one slot, which lies in Tablet. Otherwise both numbers are -1.
	Together bool `json:"together"`
	Slot     int  `json:"slot"`
	Tablet   int  `json:"tablet"`
	// State is that of Together: "in force", "beginning" or "ending". During the last two the keys move; before format 3 they
	// are not served.
	State string `json:"state"`
	// Move is set while keys move.
	Move *Move `json:"move,omitempty"`
	// Promise describes the policies in sentences.
	Promise string `json:"promise"`
	// Read is the level of reads: "leader", "quorum", "quorum=2", "session" or "stale=5s". It is empty if the keyspace sets none.
	Read string `json:"read"`
	// W is the number of replicas that have an acknowledged write on disk; 0 if the keyspace sets none.
	W int `json:"w"`
	// Replicas is the number of replicas of each tablet (N).
	Replicas int `json:"replicas"`
	// Writable is "always" for an always-writable keyspace. Before that it is "starting", and afterwards "draining" while nodes may hold
	// hints. It is empty if writes need the leader.
	Writable string `json:"writable"`
	// Limit is set if the keyspace has a maxmemory or a maxmemory-policy of its own. The keys of other keyspaces are not counted.
	Limit *Limit `json:"limit,omitempty"`
}

// Limit describes the limit of a keyspace and its use, in the whole cluster. Keys of a more specific keyspace with a Limit count there.
type Limit struct {
	// MaxMemory is in bytes; 0 means none. Policy is the maxmemory-policy in force.
	MaxMemory int64  `json:"maxmemory"`
	Policy    string `json:"maxmemory_policy"`
	Keys      int64  `json:"keys"`
	Bytes     int64  `json:"bytes"`
	// Counted is the part of the slots whose keys these numbers include, in percent. It is below 100 while a new keyspace is counted.
	Counted int `json:"counted_percent"`
	// Full: writes that add to the keyspace answer OOM.
	Full bool `json:"full"`
	// Hits and Misses count the keys that reads have looked up, and that existed or did not. Like Evictions, they are the sums of the
	// connected nodes, each since its start.
	Hits      uint64 `json:"hits"`
	Misses    uint64 `json:"misses"`
	Evictions uint64 `json:"evictions"`
}

// Move is the progress of keys on their way to other slots.
type Move struct {
	// Keys is about the number of all keys that have to move, and Moved that of those that have.
	Keys  int64 `json:"keys"`
	Moved int64 `json:"moved"`
	// Cancelled is the reason why the keys move back, or empty. Problem tells why the move cannot end at present, or is empty.
	Cancelled string `json:"cancelled"`
	Problem   string `json:"problem"`
}

// JoinTokens answers QUORD.TOKEN LIST, the oldest token first.
type JoinTokens struct {
	Tokens []JoinToken `json:"tokens"`
}

// JoinToken is a token with which new nodes join the cluster.
type JoinToken struct {
	// ID consists of the first digits of the token's public key. It is no secret.
	ID string `json:"id"`
	// ExpiresMillis is the end of the token, in milliseconds since 1970; 0 means never.
	ExpiresMillis int64 `json:"expires_ms"`
	// UsesLeft is the number of nodes that the token still admits; 0 means any number.
	UsesLeft int `json:"uses_left"`
}

// Restart answers QUORD.RECOVER: the end of the log of the replica that continues a tablet after the loss of its
// majority.
type Restart struct {
	Tablet  int    `json:"tablet"`
	Node    string `json:"node"`
	Term    uint64 `json:"term"` // of the last entry
	Index   uint64 `json:"index"`
	Applied uint64 `json:"applied"`
	DryRun  bool   `json:"dry_run"`
	Answer  string `json:"answer"`
}
