"""Gives a test start the node's interfaces, addresses and kernel settings, without any link to the outside."""

import contextlib
import json
from typing import Iterable, List, Sequence, Tuple

from .system import Fields, run, text_of

# A new namespace resets these, and servers depend on them.
SETTINGS = (
    "net/ipv4/ip_nonlocal_bind net/ipv6/ip_nonlocal_bind net/ipv4/ip_unprivileged_port_start net/ipv6/bindv6only "
    "net/ipv6/conf/default/disable_ipv6 net/ipv6/conf/lo/disable_ipv6 net/core/somaxconn "
    "kernel/shmmax kernel/shmall kernel/shmmni kernel/sem kernel/msgmax kernel/msgmnb kernel/msgmni"
).split()
FIRST_RANDOM_PORT = 32768


def listeners() -> List[Tuple[str, int]]:
    """Those of TCP. The address `*` stands for both families."""
    endpoints = [line.split()[3].rpartition(":") for line in run("ss", "-Hltn").splitlines()]
    return [(address.partition("%")[0].strip("[]"), int(port)) for address, _, port in endpoints]


def describe() -> Fields:
    return {
        "interfaces": json.loads(run("ip", "-json", "address")),
        "routes": json.loads(run("ip", "-json", "route") or "[]"),
        "settings": {name: text_of("/proc/sys/" + name) for name in SETTINGS},
        "listeners": listeners(),
    }


def imitate(node: Fields, floating: Sequence[str]) -> None:
    """Both ends of each veth pair stay in the sandbox. The agents add the addresses in `floating` themselves."""
    for name, value in node["settings"].items():
        with contextlib.suppress(OSError), open("/proc/sys/" + name, "w") as file:
            file.write(value)
    run("ip", "link", "set", "lo", "up")
    for index, interface in enumerate(node["interfaces"]):
        name = interface["ifname"]
        if "UP" not in interface["flags"]:
            continue
        if name != "lo":
            peer = f"nowhere{index}"
            # Some modules give each namespace a device such as tunl0. Any other failure shows in the next command.
            run("ip", "link", "add", "name", name, "type", "veth", "peer", "name", peer, may_fail=True)
            run("ip", "link", "set", "dev", name, "up")
            run("ip", "link", "set", "dev", peer, "arp", "off", "up", may_fail=True)
        for address in interface.get("addr_info", []):
            if address["scope"] == "global" and address["local"] not in floating:
                option = ["nodad"] if address["family"] == "inet6" else ["broadcast", "+"]
                text = f"{address['local']}/{address['prefixlen']}"
                run("ip", "address", "add", text, "dev", name, *option, may_fail=True)
    # IPaddr2 chooses its interface by these routes. Without a gateway, a connection elsewhere fails at once.
    for route in node["routes"]:
        if route.get("scope") == "link" and route.get("protocol") != "kernel" and "dev" in route:
            run("ip", "route", "add", route["dst"], "dev", route["dev"], may_fail=True)


def taken_ports(own: Iterable[Tuple[str, int]], node: Fields) -> List[int]:
    """The ports of `own` that a program on the node has already."""

    def covers(wide: str, other: str) -> bool:
        return wide in ("*", other, "::" if ":" in other else "0.0.0.0")

    taken = {
        port
        for address, port in own
        for other, number in node["listeners"]
        if port == number < FIRST_RANDOM_PORT and (covers(address, other) or covers(other, address))
    }
    return sorted(taken)
