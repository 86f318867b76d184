// Package users holds the users of the cluster at one node. It lets clients log in, executes the ACL commands, and keeps the ACL LOG.
//
// The registry stores the users as text, and Directory.Adopt parses them. A session keeps the Account of its user, and so sees each
// change at its next command. The package knows no connections: the server checks their commands, and closes them.
//
// # The default user
//
// Until the registry has acl.Default, this user has all rights, and the password that CONFIG SET requirepass has stored as a
// parameter in format 1. While it has no password for the whole cluster, each node asks for its own (Config.Password).
//
// # Invariants
//
//   - A change states the revisions of the users that it has read, and is computed again if one is outdated.
//   - A deleted Account has no rights, and stays deleted if another user gets its name.
//   - A login with an unknown or disabled name takes as long as one with a wrong password.
//
// # Concurrency
//
// Any goroutine may use all types. Reading an Account takes no lock. Directory.mu and Log.mu are leaves.
package users
