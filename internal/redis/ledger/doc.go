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
// Integers have 8 bytes in big endian, hashes are SHA-256, keys and signatures Ed25519. A leaf:
//
//	kind (1 byte; 1: version, 2: allow, 3: revoke)  ledger's id (16)  its number, from 0  time (milliseconds since 1970)  writer's key (32)
//	and for a version: number of the leaf that allowed the writer, number of the key's previous leaf (0: none), hash of that leaf (32; zero:
//	none), hash of the value (32), signature (64), key
//
// The hash of a leaf is that of a zero byte and the leaf. Signatures are for these bytes:
//
//	writer    "quord ledger version\x00"  ledger's id (16)  hash of the previous leaf (32)  hash of the value (32)  key
//	replica   "quord ledger root\x00"     ledger's id (16)  number of leaves  root (32)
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
