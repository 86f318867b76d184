package policy

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the generated lists in doc instead of comparing them")

// checkGenerated compares the generated list of a page with want. With -update, it writes the list instead.
func checkGenerated(t *testing.T, page, want string) {
	t.Helper()
	const begin, end = "-update writes this list -->\n", "<!-- end of the list -->"
	before, rest, _ := strings.Cut(readText(t, page), begin)
	got, after, ok := strings.Cut(rest, end)
	switch {
	case !ok:
		t.Fatalf("%s lacks the marks around its list", page)
	case *update:
		if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("%s differs from the code: go -C test test ./policy -run %s -update writes its list anew", page, t.Name())
	}
}
