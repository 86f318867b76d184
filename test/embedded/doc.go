// Package embedded tests the root package as a program that embeds nodes uses it.
package embedded
