"""Tries to mount GFS2 on every node, and records what the kernels hold. Nothing here involves Ringbridge."""

import contextlib
import json
import re
from collections.abc import AsyncIterator

from lab.machines.cman.site import Site
from lab.machines.errors import StepError
from lab.machines.evidence import Kind
from lab.machines.machine import Machine

_FILES_PER_MOUNT = 10
_LISTINGS = (
    "ls /sys/fs/gfs2 2> /dev/null || :",
    "grep ' gfs2 ' /proc/mounts | cut -d ' ' -f 2",
    'for d in /sys/block/dm-*; do if grep -sqx 0 "$d/ro"; then cat "$d/dm/name"; fi; done',
)


async def try_all(site: Site, moment: str) -> None:
    """Pacemaker finishes its work first, lest an attempt undo a part of it."""
    await site.on_all(lambda node: node.run("crm_resource --wait"), list(site.upgraded))
    await site.on_all(lambda node: try_on(site, node, moment))


async def try_on(site: Site, node: Machine, moment: str, options: str = "noatime") -> None:
    """Each mount that succeeds gets files, which must survive the run."""
    tag = f"{moment}-{node.name}"
    devices = " ".join(f"{name}={device}" for name, device in site.gfs2.items())
    output = await node.run(f"/lab/try-mounts {tag} {_FILES_PER_MOUNT} {options} {devices}")
    for name in site.gfs2:
        if not (result := re.search(f"^{name} (mounted|refused).*", output, re.MULTILINE)):
            raise StepError(f"{node.name} did not try to mount {name}: {output}")
        site.recorder.event(node.name, Kind.MOUNT, f"{moment} {result[0]}")
        if f"{name} synced" in output.splitlines():
            site.recorder.event(node.name, Kind.SYNCED, f"{name} {tag} {_FILES_PER_MOUNT}")


async def record_kernel(site: Site, node: Machine, moment: str) -> None:
    """`gfs2` has the file systems of all mount namespaces, and `visible` the mount points of the first."""
    gfs2, visible, writable = (part.split() for part in (await node.run("; echo ,;".join(_LISTINGS))).split(","))
    state = {"moment": moment, "gfs2": gfs2, "visible": visible, "writable": writable}
    site.recorder.event(node.name, Kind.KERNEL, json.dumps(state))


@contextlib.asynccontextmanager
async def held(node: Machine, directory: str) -> AsyncIterator[None]:
    """An idle process keeps this mount, and no other shared one, in a private namespace, as a container does."""
    others = f'for d in /srv/*; do [ "$d" = {directory} ] || ! mountpoint -q "$d" || umount "$d"; done'
    script = f"mountpoint -q {directory}; {others}; sleep infinity & echo $!"
    pid = int(await node.run(f"cd /; unshare --mount --propagation private sh -ec '{script}'"))
    yield
    await node.run(f"kill {pid}")
