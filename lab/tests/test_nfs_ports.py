"""The ports that a site has fixed for NFS, in each place that its old system reads."""

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPT = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts/old_firewall.py"


class NfsPortTests(WithPython3):
    def test_each_way_to_fix_a_port_is_found(self):
        cases = {
            "MOUNTD_PORT=892\n#STATD_PORT=662": {"MOUNTD_PORT": 892},
            'export LOCKD_TCPPORT="4001"': {"LOCKD_TCPPORT": 4001},
            'RPCMOUNTDOPTS="-N 2 -p 4002"': {"MOUNTD_PORT": 4002},
            'MOUNTD_PORT=892\nRPCMOUNTDOPTS="--port=4002"': {"MOUNTD_PORT": 892},
            "STATDARG='--port 4000 -o 2020' # -p 1": {"STATD_PORT": 4000, "STATD_OUTGOING_PORT": 2020},
            "options lockd nlm_udpport=4003 nlm_tcpport=4004": {"LOCKD_UDPPORT": 4003, "LOCKD_TCPPORT": 4004},
            "fs.nfs.nlm_tcpport = 4005\nfs.nfs.nlm_udpport = 0": {"LOCKD_TCPPORT": 4005},
            'MOUNTD_PORT=70000\nRPCNFSDARGS="-p 2050"': {},
        }
        self.assertEqual(self.evaluate(SCRIPT, f"[nfs_ports(text) for text in {list(cases)}]"), list(cases.values()))


class OldNfsPortTests(WithPython2, NfsPortTests):
    pass
