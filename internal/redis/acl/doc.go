// Package acl holds the users and their rights, in the rule language of Redis 7 with the databases of Valkey 9.1.
//
// A Table lists the commands that rules can name. A User is the result of rules: passwords, and Rights. Rights.Check decides
// about the Needs of one command. Users is the part of the registry that stores all users, as text.
//
// The package knows neither the arguments of commands nor connections. Package command finds the needs of a command, and the
// front end computes the hashes of passwords (Hasher).
//
// # Invariants
//
//   - A User, a Rights and a Users never change, so any goroutine may use them. Rules make a new User.
//   - Parse of User.String gives an equal user, and ParseRights of Rights.String equal rights.
//   - Rights.Check depends only on the rights and the table. Replicas check the calls of scripts with it, so its results and
//     the members of each category are part of the format.
//   - No error has a password or its hash.
//
// # Format
//
// The text of a user is its line in ACL LIST without "user NAME": rules with one space between them. The text of rights has
// only the rules about keys, channels, databases and commands. A stored rule about an unknown command or category has no effect, because
// a newer version may have stored it.
//
// The package is pure.
package acl
