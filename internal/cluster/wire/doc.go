// Package wire defines the messages between nodes and their encoding.
//
// A frame (package peer transports it, with its length and checksum) is a sequence of messages:
//
//	kind (1 byte)  length of the body (uvarint)  body
//
// Unless stated otherwise, integers in bodies are uvarints, and byte strings are preceded by their length (uvarint).
// Node identifiers are 16 bytes. The bodies:
//
//	Raft                tablet, then a Raft message (package tablet)
//	Request             id, tablet, the slot after its last one, flags (1 byte; bit 0: write, bit 1: forward it, bit 2:
//	                    forwarded, bit 3: a quorum read; since format 8 also a write that may have a dry run, or an urgent request to the coordinator,
//	                    bit 4: a write that needs a number of replicas, bit 5: it
//	                    yields, bit 6: for the coordinator, bit 7, since format 7: it tells its time), the node that the request comes from (16 bytes) if forwarded, the number of replicas that answer a quorum read
//	                    (1 byte), the number that the write needs (1 byte), the milliseconds that are left of its timeout, boot, number, low, then commands (package
//	                    tablet)
//	Response            id, status (1 byte), leader (16 bytes, zero: unknown), epoch, then by status: Done: index of
//	                    the last applied entry, replies (package tablet); Moved: the slot after the last one of the tablet; otherwise a text.
//	                    Since format 2, bit 7 of the status Done means that the numbers of keys that a read has found and
//	                    missed precede the index; bit 6 in addition, that the tablet's time precedes these. Since format 8, bit 5 means that
//	                    the replies come from a dry run
//	Ring                a ring message (package ring)
//	NodeStatus          sent to other nodes about once a second: wall clock in milliseconds (8 bytes, big endian), revision
//	                    of the registry, numbers of tablets led, held, under-replicated, moving and pending, keys, keys
//	                    with an expiry, their size in bytes, seconds for which the wall clock has been steady, number of
//	                    tablets whose time is off, the largest such offset in milliseconds (signed varint), flags (1 byte;
//	                    bit 0: closing, bit 1: disk low, bit 2: disk full, bit 3: the wall clock is synchronised, bit 4:
//	                    leads the system group, bit 5: the system group lacks voters, bit 6: the directory is in memory,
//	                    bit 7: the disk hangs), number of corrupt replicas, number
//	                    of tablets being split, number of members that the node is not connected to, and their identifiers
//	                    (16 bytes each), microseconds of the slowest script of the last hour, its name with its length,
//	                    number of goroutines that apply entries, idle processors in percent of one, the largest collection (database, kind, elements, bytes, key with its length), some of the tablets
//	                    it leads (package survey) with their length, its version with its
//	                    length, the format of the cluster, the number of tablets it leads that have this format,
//	                    its Transactions (the fields in their order; a list begins with its length),
//	                    the address of its Sentinel and the one that Sentinels name, each with its length, its Role (1 byte),
//	                    the epoch of its master, PlainClients, PlainSeen, the numbers of its own hints and of copies,
//	                    those of kept and lost rejected hints, Transactions.Independent, its Growth (likewise),
//	                    and its report of package limits with its length, the size of its history,
//	                    and its summary of package census with its length, the number of its links,
//	                    and for each the other node (16 bytes), the round trip in microseconds and the rate in kB a second,
//	                    then DiskBound, Transactions.Unordered, its Scrub, Size, Free, Stored and Data of its Disk, Sync in microseconds,
//	                    Declines (1 byte), the number of LeaveAwaits, and these nodes (16 bytes each);
//	                    unless the node knows only format 7: Growth.Pipelined, Transactions.Parallel
//	HintCopy            ticket, then hints (package hints)
//	HintAck             ticket, 1 byte (1: stored)
//	HintNotice          number of a hint, the news (1 byte), then a stream (package hint)
//	PreviewRequest      ticket, slot, then commands
//	PreviewReply        ticket, then the reply; empty for a refusal
//	RootRequest         ticket, number of leaves, the bytes to sign, then a key of the ledger
//	RootSignature       ticket, public key of the node, then its signature; both are empty for a refusal
//	RegistryRequest     empty, or the revision that the sender has (8 bytes, big endian)
//	RegistryChanges     the changes of the registry since that revision (package registry)
//	Suspicion           a node (16 bytes) that does not answer the sender's pings
//	Registry            a registry (package registry)
//	DescriptorRequest   tablet
//	DescriptorResponse  tablet, leader (16 bytes), log index of the descriptor, then the descriptor (package tablet),
//	                    empty if unknown
//	SnapshotOffer       transfer, tablet, id of the receiving replica, then the head of a snapshot
//	SnapshotChunk       transfer, sequence number from 1, then a chunk of a snapshot
//	SnapshotAck         transfer, sequence number up to which all chunks are stored, state (1 byte)
//	Bootstrap           the state of a node that is in no cluster (package bootstrap)
//	RepairRequest       tablet, index: requests a snapshot at that index or later, to repair a damaged replica
//	Busy                milliseconds for which scripts have kept the sender from sending heartbeats
//	Part                transfer, size of a message that does not fit into a frame, offset, then its bytes from there on
//	PartRequest         transfer, offset of the next Part
//	LogFloor            tablet, index up to which its voters have the log
//	Lag                 node (16 bytes), number of its replicas that are behind, number of those that get a snapshot, the tablet
//	                    that lacks the most, the bytes that all lack, by how many these shrink in a second
//	Survey              ticket: requests a Report
//	Report              ticket, revision of the registry, then the node's tablets (package survey)
//	IndexSurvey         ticket: requests an IndexReport
//	IndexReport         ticket, then the node's part of each index (package census)
//	KeysRequest         ticket, then keys of several tablets (package spread)
//	KeysReply           ticket, then the answers of some of these tablets
//	BackupRead          ticket, backup, tablet, index of the cut, cursor (package parts), then a pattern
//	BackupPage          ticket, the text of a problem, the next cursor, then items (package parts)
//	BackupNotice        backup, its state (1 byte), tablet
//	Invalidations       origin and number of the sender's latest message about changed keys (package pubsub)
//	Work                hash of a command in the next Response, and its work (package worklog)
//	SyncedWrites        number of synced writes on the sender's disk (8 bytes, big endian): the first message of every
//	                    frame
//	Lane                the lane of the frame (1 byte, package links), for the sender's transport: the second message of a frame
//	                    that is not in the lane Short
//	ProcessReport       node (16 bytes), then the sender's account of that node's processes (package membership)
//
// Frames that begin with a byte of 0x80 or more belong to package pubsub and do not reach this one.
//
// Newer versions may add to the protocol: unknown kinds are skipped, and so are further bytes at the end of a
// NodeStatus, RegistryRequest, DescriptorRequest, SnapshotAck, RepairRequest, Survey or IndexSurvey. Any other missing or
// extra byte is an error. The package is pure.
package wire
