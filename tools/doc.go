// Package tools pins the versions of the programs that check Quord's code: gofumpt, staticcheck and benchstat. It is a
// module of its own, so that Quord does not depend on them. The Makefile calls the scripts in this directory,
// and the commands in its folders.
package tools
