// Package places runs a release where users run it: the deb under systemd, the image under podman with Compose, and the chart in
// Kubernetes. `make systemd`, `make podman` and `make kubernetes` build the releases and run the test, which has the build tag soak.
//
// One story (story_test.go) goes through the tasks of the manual while clients increment counters. Each place has a type that does
// these tasks with the manual's commands. The flag -steps chooses some of them.
//
// The test needs root. It runs in a sandbox with control groups and namespaces of its own, and without a route outward. All its processes
// and mounts end with it. After a failure, the logs stay in a directory that it names.
package places
