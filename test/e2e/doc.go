// Package e2e holds the end-to-end tests: several `quord serve` processes on loopback, common Redis clients, real
// files, and kill -9. It holds no code besides its tests.
//
// Begin reading with TestMainJob; it prints its progress (make job shows it). Each test creates its own cluster. If a
// test fails, it keeps the directories and logs of the nodes and prints their path. The tests mostly wait, so they run in
// parallel, except the main job and those that need the processors to themselves.
package e2e
