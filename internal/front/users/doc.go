// Package users holds the users of the cluster at one node. It lets clients log in, executes the ACL commands, and keeps the ACL LOG.
//
// The registry stores the users as text, and Directory.Adopt parses them. A session keeps the Account of its user, and so sees each
// change at its next command. The package knows no connections: the server checks their commands, and closes them.
//
// # The default user
//
// Until the registry has acl.Default, this user has all rights, and the password that CONFIG SET requirepass has stored as a
// parameter in format 1. While it has no password for the whole cluster, each node asks for its own (Config.Password).
// ACL SETUSER default >NEW only adds a password, so that of the executing node stays valid. The rule nopass returns to each node's own.
// A node whose own password has changed later than that of the cluster asks for its own again (Config.Replaced).
//
// # Checks
//
// A command is checked when it arrives, again at EXEC, and before each attempt while it blocks. A script has the rights that its user had
// when it was sent. SORT with patterns and CLIENT TRACKING BCAST need the right to read all keys. FLUSHALL and CLIENT TRACKING BCAST need
// all databases, and MOVE and COPY the source and the target. QUORD.SLOWLOG shows arguments only to a user who could read that data.
//
// A node that learns of a change disconnects deleted users, and clients that have lost the right to their channel, MONITOR or
// CLIENT TRACKING BCAST. Neither the rule off nor the removal of a password closes a connection.
//
// # Limits
//
// The limits of a user are stored beside its rules, which stay those of Redis. They end with the user. A change of the rules keeps them,
// and so does a file without a line for them. The server enforces them.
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
