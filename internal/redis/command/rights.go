package command

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
)

// ruleTable holds the commands that the rules of users can name. init sets it, because the evaluation of scripts refers to it.
var ruleTable *acl.Table

// RuleTable returns the commands that the rules of users can name.
func RuleTable() *acl.Table { return ruleTable }

// absent are commands of Redis and Valkey that Quord lacks. Rules may name them, so that existing rules such as -debug stay valid.
const absent = `failover psync replicaof slaveof restore-asking migrate debug pfdebug pfselftest clusterscan shutdown sentinel
	commandlog commandlog|get commandlog|help commandlog|len commandlog|reset module|load module|loadex module|unload client|import-source
	cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports cluster|delslots cluster|delslotsrange
	cluster|failover cluster|flushslots cluster|forget cluster|links cluster|meet cluster|replicate cluster|reset cluster|saveconfig
	cluster|set-config-epoch cluster|setslot cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations cluster|migrateslots
	cluster|syncslots cluster|countkeysinslot cluster|getkeysinslot cluster|slot-stats`

// ofRedis8 are the patterns of the further commands and categories of Redis 8, and of the modules that come with it.
const ofRedis8 = `gcra sflush trimslots cluster|migration
	hotkeys hotkeys|* himport himport|* backup backup|*
	arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset
	vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
	ft.* _ft.* search.* ts.* timeseries.* cf.* cms.* topk.* tdigest.*
	@timeseries @tdigest @array @vectorset`

func init() {
	var all []acl.Command
	for _, container := range public {
		for _, s := range append([]*eval.Spec{container}, container.Subcommands...) {
			s.PrepareRights(len(all))
			all = append(all, acl.Command{Name: s.FullName(), Categories: s.ACL().Names()})
		}
	}
	for _, name := range strings.Fields(absent) {
		if named([]byte(name)) == nil {
			all = append(all, acl.Command{Name: name})
		}
	}
	ruleTable = acl.NewTable(all, eval.Match, strings.Fields(ofRedis8)...)
}
