"""The lines that the kernel and systemd would log. Hosts in namespaces have neither, so the laboratory words them."""

import signal
from collections.abc import Callable
from enum import IntEnum

KERNEL_FACILITY = 0
DAEMON_FACILITY = 3
SIGNALLED = 128
"""A shell reports the end by signal N as this plus N."""


class Severity(IntEnum):
    """As in syslog(3)."""

    ERROR = 3
    WARNING = 4
    NOTICE = 5
    INFO = 6


class HostLog:
    """Serves one boot of a host, in the wording of Linux 6.1 and systemd 252."""

    def __init__(self, add: Callable[[int, str, int, str], None]) -> None:
        """`add` takes a message's priority, program, process id and text."""
        self._add = add

    def kernel(self, text: str, severity: Severity = Severity.INFO) -> None:
        """Logs a line of the kernel."""
        self._add(8 * KERNEL_FACILITY + severity, "kernel", 0, text)

    def systemd(self, text: str, severity: Severity = Severity.INFO) -> None:
        """Logs a line of PID 1."""
        self._add(8 * DAEMON_FACILITY + severity, "systemd", 1, text)

    def booted(self, networks: int) -> None:
        """The first lines of a boot."""
        self.kernel("Linux version 6.1.0-28-amd64 (debian-kernel@lists.debian.org) #1 SMP", Severity.NOTICE)
        self.kernel("Command line: BOOT_IMAGE=/boot/vmlinuz-6.1.0-28-amd64 root=/dev/sda1 ro quiet")
        for network in range(networks):
            self.carrier(network, is_up=True)
        self.systemd("Reached target network-online.target - Network is Online.")

    def carrier(self, network: int, is_up: bool) -> None:
        """A cable is plugged in or pulled."""
        state = "Up 1000 Mbps Full Duplex, Flow Control: RX/TX" if is_up else "Down"
        self.kernel(f"e1000e 0000:0{network + 1}:00.0 eth{network}: NIC Link is {state}")

    def ended(self, unit: str, code: int, is_clean: bool) -> None:
        """The main process of a service has ended with the exit status `code`."""
        if is_clean:
            self.systemd(f"{unit}.service: Deactivated successfully.")
            return
        if code - SIGNALLED in signal.valid_signals():
            number = signal.Signals(code - SIGNALLED)
            manner = f"code=killed, status={number.value}/{number.name.removeprefix('SIG')}"
            result = "signal"
        else:
            manner = f"code=exited, status={code}/{'FAILURE' if code == 1 else 'n/a'}"
            result = "exit-code"
        self.systemd(f"{unit}.service: Main process exited, {manner}", Severity.WARNING)
        self.systemd(f"{unit}.service: Failed with result '{result}'.", Severity.WARNING)
