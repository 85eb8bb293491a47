"""Plays scripts on one cluster."""

import time
from collections import defaultdict
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from itertools import count, permutations

from lab.ports.cluster import PortCluster, require
from lab.ports.observations import Observations, Stream
from lab.ports.programs import CmanPrograms
from lab.ports.script import ALL, LEGACY, NODES, Action, Step

MARK_PORT = 99
"""A round is over when all nodes have heard each other on this port."""
STRAGGLER_SECONDS = 0.3
"""The marks can overtake messages for a port without a known listener."""
FLOOD_WINDOW = 200
"""So many short messages fit into the socket of a program."""
STALL_SECONDS = 0.5
LONGEST_EMULATED_JUMP = 33000


class Player:
    """The programs go on while the administrator's commands run."""

    def __init__(self, cluster: PortCluster) -> None:
        self._cluster = cluster
        self._administrator = ThreadPoolExecutor(1)
        self._commands: list[Future[None]] = []
        self._numbers = count()
        self._questions = 0
        for programs in cluster.programs.values():
            programs.bind(MARK_PORT)
        require("the first binds", lambda: all(programs.bound for programs in cluster.programs.values()))

    def play(self, steps: list[Step]) -> Observations:
        """Returns what the programs have observed."""
        self._cluster.observations.clear()
        self._questions = 0
        for step in steps:
            self._perform(step)
            time.sleep(step.pause)
        return defaultdict(list, self._cluster.observations)

    def _perform(self, step: Step) -> None:
        cluster = self._cluster
        match step.action:
            case Action.BIND:
                cluster.programs[step.node].bind(step.port)
                self._send(step)
                require(str(step), lambda: step.port in cluster.programs[step.node].bound, 0.0005)
            case Action.CLOSE:
                cluster.programs[step.node].close(step.port)
            case Action.SEND:
                self._send(step)
            case Action.ASK:
                self._questions += 1
                cluster.programs[step.node].ask(step.port, step.target)
            case Action.JUMP:
                self._jump(step)
            case Action.FLOOD:
                self._flood(step)
            case Action.STALL:
                with cluster.programs[step.target].reading:
                    self._send(replace(step, port=MARK_PORT, target=ALL))
                    time.sleep(STALL_SECONDS)
                self._exchange_marks()
            case Action.SETTLE:
                self._settle()
            case Action.RESTART if cluster.is_bridged:
                self._commands.append(self._administrator.submit(cluster.restart))
            case Action.SWAP if cluster.is_bridged:
                cluster.await_standby()
                self._commands.append(self._administrator.submit(cluster.swap))
            case Action.KILL if cluster.is_bridged:
                cluster.kill()

    def _send(self, step: Step) -> None:
        for _ in range(step.count):
            text = str(next(self._numbers)).ljust(step.length, ".")
            self._cluster.programs[step.node].send(step.port, step.target, text)

    def _jump(self, step: Step) -> None:
        programs = self._cluster.programs[step.node]
        assert isinstance(programs, CmanPrograms)
        self._exchange_marks()
        if self._cluster.is_emulated:
            # It has no MSG_NOACK, and its messages to itself have no numbers. Those to a peer take much longer.
            if step.is_reliable:
                programs.use_numbers(min(step.count, LONGEST_EMULATED_JUMP), sum(LEGACY) - step.node)
        elif step.is_reliable:
            programs.use_numbers(step.count, step.node)
        else:
            programs.broadcast_unreliably(MARK_PORT, str(next(self._numbers)))
            programs.use_numbers(step.count, step.node)
            programs.broadcast_unreliably(MARK_PORT, str(next(self._numbers)))
        self._exchange_marks(f"the broadcasts after node{step.node} had used {step.count} sequence numbers")

    def _flood(self, step: Step) -> None:
        for _ in range(step.count // FLOOD_WINDOW):
            self._send_and_wait(replace(step, port=MARK_PORT, count=FLOOD_WINDOW))
        self._exchange_marks()

    def _send_and_wait(self, step: Step) -> None:
        seen = self._cluster.observations[Stream(step.target, step.port, step.node)]
        total = len(seen) + step.count
        self._send(step)
        require(str(step), lambda: len(seen) >= total)

    def _settle(self) -> None:
        seen = self._cluster.observations
        while self._commands:
            self._commands.pop().result()
        require("all answers", lambda: sum(len(seen[key]) for key in list(seen) if key.is_answer) >= self._questions)
        # Two exchanges, because a program may still have been working off its input during the first.
        self._exchange_marks()
        self._exchange_marks()
        time.sleep(STRAGGLER_SECONDS)

    def _exchange_marks(self, what: str = "the end of a round") -> None:
        seen = self._cluster.observations
        mark = str(next(self._numbers))
        for programs in self._cluster.programs.values():
            programs.send(MARK_PORT, ALL, mark)
        streams = [Stream(node, MARK_PORT, peer) for node, peer in permutations(NODES, 2)]
        what += " with the bridge" if self._cluster.is_bridged else " under cman"
        require(what, lambda: all(mark in reversed(seen[stream]) for stream in streams))
