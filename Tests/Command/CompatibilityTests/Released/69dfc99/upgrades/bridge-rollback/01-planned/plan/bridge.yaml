admin: "/run/ringbridge/upgrade.sock"
cluster: lab
fencing: { method: agents }
legacy: { addresses: { "node1": "10.84.0.1", "node2": "10.84.0.2", "node3": "10.84.0.3" }, clusterConf: "/etc/ringbridge/upgrade-cluster.conf", interface: "eth0" }
manageAddresses: true
recordings: "/var/lib/ringbridge/upgrade-recordings"
standby: { first: { address: "10.84.0.71", name: "node3" }, keyFile: "/etc/ringbridge/upgrade-authkey", second: { address: "10.84.0.72", name: "node1" } }
state: "/var/lib/ringbridge/upgrade.state"
totem: { corosyncConf: "/etc/ringbridge/upgrade-corosync.conf", interface: "eth0" }
