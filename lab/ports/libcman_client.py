"""Programs on a real cman daemon, with the commands and events of `ringbridge node --json`. Takes libcman's path."""

import ctypes
import json
import os
import select
import sys
from ctypes import CFUNCTYPE, c_int, c_uint8, c_void_p

DISPATCH_ALL = 1
REASON_PORTCLOSED = 0
MSG_NOACK = 0x010000


def _report(event: str, **details: object) -> None:
    print(json.dumps({"event": event, **details}), flush=True)


def _received(_handle: int, port: int, data: int, size: int, _source_port: int, node: int) -> None:
    _report("message", port=port, text=ctypes.string_at(data, size).decode(errors="replace"), **{"from": node})


def _notified(_handle: int, port: int, reason: int, node: int) -> None:
    if reason == REASON_PORTCLOSED:
        _report("port-closed", node=node, port=port)


# libcman keeps only their addresses, so these objects must live as long as the program.
ON_DATA = CFUNCTYPE(None, c_void_p, c_void_p, c_void_p, c_int, c_uint8, c_int)(_received)
ON_EVENT = CFUNCTYPE(None, c_void_p, c_void_p, c_int, c_int)(_notified)


def _obey(cman: ctypes.CDLL, handles: dict[str, c_void_p], words: list[str]) -> None:
    match words:
        case ["listen", port]:
            handles[port] = c_void_p(cman.cman_init(c_void_p(int(port))))
            cman.cman_start_notification(handles[port], ON_EVENT)
            cman.cman_start_recv_data(handles[port], ON_DATA, int(port))
        case ["close", port]:
            cman.cman_finish(handles.pop(port))
        case ["send", port, node, text]:
            cman.cman_send_data(handles[port], text.encode(), len(text), 0, int(port), int(node.replace("all", "0")))
        case ["noack", port, text]:
            cman.cman_send_data(handles[port], text.encode(), len(text), MSG_NOACK, int(port), 0)
        case ["burst", count, port, node, text]:
            # On the first handle and with MSG_NOACK, so that the daemon neither reorders nor queues them.
            arguments = (next(iter(handles.values())), text.encode(), len(text), MSG_NOACK, int(port), int(node))
            for _ in range(int(count)):
                cman.cman_send_data(*arguments)
        case ["probe", node, port]:
            # On a bound handle, libcman would put messages and closes that arrive meanwhile out of order.
            handle = c_void_p(cman.cman_init(None))
            answer = cman.cman_is_listening(handle, int(node), int(port))
            cman.cman_finish(handle)
            _report("listener", node=int(node), port=int(port), listening=None if answer < 0 else bool(answer))


def main(library: str) -> None:
    """Runs until its input ends."""
    cman = ctypes.CDLL(library)
    cman.cman_init.restype = c_void_p
    handles: dict[str, c_void_p] = {}
    commands = os.fdopen(0, "rb", buffering=0)
    while True:
        ready, _, _ = select.select([0, *map(cman.cman_get_fd, handles.values())], [], [])
        for handle in handles.values():
            cman.cman_dispatch(handle, DISPATCH_ALL)
        if 0 in ready:
            if not (line := commands.readline()):
                return
            _obey(cman, handles, line.decode().split())


if __name__ == "__main__":
    main(sys.argv[1])
