# The settings of this node, by the names of the flags of `quord serve`. As they stand, the node is a cluster of its own
# that only this machine reaches. Change them before the first start if the node is to be one of several.
dir: /var/lib/quord

# For a cluster, give both the address of this machine, such as 10.0.0.1.
addr: 127.0.0.1:6379
sentinel-addr: 127.0.0.1:26379

# The nodes that create the cluster together. All nodes have the same list, also those that are added later.
#init: true
#join: 10.0.0.1,10.0.0.2,10.0.0.3

# /etc/quord/env holds the password and the join token.
