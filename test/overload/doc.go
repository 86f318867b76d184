// Package overload gives real nodes more writers than they can serve at once. A node must then read more slowly: no command fails,
// the rate stays near its best, and memory keeps its bound. `make overload` runs its tests, which have the build tag soak.
package overload
