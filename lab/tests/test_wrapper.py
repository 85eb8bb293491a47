"""ocf:rgmanager:wrapper around agents that start real processes. WrapperTests.swift has the rest."""

import fcntl
import os
import random
import tempfile
import unittest
from pathlib import Path

from lab.cluster.waiting import wait_until
from lab.harness import REPOSITORY, Output, run

WRAPPER = REPOSITORY / "Sources/Upgrade/CmanConversion/Agents/wrapper.sh"
AGENT = """#!/bin/bash
cd "${{0%/*}}"
case $1 in
    meta-data) echo '<resource-agent name="{kind}">' ;;
    start) {start} ;;
    stop) {stop} ;;
    status) {status} ;;
esac
"""
# It holds a lock, has neither the agent's session nor its environment, and ends with the test's directory.
DAEMON = """exec 3> "$OCF_RESKEY_name.lock"; flock 3
setsid -f env -i /bin/sh -c 'while [ -e agent ]; do sleep 0.2 3>&-; done'"""
# Like systemd, it gives the daemon of a unit a control group, and nothing of its caller.
SYSTEMCTL = """#!/bin/bash
cd "${0%/*}"
unit=${!#}
unit=${unit%.service}.service
group=$(< groups)/$unit
echo "$1 $unit" >> requests
case $1 in
    is-enabled) [ ! -e "enabled-$unit" ] || exec echo enabled; echo disabled; exit 1 ;;
    is-active) grep -qs . "$group/cgroup.procs" ;;
    show) echo "Id=$unit"; grep -qs . "$group/cgroup.procs" && echo ActiveState=active || echo ActiveState=inactive ;;
    start)
        mkdir -p "$group"; echo $$ > "$group/cgroup.procs"; echo 50000 > /proc/self/timerslack_ns; ulimit -S -x hard
        exec 3> "${unit%.service}.lock"; flock -n 3 || exit 0
        setsid -f env -i /bin/sh -c 'while [ -e agent ]; do sleep 0.2 3>&-; done' ;;
esac
"""
GROUPS = next((path for path in map(Path, ("/sys/fs/cgroup/unified", "/sys/fs/cgroup")) if path.is_dir()), Path())
XMLLINT = '#!/bin/sh\n[ "$2" != "string(/cluster/@name)" ] || echo lab\n'


class WrapperTests(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.kind = "queue"

    def install(self, name: str, text: str) -> None:
        (self.directory / name).write_text(text)
        (self.directory / name).chmod(0o755)

    def agent(self, start: str = DAEMON, stop: str = "true", status: str = "true") -> None:
        self.install("agent", AGENT.format(kind=self.kind, start=start, stop=stop, status=status))

    def call(self, action: str, service: str = "a", **parameters: str) -> Output:
        values = {"rgmanager_directory": self.directory, "rgmanager_type": self.kind, "name": "jobs", **parameters}
        variables = [f"OCF_RESKEY_{name}={value}" for name, value in values.items()]
        variables += [f"HA_RSCTMP={self.directory}", f"HA_LOGDIR={self.directory}/log"]
        variables += [f"OCF_RESOURCE_INSTANCE={service}", f"PATH={self.directory}:/usr/bin:/bin"]
        return run(["env", *variables, "bash", str(WRAPPER), action])

    def codes(self, *actions: str) -> list[int]:
        return [self.call(action).code for action in actions]

    def daemon_runs(self, name: str = "jobs") -> bool:
        with (self.directory / f"{name}.lock").open() as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def install_systemd(self) -> None:
        if not os.access(GROUPS / "cgroup.procs", os.W_OK):
            self.skipTest("this needs control groups of version 2, and root")
        groups = Path(tempfile.mkdtemp(dir=GROUPS))
        (self.directory / "groups").write_text(str(groups))
        self.install("systemctl", SYSTEMCTL)

        def remove_groups() -> None:
            (self.directory / "agent").unlink()
            wait_until(lambda: "populated 0" in (groups / "cgroup.events").read_text(), 30)
            for group in (*groups.glob("*.service"), groups):
                group.rmdir()

        self.addCleanup(remove_groups)

    def test_a_stop_ends_the_daemon_that_its_agent_misses_and_no_other(self) -> None:
        self.agent()
        self.call("start", "b", name="other")
        self.assertEqual(self.codes("start", "stop", "monitor"), [0, 0, 7])
        self.assertEqual([self.daemon_runs(), self.daemon_runs("other")], [False, True])

    def test_a_daemon_may_lose_its_limits_instead_of_its_environment(self) -> None:
        self.agent(start=f"ulimit -S -x hard; {DAEMON.replace('env -i', '')}")
        self.assertEqual(self.codes("start", "stop"), [0, 0])
        self.assertFalse(self.daemon_runs())

    @unittest.skipUnless(os.geteuid() == 0, "su needs root")
    def test_a_daemon_may_lose_both_as_with_su(self) -> None:
        loop = 'cd "$0"; exec 3> "$1.lock"; flock 3; setsid -f sh -c "while [ -e agent ]; do sleep 0.2 3>&-; done"'
        self.agent(start=f'ulimit -S -x hard; su - root -s /bin/sh -c \'{loop}\' -- "$PWD" "$OCF_RESKEY_name"')
        self.call("start", "b", name="other")
        self.assertEqual([self.call("start").code, self.daemon_runs()], [0, True])
        self.assertEqual(self.call("stop").code, 0)
        self.assertEqual([self.daemon_runs(), self.daemon_runs("other")], [False, True])

    def test_two_resources_never_have_the_same_slack(self) -> None:
        self.agent(start="cat /proc/self/timerslack_ns >> slacks")
        self.call("start")
        (claim,) = (self.directory / "rgmanager-wrapper").glob(".slack.*")
        claim.unlink()
        claim.symlink_to("queue:other")
        self.codes("start", "start")
        first, second, third = (self.directory / "slacks").read_text().split()
        self.assertEqual([first == second, second == third], [False, True])

    def test_a_stop_ends_the_unit_that_the_start_has_started_and_no_other(self) -> None:
        self.install_systemd()
        (self.directory / "enabled-boot.service").touch()
        starts = "; ".join(f"systemctl start {unit}" for unit in ("boot", "running", '"$OCF_RESKEY_name"'))
        # Another resource starts its unit meanwhile.
        self.agent(start=f"{starts}; systemctl is-active other || bash elsewhere")
        self.install("elsewhere", "systemctl start other")
        run(["bash", "-c", f"{self.directory}/systemctl start running &> /dev/null"])
        self.assertEqual(self.codes("start", "stop"), [0, 0])
        self.assertEqual([self.daemon_runs(name) for name in ("jobs", "boot", "running", "other")], [0, 1, 1, 1])
        self.assertIn("stop jobs.service\n", (self.directory / "requests").read_text())

    def test_a_unit_is_found_in_any_command_that_starts_it_and_among_any_bytes(self) -> None:
        self.kind = "script"
        self.agent(start="true")
        self.install("systemctl", '#!/bin/bash\n[ "$1" != is-active ] || echo "$3" >> "${0%/*}/asked"; exit 3')
        starting = ["/bin/systemctl --no-block start {} 2>&1", 'systemctl "$1" {}', "start) service {} start;;"]
        starting += ["systemd-run --unit={} /bin/tilld", "systemd-run -u {} tilld", "$control restart {} || exit"]
        others = ["# systemctl start no", "systemctl is-active no", "service no status", "systemctl stop no; start no"]
        for seed in range(20):
            chance = random.Random(seed)
            command = chance.choice(starting).format(chance.choice(("till@1", '"$name@1"', "${name}@1")))
            lines = ["", "name=till", "control=/bin/systemctl", *chance.sample([command, *others], 5), ""]
            script = self.directory / "script"
            script.write_bytes(chance.randbytes(300) + "\n".join(lines).encode() + chance.randbytes(300))
            (self.directory / "asked").write_text("")
            self.assertEqual(self.call("start", file=str(script)).code, 0, seed)
            self.assertEqual((self.directory / "asked").read_text(), "till@1\n", seed)

    def test_a_stop_fails_while_the_daemon_runs(self) -> None:
        self.agent(start=f"trap '' TERM; {DAEMON}")
        self.call("start")
        stop = self.call("stop", CRM_meta_timeout="1000")
        self.assertRegex(stop.errors, r"outlive the stop .*: \d+")
        self.assertEqual([stop.code, self.call("monitor").code], [1, 0])

    def test_a_daemon_stays_for_another_service_or_on_request(self) -> None:
        self.agent(start=f"[ ! -e jobs.lock ] || exit 0; {DAEMON}")
        self.call("start")
        self.call("start", "b")
        self.assertEqual([self.call("stop").code, self.call("stop", "b", rgmanager_leftovers="keep").code], [0, 0])
        self.assertTrue(self.daemon_runs())

    def test_a_start_waits_for_a_slow_server(self) -> None:
        self.kind = "mysql"
        self.agent(start=f"{DAEMON}; false", status="! mkdir asked")
        self.assertEqual(self.codes("start", "monitor"), [0, 0])

    def test_a_server_that_never_started_does_not_block_its_service(self) -> None:
        self.kind = "mysql"
        self.agent(start="false", stop="false", status="false")
        self.assertEqual(self.codes("start", "stop", "monitor"), [1, 0, 7])
        self.agent(start="true", stop="false")
        self.assertEqual(self.codes("start", "stop"), [0, 1])

    def test_a_failed_stop_stands_if_the_processes_are_not_checked(self) -> None:
        self.kind = "mysql"
        self.agent(start="true", stop="false", status="false")
        self.call("start")
        self.assertEqual(self.call("stop", rgmanager_leftovers="keep").code, 1)
        self.assertEqual(self.call("stop").code, 0)

    def test_an_init_script_is_kept_from_systemd(self) -> None:
        check = '[ -n "$SYSTEMCTL_SKIP_REDIRECT" ]'
        self.agent(check, check, check)
        self.assertEqual(self.codes("start", "monitor", "status", "stop"), [0, 0, 0, 0])

    def test_an_agent_has_the_tools_of_rhel5(self) -> None:
        self.install("xmllint", XMLLINT)
        self.install("services.xml", "")
        calls = "ccs_test connect && ccs_test get 1 /cluster/@name && ! ccs_test get 1 /none && ccs_test disconnect 1"
        self.agent(start=f"({calls}) > answers 2>&1; clulog -p 1 -s 3 'no spool'; false")
        self.assertEqual(self.call("start").errors, "ocf-exit-reason:start of agent failed: no spool\n")
        self.assertEqual(
            (self.directory / "answers").read_text(),
            "Connect successful.\n Connection descriptor = 1\nGet successful.\n Value = <lab>\n"
            "ccs_get failed: No data available\nDisconnect successful.\n",
        )
