// Package watched tests what operators see of a real cluster: the console in chromium, and the alerts in Prometheus. Its tests
// have the build tag soak, and `make watched` runs them.
package watched
