// Package redisconf reads the arguments of redis-server and its redis.conf, and translates them for a node.
//
// Load takes two steps. The first (read.go) turns the file, the standard input and the arguments into one list of directives, with the
// syntax of Redis. The second (settings.go) gives the last directive of each name its meaning. Each name is one of three kinds:
//
//   - It applies (applied).
//   - It asks for something that the node cannot give, and stops the start with advice (refusals).
//   - It tunes a part of Redis that Quord lacks, and is only named in the log (package tuning).
//
// Any other name is an error, because it may be a mistyped protection. Errors name the line, and show no password.
//
// In the image, variables and files at fixed paths add directives to the list (image.go, bitnami.go).
//
// The package reads files, and changes nothing. It starts no goroutine.
package redisconf
