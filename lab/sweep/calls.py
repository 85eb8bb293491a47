"""A start of a program, its answer, and the ways in which it can break."""

import enum
import re
from dataclasses import dataclass, replace

WORKSTATION = "workstation"
NOTICE = "NOTICE: this system is not registered\n"
VARYING = re.compile(r"(?<=ringbridge)(-check)?\.\w{6}|(?<!node)\d+|(?<=--xml-text=).*|\n.*", re.DOTALL)
"""Temporary names, process ids, versions, and the bodies of documents and scripts."""
NAME_LENGTH = 200


class Mode(enum.IntEnum):
    ANSWER = 0
    RUN = 1
    RUN_SILENTLY = 2


@dataclass(frozen=True)
class Reply:
    text: str = ""
    status: int = 0
    errors: str = ""
    mode: Mode = Mode.ANSWER

    def encode(self) -> bytes:
        return bytes([self.mode, self.status]) + f"{self.errors}\0{self.text}\0".encode()


DONE = Reply()
RUN = Reply(mode=Mode.RUN)


def failure(message: str, status: int = 1) -> Reply:
    return Reply(status=status, errors=f"{message}\n")


@dataclass(frozen=True)
class Call:
    host: str
    path: str
    cib_file: str
    words: list[str]

    @property
    def tool(self) -> str:
        return self.path.rpartition("/")[2]

    @property
    def line(self) -> str:
        """What the judge sees. A tool that works on a copy of the CIB changes nothing."""
        return " ".join([f"{self.host}:", *["on a copy,"] * bool(self.cib_file), self.tool, *self.words])

    @property
    def name(self) -> str:
        """The same for this call in every run."""
        return VARYING.sub("#", self.line)[:NAME_LENGTH]


class Breakage(enum.Enum):
    MISSING = "is missing"
    FAILS = "fails"
    HANGS = "hangs"
    SILENT = "prints nothing"
    NOTICE = "prints a notice"

    def distort(self, reply: Reply) -> Reply:
        """For the two that let the tool do its work. Both keep its exit status."""
        if self is Breakage.NOTICE:
            return replace(reply, text=NOTICE + reply.text, errors=NOTICE + reply.errors)
        return Reply(status=reply.status, mode=Mode.RUN_SILENTLY if reply.mode is Mode.RUN else Mode.ANSWER)


@dataclass(frozen=True)
class Fault:
    """Only one call of the tool breaks, because another one could close the gate first, and hide a hole."""

    call: Call
    breakage: Breakage

    def __str__(self) -> str:
        subject = f"{self.call.host}: {self.call.tool}" if self.breakage is Breakage.MISSING else self.call.name
        return f"`{subject}` {self.breakage.value}"
