"""Asks the kernel of a new system whether any rule refuses packets for the system itself."""

import re
import subprocess
from typing import Dict, List, Tuple

# By table and chain.
Chains = Dict[Tuple[str, str], str]
REFUSAL = re.compile(r"\b(drop|reject|DROP|REJECT)\b")
JUMP = re.compile(r"(?:\bjump|\bgoto|-j|-g) (\S+)")
# What stands in quotes is a comment, or the prefix of a log.
QUOTED = re.compile(r'"[^"]*"')


def output(command: List[str]) -> str:
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, timeout=20, check=False)
    except (OSError, subprocess.TimeoutExpired):
        return ""
    return QUOTED.sub("", done.stdout.decode("latin-1"))


def chains_of_nft(text: str) -> Chains:
    chains = {}  # type: Chains
    table = chain = ""
    for line in text.splitlines():
        words = line.split()
        if words[:1] == ["table"]:
            table, chain = " ".join(words[1:3]), ""
        elif words[:1] == ["chain"] and words[1:]:
            chain = words[1]
        elif chain:
            chains[table, chain] = chains.get((table, chain), "") + line.replace(",", " ") + "\n"
    return chains


def chains_of_iptables(text: str) -> Chains:
    chains = {}  # type: Chains
    table = ""
    for line in text.splitlines():
        if line.startswith("*"):
            table = line
        found = re.match(r"(?::|-A )(\S+)", line)
        if found:
            hook = "hook input " if found.group(1) in ("INPUT", "PREROUTING") else ""
            chains[table, found.group(1)] = chains.get((table, found.group(1)), "") + hook + line + "\n"
    return chains


def refuses_input(chains: Chains) -> bool:
    """The rules of a container runtime refuse only what the system forwards."""
    reached = [key for key, rules in chains.items() if re.search(r"\bhook (input|prerouting|ingress)\b", rules)]
    for table, chain in reached:
        targets = [(table, name) for name in JUMP.findall(chains[table, chain])]
        reached.extend(key for key in sorted(set(targets)) if key in chains and key not in reached)
    return any(REFUSAL.search(chains[key]) for key in reached)


def is_active() -> bool:
    if refuses_input(chains_of_nft(output(["nft", "list", "ruleset"]))):
        return True
    return refuses_input(chains_of_iptables(output(["iptables-save"])))
