package server

import (
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/redis/resp"
)

// clusterOnly returns the handler of a command that only cluster-aware clients use.
func clusterOnly(describe func(t *topology.Topology, out []byte) []byte) handler {
	return func(c *session, _ [][]byte, out []byte) []byte {
		if !c.clusterAware {
			return c.clusterDisabled(out)
		}
		return describe(c.srv.topology(topologyAge), out)
	}
}

// clusterReplicas implements CLUSTER REPLICAS and CLUSTER SLAVES.
func (c *session) clusterReplicas(args [][]byte, out []byte) []byte {
	if !c.clusterAware {
		return c.clusterDisabled(out)
	}
	return c.srv.topology(topologyAge).AppendReplicas(out, string(args[2]))
}

func (c *session) clusterDisabled(out []byte) []byte {
	where := "the address for cluster-aware clients is switched off (--cluster-addr)"
	if addr := c.srv.backend.Identity().ClusterAddr; addr != "" {
		where = "cluster-aware clients connect to " + addr
	}
	return resp.AppendError(out, "ERR This instance has cluster support disabled: this address serves all keys as one big Redis; "+where)
}

// acceptMode implements ASKING. Every node serves every key.
func acceptMode(_ *topology.Topology, out []byte) []byte { return resp.AppendOK(out) }

func mode(clusterAware bool) string {
	if clusterAware {
		return "cluster"
	}
	return "standalone"
}
