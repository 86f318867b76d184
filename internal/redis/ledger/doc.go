// Package ledger contains ledgers: keys that keep all their versions. The writer signs each version, and receipts reveal a changed history.
//
// A ledger is a Merkle tree as in Certificate Transparency (RFC 6962). Each Leaf is a version of a key, or allows or revokes a writer. So the
// replicas need nothing but the ledger to check a write. A writer signs the ledger's id, the key, the hash of the value, and the hash of the
// key's previous leaf. So a write is a compare-and-set, and its replay changes nothing.
//
// A Receipt proves a version to somebody who has only the value and the cluster's Trust. It has the leaf, the leaf that allowed its writer,
// their paths to a root, and signatures of replicas for this root.
//
// # Formats
//
// doc/ledger-format.md has the leaves, the signed bytes and the receipts. Integers have 8 bytes in big endian.
//
// The elements of a stored ledger:
//
//	's'             the number of leaves
//	'h' index       a hash of the tree, by tlog.StoredHashIndex
//	'l' number      a leaf
//	'v' number      the value of a version
//	'k' key         the number of the key's latest leaf
//	'w' writer      the number of the leaf that has allowed the writer, unless it is revoked
//
// The package is pure.
package ledger
