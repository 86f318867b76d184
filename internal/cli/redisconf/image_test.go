package redisconf

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// A service keeps its password and its data when only its image changes. A | stands between two variables, or the words of files.
func TestSettingsOfImages(t *testing.T) {
	const (
		guarded, open = "a password", "nopass"
		bitnami, node = "bitnami/redis/data/x|", "data/quord-node/node.key|"
	)
	for _, c := range []struct{ environ, files, args, want string }{
		{"VALKEY_EXTRA_FLAGS=--requirepass secret", "", "", guarded},
		{"REDIS_ARGS=--save \"\"\n--requirepass secret", "", "", guarded},
		{"REDIS_EXTRA_FLAGS=--requirepass secret", "", "", guarded},
		{"REDIS_ARGS=--requirepass secret|_QUORD_IMAGE=", "", "", open},
		{"VALKEY_EXTRA_FLAGS=--port 1", "", "--port 2", " port:1 "},
		{"REDIS_ARGS=--port 1", "", "--port 2", " port:2 "},
		{"REDIS_ARGS=--user a on", "", "--user a on", "user a on"},
		{"REDIS_ARGS=--requirepas secret", node, "", "error: requirepas (REDIS_ARGS)"},
		{"REDIS_ARGS=--replicaof a 1", "", "", "error: replicaof (REDIS_ARGS)"},
		{"REDIS_ARGS=--replicaof a 1", node, "", "NOT in force"},
		{"", "redis-stack.conf|requirepass secret", "", guarded},
		{"REDIS_DATA_DIR=/mounted", "mounted/x|", "", "/mounted log"},
		{"REDIS_DATA_DIR=/of/the/host", "", "", "/data log"},
		{"REDIS_PASSWORD=secret", "", "", open},
		{"REDIS_PASSWORD=secret", "", "", "official image: REDIS_PASSWORD."},
		{"REDIS_PASSWORD=secret", bitnami, "", guarded},
		{"VALKEY_PASSWORD=secret", "bitnami/x|", "", "/bitnami/valkey/data log"},
		{"REDIS_PORT_NUMBER_FILE=port", bitnami + "|port|7\n", "", " port:7 "},
		{"REDIS_PASSWORD_FILE=missing", bitnami, "", "error: REDIS_PASSWORD_FILE"},
		{"REDIS_DISABLE_COMMANDS=FLUSHDB,FLUSHALL,DEBUG", bitnami, "", "-flushdb -flushall"},
		{"REDIS_TLS_ENABLED=yes", bitnami, "", "error: tls-port (REDIS_TLS_ENABLED)"},
		{"REDIS_REPLICATION_MODE=slave", bitnami, "", "error: replicaof"},
		{"REDIS_REPLICATION_MODE=master", bitnami, "", "AppendOnly:true"},
		{"", bitnami + "|opt/bitnami/redis/mounted-etc/overrides.conf|requirepass secret", "", guarded},
		{"ALLOW_EMPTY_PASSWORD=", bitnami, "", "error: the user default has no password"},
		{"ALLOW_EMPTY_PASSWORD=no|REDIS_PASSWORD_FILE=empty", bitnami + "|empty|", "", "error: the user default has no password"},
		{"ALLOW_EMPTY_PASSWORD=", bitnami, "--requirepass secret", guarded},
		{"ALLOW_EMPTY_PASSWORD=", "bitnami/redis/" + node, "", "Warnings:[the user default has no password, which"},
		{"ALLOW_EMPTY_PASSWORD=", "", "", open},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=secret", "", "", "error: REDIS_PASSWORD sets no password"},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=secret", node, "", "so the server is open"},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=secret", "", "--requirepass secret", guarded},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=secret|REDIS_ARGS=--requirepass secret", "", "", guarded},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=secret|_QUORD_IMAGE=", "", "", open},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=null", "", "", open},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=", "", "", open},
		{"ALLOW_EMPTY_PASSWORD=|REDIS_PASSWORD=secret", bitnami + "|opt/bitnami/redis/mounted-etc/redis.conf|port 7", "", "add requirepass"},
		{"", "", "--save 9 1 --save 5 2", " save:9 1 5 2 "},
		{"QUORD_BACKUP_TO=backups", "", "--save 9 1", " save: "},
		{"REDIS_DATA_DIR=/mounted", bitnami + "|mounted/dump.rdb|", "", "/mounted log"},
		{"REDIS_DATA_DIR=/bitnami/new", bitnami, "", "/bitnami/new log"},
		{"REDIS_DATA_DIR=/of/the/host", bitnami, "", "/bitnami/redis/data log"},
		{"REDIS_DATA_DIR=/mounted", "mounted/dump.rdb||bitnami/redis/" + node, "", "the data stays in"},
		{"REDIS_DATA_DIR=/mounted", "mounted/x||bitnami/redis/data/dump.rdb|", "", "the data stays in"},
		{"REDIS_RDB_POLICY=900#1 300#10", bitnami, "", "SavePoints:[{Seconds:900 Changes:1} {Seconds:300 Changes:10}]"},
		{"REDIS_AOF_ENABLED=no", bitnami, "", "SavePoints:[]"},
		{"", "", "--save 9 1 --save 5 2", "SavePoints:[{Seconds:9 Changes:1} {Seconds:5 Changes:2}]"},
		{"REDIS_ARGS=--save 9 1 --save \"\"", "", "", "SavePoints:[]"},
		{"", "", "--save --appendonly yes", "SavePoints:[{Seconds:3600 "},
		{"", bitnami + "|" + node, "", "the data stays in"},
		{"", bitnami + "|data/dump.rdb|", "", "the data stays in"},
	} {
		var files []string
		if c.files != "" {
			files = strings.Split(c.files, "|")
		}
		inDir(t, files...)
		root, err := os.Getwd()
		if err != nil {
			t.Fatal(err)
		}
		environ := append([]string{"_QUORD_IMAGE=" + root, "QUORD_DIR=" + root + "/data", "ALLOW_EMPTY_PASSWORD=yes"}, strings.Split(c.environ, "|")...)
		s, err := Load(strings.Fields(c.args), "", environ)
		got := fmt.Sprintf("%+v error: %v", s, err)
		matches := strings.Contains(got, c.want)
		if c.want == guarded {
			matches = err == nil && !strings.Contains(s.Users, open)
		}
		if !matches || strings.Contains(got, "secret") {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
