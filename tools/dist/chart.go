package main

import (
	"fmt"
	"regexp"
)

const chartDir = "deploy/helm/quord"

var chartVersions = regexp.MustCompile(`(?m)^# .*\nversion: .*\nappVersion: .*$`)

// writeChart writes the Helm chart with the version of the release, as `helm package` would.
func (r *release) writeChart() error {
	files, err := readTree(chartDir, "quord")
	if err != nil {
		return err
	}
	for i, f := range files {
		if f.name == "quord/Chart.yaml" && chartVersions.Match(f.content) {
			files[i].content = chartVersions.ReplaceAllLiteral(f.content, fmt.Appendf(nil, "version: %q\nappVersion: %q", r.number(), r.version))
			return r.writeTar("quord-"+r.number()+".tgz", files)
		}
	}
	return fmt.Errorf("%s has no Chart.yaml with version and appVersion", chartDir)
}
