"""Runs the example hooks of packaging/hooks/apt on a guest whose root file system is a logical volume. See docs/internals/machines.md.

The apt repository has one package, which stands for a release: it has a configuration file, and changes os-release and the kernels.
"""

import asyncio
import hashlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from lab.harness import REPOSITORY, Laboratory, LaboratoryError
from lab.machines import images
from lab.machines.errors import SetupError, StepError
from lab.machines.evidence import CLUSTER, Kind, Recorder
from lab.machines.guests import Guests
from lab.machines.machine import STEP_TIMEOUT
from lab.machines.plan import Plan
from lab.machines.workstation import Workstation

_POSTINST = """#!/bin/sh -e
[ ! -e /lab/fail ]
echo {version} >> /lab/installations
while [ -e /lab/hold ]; do sleep 1; done
sed -i s/^VERSION_CODENAME=.*/VERSION_CODENAME={suite}/ /usr/lib/os-release
echo {version} | tee /boot/vmlinuz-{version} > /boot/grub/grub.cfg
"""

# The guest's own disk takes the place of an initramfs.
_INIT = """#!/bin/sh -e
export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t tmpfs tmpfs /run
modprobe dm-snapshot
vgchange --activate y --poll n system
mount /dev/mapper/system-root /mnt; mount /dev/ubdc /mnt/boot; mount --move /dev /mnt/dev
cd /mnt; pivot_root . mnt
exec chroot . sh -c 'umount --lazy /mnt; exec /lib/systemd/systemd' < dev/console > dev/console 2>&1
"""
_MAKE_ROOT = (
    "sed -i /use_lvmlockd/d /etc/lvm/lvmlocal.conf; modprobe dm-snapshot; pvcreate --dataalignment 1m /dev/ubdb; vgcreate system /dev/ubdb;"
    "lvcreate --zero n --wipesignatures n --size 2g --name root system; rm /sbin/init; install /lab/init /sbin/init"
)
_PREPARE = (
    "mkdir /boot/grub; dpkg --install /lab/repository/1.deb; echo changed > /etc/site.conf;"
    "echo 'deb [trusted=yes] copy:/lab/repository bookworm main' > /etc/apt/sources.list"
)
_STATE = (
    ". /etc/os-release; echo $VERSION_CODENAME $(dpkg-query -Wf '${Version}' site) "
    "$(cat /etc/site.conf /boot/grub/grub.cfg) /boot/vml* $(cut -d ' ' -f 4 /etc/apt/sources.list)"
)
# What the driver tells the hooks.
_PATCH = ("RINGBRIDGE_PATCH=yes", "RINGBRIDGE_REBOOT=never")
_RELEASE = (f"RINGBRIDGE_RELEASE={images.NEW_RELEASE}", f"RINGBRIDGE_CODENAME={images.NEW_SUITE}")
_SKIPPING_RELEASE = ("RINGBRIDGE_RELEASE=debian-14", "RINGBRIDGE_CODENAME=forky")


class Trial:
    def __init__(self, cluster: Guests, image: images.Image) -> None:
        self._cluster = cluster
        self._image = image
        self._node = cluster.nodes[0]
        self._workstation = Workstation(cluster)
        self._hooks = shutil.copytree(REPOSITORY / "packaging/hooks/apt", cluster.directory / "apt hooks")

    async def run(self) -> None:
        await self._install()
        await self._take_snapshot()
        await self._patch()
        await self._upgrade_release()
        await self._hook_with_reboot("restore-system")
        await self._expect("bookworm 1 changed 1 /boot/vmlinuz-1 bookworm")
        await self._hook("healthy")
        await self._hook("check", prints="ringbridge-update site 1 2")
        await self._hook("snapshot")

    async def _take_snapshot(self) -> None:
        await self._hook("healthy", settings="""health_command=(test 'a  $(b)";' = 'a  $(b)";')""")
        await self._hook("healthy", settings="health_command=(false)", error="the health check 'false' exited")
        await self._hook("restore-system", error="system/root-before-upgrade does not exist")
        await self._hook("check", settings="snapshot_size=1T", error="change snapshot_size")
        await self._hook("check", _SKIPPING_RELEASE, error="not to 14")
        await self._hook("check", _RELEASE, prints="ringbridge-update site 1 3")
        await self._expect("bookworm 1 changed 1 /boot/vmlinuz-1 bookworm")
        await self._hook("snapshot")
        await self._hook("check", error="already exists")

    async def _patch(self) -> None:
        failure = self._cluster.share / "fail"
        await self._hook("prepare", _PATCH, prints="ringbridge-update site 1 2")
        failure.touch()
        await self._hook("upgrade-system", _PATCH, error="has failed or was interrupted")
        await self._hook("healthy", error="not fully installed")
        failure.unlink()
        await self._hook("upgrade-system", _PATCH, prints="ringbridge-reboot no")
        await self._hook("healthy")
        await self._expect("bookworm 2 changed 2 /boot/vmlinuz-1 /boot/vmlinuz-2 bookworm")

    async def _upgrade_release(self) -> None:
        share = self._cluster.share
        await self._hook("upgrade-system", settings="release='trixie; reboot'", error="must be empty or a code name")
        await self._hook("upgrade-system", _SKIPPING_RELEASE, error="not to 14")
        await self._hook("prepare", _RELEASE, prints="ringbridge-update site 2 3")
        await self._expect("bookworm 2 changed 2 /boot/vmlinuz-1 /boot/vmlinuz-2 bookworm")

        # The mirror is gone, and the hook and its connections end while dpkg is at work.
        (share / "repository").rename(share / "gone")
        (share / "hold").touch()
        first = asyncio.create_task(self._hook("upgrade-system", _RELEASE))
        if not await self._cluster.wait(lambda: "3" in (share / "installations").read_text(), STEP_TIMEOUT):
            raise StepError("the release upgrade did not begin")
        first.cancel()
        await self._node.run("systemctl kill --signal KILL ssh; systemctl restart ssh")
        await self._hook("restore-system", error="is still upgrading")
        asyncio.get_running_loop().call_later(15, (share / "hold").unlink)
        await self._hook_with_reboot("upgrade-system", _RELEASE)
        await self._expect("trixie 3 changed 3 /boot/vmlinuz-1 /boot/vmlinuz-2 /boot/vmlinuz-3 trixie")
        if (installations := (share / "installations").read_text().split()) != ["1", "2", "3"]:
            raise StepError(f"each version should have been configured once, but these were: {installations}")
        (share / "gone").rename(share / "repository")

    async def _install(self) -> None:
        share, disk = self._cluster.share, self._cluster.directory / "data.disk"
        for version, suite in enumerate((images.OLD_SUITE, images.OLD_SUITE, images.NEW_SUITE), 1):
            _publish(share / "repository", version, suite)
        (share / "init").write_text(_INIT)
        # The image lies where the logical volume will start.
        subprocess.run(
            ["dd", f"if={self._image.disk}", f"of={disk}", "bs=1M", "seek=1", "conv=sparse", "status=none"], check=True
        )
        subprocess.run(["truncate", "--size=3G", disk], check=True)
        subprocess.run(["mke2fs", "-qF", "-t", "ext4", "-O", "^has_journal", disk.with_name("sbd.disk")], check=True)
        await self._node.boot(self._image)
        await self._node.run(_MAKE_ROOT)
        await self._node.shut_down()
        await self._boot()
        await self._node.run(_PREPARE)

    async def _boot(self) -> None:
        await self._node.boot(self._image, keeps_disk=True)
        await self._cluster.connect(self._node)
        await self._workstation.admit(self._node)

    async def _hook(
        self, name: str, wishes: Sequence[str] = (), settings: str = "", prints: str = "", error: str = ""
    ) -> None:
        """Runs a hook that must succeed and print `prints`, or else fail and print `error`."""
        self._cluster.recorder.event(CLUSTER, Kind.NOTE, " ".join([name, *wishes, settings]))
        shipped = (REPOSITORY / "packaging/hooks/apt/settings.sh").read_text()
        (self._hooks / "settings.sh").write_text(f"{shipped}snapshot_size=500M\n{settings}\n")
        environment = ["env", f"RINGBRIDGE_SSH_CONFIG={self._workstation.ssh_config}", *wishes]
        lines: list[str] = []
        reply = await self._workstation.run(
            [*environment, str(self._hooks / name), "node1", "root@node1"], lines.append, 2 * STEP_TIMEOUT
        )
        output = "\n".join([*lines, reply.output])
        if reply.status != (1 if error else 0) or (error or prints) not in output:
            expected = f"fail with `{error}`" if error else f"succeed and print `{prints}`"
            raise StepError(f"{name} should {expected}, but exited with {reply.status}: {output}")

    async def _hook_with_reboot(self, name: str, wishes: Sequence[str] = ()) -> None:
        await self._hook(name, wishes, prints="ringbridge-reboot yes")
        await self._node.wait_until_down()
        await self._boot()

    async def _expect(self, state: str) -> None:
        if (found := (await self._node.run(_STATE)).strip()) != state:
            raise StepError(f"the node should have `{state}`, but has `{found}`")


def _publish(repository: Path, version: int, suite: str) -> None:
    """Makes this version the only one in the suite."""
    tree, index = repository / f"{version}.tree", repository / f"dists/{suite}/main/binary-amd64"
    for directory in (tree / "DEBIAN", tree / "etc", index):
        directory.mkdir(parents=True, exist_ok=True)
    control = f"Package: site\nVersion: {version}\nArchitecture: all\nMaintainer: lab <lab@localhost>\nDescription: a release\n"
    (tree / "DEBIAN/control").write_text(control)
    (tree / "DEBIAN/conffiles").write_text("/etc/site.conf\n")
    (tree / "DEBIAN/postinst").write_text(_POSTINST.format(version=version, suite=suite))
    (tree / "DEBIAN/postinst").chmod(0o755)
    (tree / "etc/site.conf").write_text(f"default {version}\n")
    package = repository / f"{version}.deb"
    subprocess.run(["dpkg-deb", "--build", tree, package], stdout=subprocess.DEVNULL, check=True)
    content = package.read_bytes()
    (index / "Packages").write_text(
        f"{control}Filename: {package.name}\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n"
    )


async def _run(cluster: Guests, image: images.Image) -> None:
    try:
        await Trial(cluster, image).run()
    finally:
        await cluster.power_off()


def main() -> int:
    try:
        images.prepare_host()
        image = images.image(images.OLD_SUITE)
        (images.CACHE / "runs").mkdir(exist_ok=True)
        directory = Path(tempfile.mkdtemp(prefix="hooks-", dir=images.CACHE / "runs"))
        print(f"hooks: logs in {directory}", flush=True)
        with Laboratory(directory / "switch") as laboratory:
            cluster = Guests(
                Plan(nodes=1, upgrade="none"), directory, Recorder(directory, is_quiet=False), laboratory.switch
            )
            asyncio.run(_run(cluster, image))
    except (StepError, SetupError, LaboratoryError) as error:
        print(f"hooks: {error}", file=sys.stderr)
        return 1 if isinstance(error, StepError) else 2
    shutil.rmtree(directory)
    print("hooks: PASS")
    return 0


if __name__ == "__main__":
    sys.exit(main())
