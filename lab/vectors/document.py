"""The JSON files (docs/schema/vectors-1.json)."""

import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from lab.harness import REPOSITORY
from lab.vectors import case as requirements
from lab.vectors import cman, constructed_cman, constructed_totem
from lab.vectors.case import Case
from lab.vectors.parser import Message, NewReader, parse
from lab.vectors.reader import Flaw, Invalid, Reader
from lab.vectors.security import Envelope, Security, opened

DIRECTORY = REPOSITORY / "vectors"
VERSION = 1
Vector = dict[str, Any]


def path_of(dialect: str) -> Path:
    return DIRECTORY / f"{dialect}.json"


def load(dialect: str) -> list[Vector]:
    vectors: list[Vector] = json.loads(path_of(dialect).read_text())["vectors"]
    return vectors


def security_of(vector: Vector) -> Security | None:
    if not (found := vector.get("security")):
        return None
    return Security(Envelope(found["envelope"]), found["cipher"], found["hash"], bytes.fromhex(found["key"]))


def case_of(vector: Vector) -> Case:
    origin = vector["origin"]
    frame = (origin["fixture"], origin["frame"]) if origin["kind"] == "recorded" else None
    datagram = bytes.fromhex(vector["datagram"])
    return Case(vector["id"], vector["comment"], datagram, vector["byte_order"], security_of(vector), frame=frame)


def read(dialect: str, case: Case, reader: NewReader = Reader) -> list[Message] | Flaw:
    try:
        return parse(dialect, case.datagram, case.security, case.order, reader)
    except Invalid as error:
        return error.flaw


def constructed(dialect: str) -> Iterator[Case]:
    return constructed_cman.cases(dialect) if dialect in cman.DIALECTS else constructed_totem.cases(dialect)


def requirements_of(dialect: str, case: Case, messages: list[Message]) -> list[str]:
    ids = [case.requirements]
    if messages:
        ids.append(requirements.OF_DIALECT[dialect])
    if case.security and case.security.hash != "none":
        ids.append(requirements.OF_ENVELOPE.get(case.security.envelope, "TOTEM-2.3-1"))
    is_kernel = dialect in cman.DIALECTS
    for name, fields, _ in messages:
        ids.append((requirements.OF_KERNEL_MESSAGE if is_kernel else requirements.OF_TOTEM_MESSAGE).get(name, ""))
        ids += (found for field, found in requirements.OF_FIELD.items() if field in fields)
        ids += (f"{stem}{fields[key[1]]}" for key, stem in requirements.OF_KERNEL_VALUE.items() if key[0] == name)
        if case.order == "big" and not is_kernel:
            ids.append("SRP-9-1")
    return sorted(set(" ".join(ids).split()))


def vector_of(dialect: str, case: Case) -> Vector:
    result = read(dialect, case)
    flaw, messages = (result, []) if isinstance(result, Flaw) else (None, result)
    if flaw != case.flaw:
        raise ValueError(f"{dialect} {case.id} should be {case.flaw or 'valid'}, but is {flaw or 'valid'}")
    origin: Vector = {"kind": "constructed"}
    if case.frame:
        origin = {"kind": "recorded", "fixture": case.frame[0], "frame": case.frame[1]}
    vector = {
        "id": case.id,
        "comment": case.comment,
        "origin": origin,
        "requirements": requirements_of(dialect, case, messages),
        "byte_order": case.order,
        "datagram": case.datagram.hex(),
    }
    if case.security:
        vector["security"] = case.security._asdict() | {"key": case.security.key.hex()}
        if flaw != Flaw.ENVELOPE:
            vector["plaintext"] = opened(case.security, case.datagram).hex()
    if flaw:
        return vector | {"valid": False, "flaw": flaw}
    own, *carried = ({"message": name, "fields": fields} for name, fields, _ in messages)
    return vector | {"valid": True, **own, "carries": carried}


def text_of(dialect: str, cases: Iterable[Case]) -> str:
    """Each key of a vector has a line of its own, so that a diff shows what has changed."""
    vectors = (
        ",\n".join(f"   {json.dumps(key)}: {json.dumps(value)}" for key, value in vector_of(dialect, case).items())
        for case in cases
    )
    head = f'{{\n "format": "ringbridge-vectors",\n "version": {VERSION},\n "dialect": "{dialect}",\n "vectors": [\n'
    return head + ",\n".join(f"  {{\n{vector}\n  }}" for vector in vectors) + "\n ]\n}\n"
