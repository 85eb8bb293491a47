"""What a guest boots: the kernel and tools that RINGBRIDGE_KERNEL names, and the laboratory's own programs."""

import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from lab.cluster.installation import must
from lab.harness import LaboratoryError

VARIABLE = "RINGBRIDGE_KERNEL"
QEMU = "qemu-system-i386"
KERNEL = "bzImage"
COMPILER = "cc"
TOOLS = ("cman_tool", "fenced")
GUEST = Path(__file__).parent / "guest"


@dataclass(frozen=True)
class Image:
    """The files in a directory that the hosts of the guests have too."""

    directory: Path
    megabytes: int = 48
    """The memory of a guest, which also holds its file system."""

    @property
    def kernel(self) -> Path:
        """Linux with cman built in."""
        return self.directory / KERNEL

    @property
    def initramfs(self) -> Path:
        """The whole file system."""
        return self.directory / "initramfs"


def named_directory(*contents: str) -> Path:
    """The directory with the kernel, the compiler and `contents`."""
    files = (KERNEL, COMPILER, *contents)
    name = os.environ.get(VARIABLE)
    if not name or not all(Path(name, file).exists() for file in files):
        raise LaboratoryError(f"set {VARIABLE} to a directory with {', '.join(files)}: see live-kernels.md")
    if not (shutil.which(QEMU) and shutil.which("cpio")):
        raise LaboratoryError("the guests need the packages qemu-system-x86 and cpio")
    return Path(name).resolve()


def build(directory: Path) -> Image:
    """Fills `directory`."""
    source = named_directory(*TOOLS)
    image = Image(directory)
    root = directory / "root"
    add_programs(root)
    for tool in TOOLS:
        shutil.copy(source / tool, root / "bin")
    pack(root, image)
    return image


def add_programs(root: Path, *others: Path) -> None:
    """Compiles the laboratory's programs and `others` into a guest's file system."""
    for path in ("bin", "dev", "etc", "proc", "var/run"):
        (root / path).mkdir(parents=True, exist_ok=True)
    for program in (*GUEST.glob("*.c"), *others):
        must(named_directory() / COMPILER, "-O1", "-Wall", "-Werror", "-o", root / "bin" / program.stem, program)
    (root / "bin/init").rename(root / "init")


def pack(root: Path, image: Image) -> None:
    """Writes the files of an image."""
    shutil.copy(named_directory() / KERNEL, image.kernel)
    names = "".join(f"{path.relative_to(root)}\n" for path in sorted(root.rglob("*")))
    with image.initramfs.open("wb") as archive:
        subprocess.run(
            ["cpio", "--quiet", "-o", "-H", "newc"], input=names.encode(), stdout=archive, cwd=root, check=True
        )
