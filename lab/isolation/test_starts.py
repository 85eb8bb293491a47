"""Test starts with the real agents on Debian 13 with systemd. The node also plays the one that has the storage."""

import tempfile
import unittest
from pathlib import Path

from lab.harness import REPOSITORY, Host, Laboratory, run
from lab.isolation import request
from lab.isolation.request import MOUNT
from lab.migration import installation, systemd
from lab.migration.storage.configuration import PROGRAMS

SAMPLER = REPOSITORY / "Sources/Upgrade/CmanTools/sample.py"
ADDRESS = "10.83.0.100"
TIMEOUT = 120
DATABASE = f"""
sed -i 's|^postgres:.*|postgres:x:26:26::/:/bin/sh|' /etc/passwd
install -d -o postgres {MOUNT} /run/postgresql
runuser -u postgres -- {PROGRAMS}/initdb --no-sync --no-locale --wal-segsize=1 {MOUNT}/pg
echo "listen_addresses = '*'" >> {MOUNT}/pg/postgresql.conf
truncate -s 1T {MOUNT}/pg/base/1/huge {MOUNT}/dump
"""
GREETER = """
import itertools, socket, sys
server = socket.create_server(("", 21))
for text in itertools.chain(sys.argv[1].split(","), itertools.repeat("220 ready")):
    with server.accept()[0] as client:
        client.sendall(text.replace("/", "\\r\\n").encode() + b"\\r\\n")
"""


class TestStarts(unittest.TestCase):
    host: Host

    @classmethod
    def setUpClass(cls) -> None:
        work = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        installed = installation.install(work / "installed", None)
        laboratory = cls.enterClassContext(Laboratory(work / "lab"))
        cls.host = laboratory.add_host("node1", 1, [["10.83.0.1/24"]])
        cls.host.boot(installation.with_applications(installed, installation.system(installed, None)))
        systemd.boot(cls.host, [])

    def shell(self, script: str, *arguments: str) -> str:
        output = self.host.run("sh", "-ec", script, *arguments, timeout=TIMEOUT)
        self.assertEqual(output.code, 0, output.errors)
        return output.text

    def ask(self, line: str) -> str:
        before = self.host.changed_files()
        output = run([*self.host.enter, "ringbridge", *request.AGENT], line)
        self.assertEqual(self.host.changed_files(), before)
        self.assertEqual(list(self.host.path("/run").glob("ringbridge-*")), [])
        return request.result(output.text + output.errors)

    def init_script(self, name: str, start: str, stop: str = ":") -> str:
        """Returns its primitive. Its status and its stop always succeed."""
        path = self.host.path(f"/etc/init.d/{name}")
        path.write_text(f'#!/bin/sh\n[ "$1" != stop ] || {stop}\n[ "$1" = start ] || exit 0\n{start}\n')
        path.chmod(0o755)
        return request.primitive(f"lsb:{name}")

    def script(self, start: str, *ports: int) -> str:
        return self.ask(request.line(self.init_script("app", start), ADDRESS, ports))

    def test_a_script_has_until_its_first_monitor_to_write_its_pid_file(self) -> None:
        path = self.host.path("/etc/init.d/late")
        actions = "start) (sleep 1; : > /run/late.pid) & ;; stop) rm /run/late.pid ;; *) [ -e /run/late.pid ] || exit 3"
        path.write_text(f"#!/bin/sh\ncase $1 in {actions} ;; esac\n")
        path.chmod(0o755)
        plain = request.primitive("lsb:late")
        monitor = '<operations><op name="monitor" start-delay="30s"/></operations></primitive>'
        self.assertIn("passed", self.ask(request.line(plain.replace("</primitive>", monitor), ADDRESS)))
        self.assertIn("the monitor of late exits with 3", self.ask(request.line(plain, ADDRESS)))

    def test_a_second_sample_spares_the_files_of_the_prerequisite(self) -> None:
        self.shell(f"mkdir -p {MOUNT}; echo sampled > {MOUNT}/state")
        sample = self.shell(f'python3 -c "$0" "" {MOUNT}', SAMPLER.read_text()).split()[0]
        first = self.init_script("base", f"sed -i s/sampled/started/ {MOUNT}/state")
        second = self.init_script("app", f"grep started {MOUNT}/state")
        self.assertRegex(self.ask(request.line(second, ADDRESS, sample=sample, prerequisite=first)), "^passed")

    def test_mysql_8_excuses_only_its_own_service(self) -> None:
        self.shell(f"mkdir -p {MOUNT}/mysql; touch {MOUNT}/mysql/mysql.ibd")
        self.addCleanup(self.shell, f"rm -r {MOUNT}/mysql")
        broken = self.init_script("app", "exit 1")
        # The sampler itself plays the server that works in the directory.
        sampling = f'cd {MOUNT}/mysql; python3 -c "$0" "$1" {MOUNT}; :'
        for server, verdict in (("httpd", "^failed"), ("python3", "^unsuited . MySQL 8")):
            sample = self.shell(sampling, SAMPLER.read_text(), server).split()[0]
            self.assertRegex(self.ask(request.line(broken, ADDRESS, sample=sample)), verdict)

    def test_a_sound_database_passes(self) -> None:
        self.shell(DATABASE)
        sample = self.shell(f'python3 -c "$0" postgres {MOUNT}', SAMPLER.read_text()).split()[0]
        agent = request.primitive(
            "ocf:heartbeat:pgsql", pgctl=f"{PROGRAMS}/pg_ctl", psql=f"{PROGRAMS}/psql", pgdata=f"{MOUNT}/pg"
        )
        self.assertRegex(self.ask(request.line(agent, ADDRESS, [5432], sample)), "^passed.*the real data")

    def test_a_directory_that_a_reboot_removes_fails_with_its_cause(self) -> None:
        self.shell("mkdir /run/orders")
        result = self.script("touch /etc/written /run/orders/pid")
        self.assertRegex(result, "^failed . the start of app exits with 1.*/run/orders will be gone after a reboot")

    def test_a_silent_port_fails_with_the_new_lines_of_the_log(self) -> None:
        self.shell("echo 'error: an old one' > /var/log/app.log")
        result = self.script("echo 'error: no licence for password=hunter2' >> /var/log/app.log", 80)
        self.assertRegex(result, r"^failed . [\d.]+:80 does not answer.*/var/log/app.log: error: no licence")
        self.assertNotRegex(result, "an old one|hunter2")

    def test_a_copy_of_the_data_is_used_and_not_changed(self) -> None:
        copy = f"/var/lib/ringbridge-test-data{MOUNT}"
        self.shell(f"mkdir -p {copy}; echo kept > {copy}/file")
        self.addCleanup(self.shell, f"rm -r {copy}")
        self.assertRegex(self.script(f"grep kept {MOUNT}/file && echo changed > {MOUNT}/file"), "^passed")
        self.assertEqual(self.shell(f"cat {copy}/file"), "kept\n")

    def test_a_greeting_that_is_an_error_fails(self) -> None:
        self.host.path("/etc/greet").write_text(GREETER)
        for text, verdict in (
            ("220 version 3", "^passed"),
            ("421 starting,421 starting", "^passed"),
            ("500 OOPS," * 50, "^failed .*:21 greets with an error . 500 OOPS"),
            ("220-Welcome/421 closed," * 50, "^failed .*:21 greets with an error . 421 closed"),
            ("421 broken,220 ready,421 broken", "^failed .*:21 greets with an error after a good greeting"),
        ):
            script = self.init_script("app", f"python3 /etc/greet '{text}' &", stop="pkill -f etc/greet")
            self.assertRegex(self.ask(request.line(script, ADDRESS, [21], greets=True)), verdict)

    def test_a_sample_keeps_an_id_that_an_old_tarfile_would_spoil(self) -> None:
        self.shell(f"mkdir -p {MOUNT}/nfs; chown 4294967294:16777216 {MOUNT}/nfs")
        sample = self.shell(f'python3 -c "$0" "" {MOUNT}', SAMPLER.read_text()).split()[0]
        script = self.init_script("app", f"[ $(stat -c %u:%g {MOUNT}/nfs) = 4294967294:16777216 ]")
        self.assertRegex(self.ask(request.line(script, ADDRESS, sample=sample)), "^passed")

    def test_a_limit_of_the_isolation_is_no_fault_of_the_service(self) -> None:
        self.assertRegex(self.script("mount -t tmpfs none /mnt"), "^hindered . a test start may not mount")
        self.assertRegex(self.script("bash -c ': > /dev/tcp/192.0.2.1/389'"), "^hindered . .* no other host")

    def test_colours_fail_because_pacemaker_would_lose_the_result(self) -> None:
        self.assertRegex(self.script(r"printf '\033[1;32mOK'"), "^failed . the start of app prints control characters")
        self.assertRegex(self.script(r"printf '\tOK\r\n'"), "^passed")

    def test_a_call_of_systemd_has_no_verdict(self) -> None:
        self.assertRegex(self.script("systemctl start dbus"), "^hindered . it calls systemd")
        self.assertRegex(self.ask(request.line(request.primitive("systemd:dbus"), ADDRESS)), "^unsuited . dbus is a")
