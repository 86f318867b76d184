package command

import (
	"cmp"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// RedisVersion returns the version of Redis that Quord reports in a format. Clients choose their features by it.
func RedisVersion(f format.Number) resp.RedisVersion {
	if f.Has(format.Version74) {
		return resp.Redis74
	}
	return resp.Redis72
}

// versionOfScripts returns the version that scripts and libraries see, whether they read or write.
func versionOfScripts(v eval.View) resp.RedisVersion {
	return RedisVersion(formatOfScripts(v))
}

// formatOfScripts returns the format of the tablet, also in a read.
func formatOfScripts(v eval.View) format.Number { return cmp.Or(v.ScriptLimits().Format, v.Format()) }

// VersionParameter is the parameter of CONFIG SET that replaces RedisVersion in INFO and HELLO, unless it is empty.
const VersionParameter = "redis-version"
