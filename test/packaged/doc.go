// Package packaged tests the files of `make dist` as users run them. `make packaged` builds them for this machine, and runs
// the tests, which have the build tag soak.
//
// The tests need root. They run in namespaces of their own for mounts, the network and processes, in which /etc, /usr and /var
// are overlays. So a package is really installed, and yet the machine stays as it was.
//
// Neither systemd nor Kubernetes runs. A unit's command runs as its user under strace, and its system calls are compared with
// the unit's filter. A container is the unpacked image as the root of a process, with a network namespace and a file of hosts.
// Package places runs the real ones.
package packaged
