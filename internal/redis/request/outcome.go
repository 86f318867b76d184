package request

// Outcome is the result of a request, or of one attempt to execute it. The leader's replica of the tablet, the nodes on
// the path of the request and the front end all use these values. They say whether the commands were executed, and
// where another attempt may succeed. An attempt to write must keep its sequence number, so that the write is executed
// once.
//
//	              executed   another attempt                       Redis error
//	Accepted      not yet    no: the outcome follows
//	Done          yes        no: the request has replies
//	NotLeader     no         at the tablet's leader                TRYAGAIN
//	Busy          no         at the same node, after a pause       TRYAGAIN
//	NoMajority    no         at another node, which may now lead   CLUSTERDOWN
//	Unknown       perhaps    at the tablet's leader                UNCERTAIN
//	Forgotten     perhaps    no: it would end in the same way      UNCERTAIN
//	Invalid       no         no                                    ERR
//	DiskFull      no         no                                    OOM
//	OutOfMemory   no         no                                    OOM
//	Moved         no         at the tablets that have the keys     TRYAGAIN
//	NoQuorum      yes        no: too few replicas have the write   NOQUORUM
//
// A read has no effects, so the front end never sees one that ended with Unknown.
//
// A node refuses an attempt with a reason, such as Locked, instead of a bare Busy. So code at the leader compares Kind with Busy.
// Messages and a Failure have only the Kind.
type Outcome uint16

// The outcomes. The numbers are on the wire.
const (
	// Accepted: the tablet's leader has the request and reports another outcome later.
	Accepted Outcome = iota
	// Done: the commands were executed.
	Done
	// NotLeader: the node does not lead the tablet. As the outcome of a request: no leader has answered in time.
	NotLeader
	// Busy: the node cannot take the request now. reason.go lists the reasons.
	Busy
	// NoMajority: the leader is not connected to a majority of the tablet's replicas.
	NoMajority
	// Unknown: the leader took the request, but cannot tell whether it was executed, or has not answered. Mostly it has
	// lost its leadership or its connection.
	Unknown
	// Forgotten: the write was repeated after its first result was deleted.
	Forgotten
	// Invalid: the commands or their arguments are not allowed, or too large.
	Invalid
	// DiskFull: the disks of the tablet's replicas are almost full.
	DiskFull
	// OutOfMemory: the data of the cluster exceeds its limit, and none may be evicted.
	OutOfMemory
	// Moved: the tablet was split, and some keys are no longer in it, or the layout has changed since the keys were assigned to
	// the tablet. No attempt was executed, and none will be.
	Moved
	// NoQuorum: the write stands, but fewer replicas than Request.Copies have it on disk. A request never ends with it: it ends
	// with Done, and the replies of its commands say so, except those that are errors of their own.
	NoQuorum
)

// Uncertain reports whether a write with this outcome may or may not have been executed.
func (o Outcome) Uncertain() bool { return o == Unknown || o == Forgotten }

// Word returns the first word of the error reply to a client. It tells the client whether a retry is safe.
func (o Outcome) Word() string {
	switch o.Kind() {
	case Accepted, Done:
		return ""
	case NotLeader, Busy, Moved:
		return "TRYAGAIN"
	case NoMajority:
		return "CLUSTERDOWN"
	case Invalid:
		return "ERR"
	case DiskFull, OutOfMemory:
		return "OOM"
	case NoQuorum:
		return "NOQUORUM"
	}
	return "UNCERTAIN"
}

// String returns the name of the outcome.
func (o Outcome) String() string {
	names := [...]string{"accepted", "done", "not leader", "busy", "no majority", "unknown", "forgotten", "invalid", "disk full", "out of memory", "moved", "no quorum"}
	if o != o.Kind() {
		return "busy: " + o.Reason().Name
	}
	if int(o) < len(names) {
		return names[o]
	}
	return "undefined"
}

// Failure is the outcome of a request without replies.
type Failure struct {
	Outcome Outcome
	Message string
}

// Error returns the error line for the client, without the leading '-'.
func (f *Failure) Error() string { return f.Outcome.Word() + " " + f.Message }

// NoRoom returns the failure of a write that was refused with DiskFull or OutOfMemory.
func NoRoom(o Outcome) *Failure {
	if o == DiskFull {
		return &Failure{o, "the disk is almost full; nothing was applied. Make room or add a node; deleting keys works"}
	}
	return &Failure{o, "command not allowed when used memory > 'maxmemory'."}
}

// NoLeader is the failure of a request that has given up (Request.GiveUp). No attempt to write was executed, and none is under way.
var NoLeader = &Failure{NotLeader, "the tablet has no leader; nothing was applied"}
