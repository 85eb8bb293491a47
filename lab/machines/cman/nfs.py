"""Hands an NFS service over from cman to a guest with firewalld, and mounts it with versions 3 and 4."""

import argparse
import asyncio
import json
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from lab.harness import BUILD, Laboratory, LaboratoryError
from lab.machines import configuration, images
from lab.machines.cman.course import Choices, Course
from lab.machines.cman.features import PLAIN_DISK, Feature, Service
from lab.machines.cman.site import Site
from lab.machines.errors import SetupError, StepError
from lab.machines.evidence import CLUSTER, Kind, Recorder
from lab.machines.machine import Machine
from lab.machines.program import provide

_PLAN = "first"
_DIRECTORY = "/srv/share"
_VERSIONS = (3, 4)
_MOUNTD_PORTS = "--remove-port=20048/tcp --remove-port=20048/udp"
_REFUSAL_TIMEOUT = 10
_SHARE = Service(
    "share",
    109,
    f'<fs name="share" device="{PLAIN_DISK}" mountpoint="{_DIRECTORY}" fstype="ext4"><nfsexport name="share">'
    f'<nfsclient name="all" path="{_DIRECTORY}" target="*" options="rw,no_root_squash,fsid=7"/></nfsexport></fs>{{}}',
)
_NFS = Feature(
    services=(_SHARE,),
    # As on RHEL, each old node runs the server from its boot on, and mountd and the locks take any port.
    on_old_nodes="cp /lab/nfs.conf /etc/; modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; mkdir -p /run/rpcbind;"
    "for daemon in rpcbind rpc.statd rpc.mountd rpc.nfsd; do setsid $daemon < /dev/null > /dev/console 2>&1; done",
    creation=f"mkfs.ext4 -q {PLAIN_DISK}; mount {PLAIN_DISK} /mnt; touch /mnt/records; umount /mnt",
    on_new_nodes="cp /lab/nfs.conf /etc/; systemctl unmask rpcbind rpcbind.socket rpc-statd rpc-statd-notify;"
    + configuration.START_FIREWALLD,
)


class NfsSite(Site):
    async def upgrade_system(self, node: Machine) -> None:
        """A guest has no repository, so it runs only the steps of prepare.sh that open ports."""
        await super().upgrade_system(node)
        prepared = self.directory / "workstation" / _PLAN / "systems" / node.name
        steps = re.findall(r"(?m)^(?:nodes|\w+_port)\b(?:.*\\\n)*.*", (prepared / "prepare.sh").read_text())
        script = [(prepared / "prepare_steps.sh").read_text(), *steps, "finish"]
        (self.share / "ports.sh").write_text("\n".join(script))
        await node.run("sh /lab/ports.sh")


class NfsCourse(Course):
    """The node that has given the service up is its client. It has no firewall."""

    async def play(self) -> None:
        site = self._site
        client, server = site.nodes
        await self._check_old_cluster()
        await self._hand_over(_PLAN)
        for version in _VERSIONS:
            await client.run(f"{_mount(version)}; flock /mnt/v{version} sh -c 'echo ok > /mnt/v{version}'; umount /mnt")
            await server.run(f"grep -x ok {_DIRECTORY}/v{version}")
            site.recorder.event(client.name, Kind.NOTE, f"has mounted, locked and written with version {version}")
        await self._close_mountd(client, server)

    async def _close_mountd(self, client: Machine, server: Machine) -> None:
        """The control: the firewall does keep clients out, and the driver notices that."""
        await server.run(f"firewall-cmd {_MOUNTD_PORTS}")
        if (await client.attempt(_mount(3))).status == 0:
            raise StepError("version 3 could mount although the port of mountd was closed")
        status, result = await self._call("apply", _PLAN, "--past-point-of-no-return", f"--timeout={_REFUSAL_TIMEOUT}")
        reasons = [each["text"] for each in result.get("seen", []) if "led to mountd" in each["text"]]
        if status != 1 or not reasons:
            raise StepError(f"`upgrade apply` did not object to the closed port of mountd: {json.dumps(result)}")
        self._site.recorder.event(CLUSTER, Kind.NOTE, f"apply was refused: {reasons[0]}")


def _mount(version: int) -> str:
    return f"mount -t nfs -o vers={version},retry=0 {_SHARE.address}:{_DIRECTORY} /mnt"


async def _play(site: Site, course: NfsCourse) -> None:
    (site.share / "nfs.conf").write_text(configuration.NFS_CONF.replace("vers3=n", "vers3=y"))
    tasks = []
    try:
        await site.start()
        tasks.append(asyncio.create_task(site.run_client(_SHARE.name, _SHARE.address)))
        await course.play()
    finally:
        for task in tasks:
            task.cancel()
        await site.power_off()


def _run(pauses: bool) -> None:
    images.prepare_host()
    systems = (images.cman_image(images.CMAN_STAND_INS), images.image(images.NEW_SUITE))
    (images.CACHE / "runs").mkdir(exist_ok=True)
    directory = Path(tempfile.mkdtemp(prefix="nfs-", dir=images.CACHE / "runs"))
    print(f"logs in {directory}", flush=True)
    try:
        with Laboratory(directory / "switch") as laboratory:
            site = NfsSite([_NFS], systems, directory, Recorder(directory, is_quiet=False), laboratory.switch)
            program = provide(Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge"), site.share, systems[1:])
            choices = Choices(kill_seed=None, resets_old_node=False, probes_ports=True, pauses=pauses)
            asyncio.run(_play(site, NfsCourse(site, lambda: program, choices)))
    finally:
        shutil.rmtree(directory / "share/program", ignore_errors=True)
        for disk in directory.glob("*.root"):
            disk.unlink()


def main() -> int:
    """Returns 0 if the run passed, 1 if it failed, and 2 if the laboratory could not tell."""
    parser = argparse.ArgumentParser(prog="python3 -m lab machines.cman.nfs", description=__doc__)
    parser.add_argument("--pause", action="store_true", help="after a failed command, wait and then repeat it")
    try:
        _run(parser.parse_args().pause)
    except StepError as error:
        print(error, "FAIL", sep="\n")
        return 1
    except (SetupError, LaboratoryError) as error:
        print(f"machines: {error}", file=sys.stderr)
        return 2
    print("PASS")
    return 0


if __name__ == "__main__":
    sys.exit(main())
