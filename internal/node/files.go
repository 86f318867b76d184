package node

import "syscall"

// reservedFiles is the number of open files that a node needs in addition to client connections: for tables,
// compactions, the journal, other nodes and /metrics. A node stops if it cannot open a file for its journal, so clients
// must not use up all files.
const (
	reservedFiles = 2048
	// maxTables bounds the tables and blob files that stay open. Each takes a little memory.
	maxTables = 1 << 14
	// unknownFiles is used if the limit of the system is unknown.
	unknownFiles = 1 << 30
)

// allowedFiles returns the number of open files that the system allows for this process. Go has already raised the soft
// limit to the hard limit.
func allowedFiles() uint64 {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil {
		return unknownFiles
	}
	return r.Cur
}

// splitFiles divides the allowed number of open files. It returns the number of tables that the store keeps open, and
// the maximum number of clients, which is at most wanted. If files are scarce, the node itself gets half of them. The tables get half of the
// node's files, and half of those that the clients leave.
func splitFiles(files uint64, wanted int) (tables, clients int) {
	n := int(min(files, unknownFiles))
	own := min(reservedFiles, n/2)
	clients = max(1, min(wanted, n-own))
	return min(maxTables, own/2+max(0, n-own-clients)/2), clients
}
