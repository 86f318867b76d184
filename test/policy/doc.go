// Package policy tests the rules of the repository: which package may import which, that protocols use no clock or socket,
// that tests have fixed seeds, and that the documents name only what exists. The tests read the source, and run none of it.
package policy
