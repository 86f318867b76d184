package redisconf

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/node"
)

// bitnamiVariables has those variables of Bitnami's images that matter here, without REDIS_ or VALKEY_ before their names. Each function
// returns the words of the directive for a value, or none.
var bitnamiVariables = []struct {
	name      string
	directive func(value string) []string
}{
	{"PASSWORD", valueOf("requirepass")},
	{"ACLFILE", valueOf("aclfile")},
	{"PORT_NUMBER", valueOf("port")},
	{"AOF_ENABLED", valueOf("appendonly")},
	{"RDB_POLICY", func(v string) []string { return []string{"save", strings.Join(numbersIn(v), " ")} }},
	{"ALLOW_REMOTE_CONNECTIONS", func(v string) []string { return wordsIf(!isYes(v), "bind 127.0.0.1 -::1") }},
	{"TLS_ENABLED", func(v string) []string { return wordsIf(isYes(v), "tls-port 6379") }},
	{"REPLICATION_MODE", func(v string) []string { return wordsIf(v != "master" && v != "primary", "replicaof primary 6379") }},
	{"NODES", func(string) []string { return []string{"cluster-enabled", "yes"} }},
}

func valueOf(setting string) func(string) []string {
	return func(value string) []string { return []string{setting, value} }
}

func wordsIf(wanted bool, line string) []string {
	if !wanted {
		return nil
	}
	return strings.Fields(line)
}

func isYes(v string) bool { return slices.Contains([]string{"1", "yes", "true"}, strings.ToLower(v)) }

// bitnamiServer returns "redis" or "valkey" if the container has a volume at the path of Bitnami's images, and otherwise "".
func (im *image) bitnamiServer() string {
	namesValkey := slices.ContainsFunc(im.environ, func(e string) bool { return strings.HasPrefix(e, "VALKEY_") })
	switch {
	case !im.has("/bitnami"):
		return ""
	case im.has("/bitnami/valkey"), namesValkey && !im.has("/bitnami/redis"):
		return "valkey"
	}
	return "redis"
}

// bitnamiFiles returns the paths at which Bitnami's image takes a file in the place of the variables, before them, and after them.
func bitnamiFiles(server string) (instead, before, after string) {
	dir := "/opt/bitnami/" + server
	return dir + "/mounted-etc/" + server + ".conf", dir + "/etc/" + server + ".conf", dir + "/mounted-etc/overrides.conf"
}

// readBitnami reads the settings of Bitnami's image of a server, but for the extra flags.
func (im *image) readBitnami(server string) {
	// A service that has changed its image from Redis to Valkey may have kept the path of its volume.
	get := func(name string) (variable, value string) {
		for _, prefix := range []string{strings.ToUpper(server), "REDIS", "VALKEY"} {
			if value := im.value(prefix + "_" + name); value != "" {
				return prefix + "_" + name, value
			}
		}
		return "", ""
	}
	include := func(path string) bool {
		if im.has(path) && !slices.Contains(im.args, path) {
			im.note(im.include(filepath.Join(im.root, path)))
		}
		return im.has(path)
	}
	im.dir, im.hasDir, im.Files.Valkey = filepath.Join(im.root, "bitnami", server, "data"), true, server == "valkey"
	im.Volumes = append(im.Volumes, filepath.Join(im.root, "bitnami"))
	im.followDataDir(get("DATA_DIR"))
	im.MakeDir, im.needsPassword = im.dir, !isYes(im.value("ALLOW_EMPTY_PASSWORD"))
	instead, before, after := bitnamiFiles(server)
	if include(instead) {
		im.mountedConf = instead
		if name, _ := get("PASSWORD"); name != "" {
			im.Warnings = append(im.Warnings, name+" has no effect beside "+instead+", as in Bitnami's image")
		}
		return
	}
	if !include(before) {
		im.note(im.readLines(`save ""`, "the defaults of Bitnami's image"))
	}
	im.note(im.readLines("appendonly yes\nbind * -::*", "the defaults of Bitnami's image"))
	for _, v := range bitnamiVariables {
		if name, value := get(v.name); value != "" && v.directive(value) != nil {
			im.note(im.add(v.directive(value), name))
		}
	}
	_, disabled := get("DISABLE_COMMANDS")
	im.disabled = strings.Fields(strings.ReplaceAll(disabled, ",", " "))
	_, overrides := get("OVERRIDES_FILE")
	include(cmp.Or(overrides, after))
}

// followDataDir applies the variable for the data directory, unless the data lies in the usual one. Release 0.6.0 has ignored the variable,
// and so do some of Bitnami's images. Compose files also use its name for a path of the host.
func (im *image) followDataDir(name, value string) {
	dir := filepath.Join(im.root, value)
	switch {
	case value == "" || dir == im.dir:
	case !filepath.IsAbs(value) || !im.has(value) && !strings.HasPrefix(filepath.Clean(value), "/bitnami/"):
		im.Warnings = append(im.Warnings, fmt.Sprintf("%s has no effect, because %q is no directory of a volume", name, value))
	case isInUse(im.dir, dir):
		im.stay(im.dir, dir)
	default:
		im.dir, im.Volumes = dir, append(im.Volumes, dir)
	}
}

// checkOpen refuses a default user without a password, as Bitnami's image does, or beside an ignored REDIS_PASSWORD.
// A node that has run before must start again.
func (l *loader) checkOpen() error {
	advice := "set REDIS_PASSWORD, or"
	if l.mountedConf != "" {
		advice = "add requirepass to " + l.mountedConf + ", beside which REDIS_PASSWORD has no effect, or set"
	}
	problem := "the user default has no password, which Bitnami's image refuses: " + advice + " ALLOW_EMPTY_PASSWORD=yes"
	if l.ignoresPassword {
		problem = "REDIS_PASSWORD sets no password without a volume below /bitnami, as in the official image, so the server is open: " +
			"add --requirepass to the command, or set ALLOW_EMPTY_PASSWORD=yes"
	}
	switch {
	case !l.needsPassword:
	case node.Exists(filepath.Join(l.dir, NodeDir)):
		l.Warnings = append(l.Warnings, problem)
	default:
		return errors.New(problem)
	}
	return nil
}

// noteIgnoredPassword keeps a server from being open by mistake. Laravel's settings give the variable the value null for no password.
func (im *image) noteIgnoredPassword() {
	password := variable(im.environ, "REDIS_PASSWORD")
	im.ignoresPassword = password != "" && password != "null"
	im.needsPassword = im.ignoresPassword && !isYes(im.value("ALLOW_EMPTY_PASSWORD"))
}

// warnOfBitnami names the settings of Bitnami's images that are not applied. Many services give REDIS_PASSWORD to the official image,
// which ignores it, and their clients send no password.
func (im *image) warnOfBitnami() {
	names := []string{"DISABLE_COMMANDS", "OVERRIDES_FILE"}
	for _, v := range bitnamiVariables {
		names = append(names, v.name)
	}
	var found []string
	for _, server := range []string{"redis", "valkey"} {
		for _, name := range names {
			name = strings.ToUpper(server) + "_" + name
			value := cmp.Or(variable(im.environ, name), variable(im.environ, name+"_FILE"))
			if value != "" && !slices.Contains(im.args, value) {
				found = append(found, name)
			}
		}
		instead, before, after := bitnamiFiles(server)
		found = append(found, slices.DeleteFunc([]string{instead, before, after}, func(path string) bool { return !im.has(path) })...)
	}
	if len(found) > 0 {
		im.Warnings = append(im.Warnings, "these settings of Bitnami's image apply only beside a volume below /bitnami, and are ignored as in "+
			"the official image: "+strings.Join(found, " ")+". For a password, add --requirepass to the command")
	}
}
