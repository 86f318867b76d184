//go:build soak && linux

package packaged

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// installedWith returns the configuration of a client for an API server that has the chart's StatefulSet, with volumes of this size.
func installedWith(t *testing.T, size string) (kubeconfig string) {
	pages := map[string]string{
		"/apis/apps/v1": `{"resources":[{"name":"statefulsets","kind":"StatefulSet","namespaced":true}]}`,
		"/apis/apps/v1/namespaces/" + namespace + "/statefulsets/quord": `{"apiVersion":"apps/v1","kind":"StatefulSet",` +
			`"spec":{"volumeClaimTemplates":[{"spec":{"resources":{"requests":{"storage":"` + size + `"}}}}]}}`,
		"/version": `{"major":"1","minor":"34","gitVersion":"v1.34.0"}`,
		"/api":     `{}`,
		"/apis":    `{}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if pages[r.URL.Path] == "" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, pages[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	kubeconfig = filepath.Join(t.TempDir(), "config")
	const text = `{"current-context":"c","contexts":[{"name":"c","context":{"cluster":"c"}}],"clusters":[{"name":"c","cluster":{"server":%q}}]}`
	must(t, os.WriteFile(kubeconfig, fmt.Appendf(nil, text, server.URL), 0o600))
	return kubeconfig
}

// An operator whose disks fill learns how to enlarge them. An upgrade that keeps their size goes on.
func TestChartNamesTheWayToLargerVolumes(t *testing.T) {
	render(t, "storage.size=2Ti") // a new release may have any size
	kubeconfig := installedWith(t, "1Ti")
	for size, want := range map[string]string{
		"1.5Ti":  `{"storage":"1.5Ti"}}}}' &&` + "\n  kubectl -n " + namespace + " delete statefulset quord --cascade=orphan",
		"1T":     "the volumes have 1Ti and cannot shrink",
		"1024Gi": "unable to build kubernetes objects from release manifest", // the step after rendering, which needs a whole API server
	} {
		out, _ := exec.Command(*helm, "template", "quord", released(t, "quord-*.tgz"), "--namespace", namespace, "--kubeconfig", kubeconfig,
			"--dry-run=server", "--set", "existingSecret=s,storage.size="+size).CombinedOutput() // each case fails
		if !strings.Contains(string(out), want) {
			t.Errorf("with the size %s, helm does not print %q:\n%s", size, want, out)
		}
	}
}
