"""The decisions of the shipped hooks that no cluster of lab.patching reaches."""

import os
import subprocess
import tempfile
import unittest

from lab.harness import REPOSITORY

# As yum 3.4 lays it out: a wrapped row, an obsoleted package, an old kernel, and a section that is no change.
YUM = """\
Dependencies Resolved

================================================================================
 Package          Arch       Version                  Repository           Size
================================================================================
Installing:
 kernel           x86_64     3.10.0-1160.el7          updates              50 M
 new-name         noarch     2-1                      updates             1.0 k
     replacing  old.name.noarch 1-1
Updating:
 a-package-with-a-long-name
                  x86_64     1:2.0-1.el7              updates             300 k
Removing:
 kernel           x86_64     3.10.0-957.el7           @anaconda            63 M
Skipped (dependency problems):
 broken           x86_64     2-1                      updates              10 k

Transaction Summary
================================================================================
Total download size: 1.5 M
Exiting on user command
"""


def call(script, system="ID=debian VERSION_ID=12", hooks="patch", **variables):
    """Runs `script` here, among the hooks' functions, with the assignments in `system` as os-release."""
    prelude = f'. "${{0%/*}}/common.sh"; {system}; os_release() {{ echo "${{!1:-}}"; }}; cache=$PWD\n'
    with tempfile.TemporaryDirectory() as directory:
        result = subprocess.run(
            ["bash", "-c", prelude + script, REPOSITORY / "packaging/hooks" / hooks / "hook", "node1", "root@node1"],
            env={"PATH": os.defpath, **variables},
            cwd=directory,
            capture_output=True,
            text=True,
            check=False,
        )
    return result.returncode, result.stdout + result.stderr


class ShippedHookTests(unittest.TestCase):
    def test_the_package_manager_follows_os_release(self):
        systems = {
            "ID=linuxmint ID_LIKE='ubuntu debian'": "apt",
            "ID=ol": "dnf",
            "ID=sles_sap": "zypper",
            "ID=opensuse-leap ID_LIKE='suse opensuse'": "zypper",
        }
        for system, manager in systems.items():
            self.assertEqual(call("package_manager", system), (0, f"{manager}\n"))
        code, text = call("manager refresh", "ID=arch")
        self.assertEqual(code, 1)
        self.assertIn("node1 runs arch", text)

    def test_updates_reach_no_other_release(self):
        cases = [
            ("ID=rhel VERSION_ID=9.2", "rhel-9.4", 0),
            ("ID=rhel VERSION_ID=8.10", "rhel-9", 1),
            ("ID=sles VERSION_ID=15.6", "sles-15", 0),
            ("ID=sles VERSION_ID=15.6", "sles-15.7", 1),
            ("ID=debian VERSION_ID=12", "debian-13", 1),
            ("ID=debian VERSION_ID=12", "", 0),
        ]
        for system, release, code in cases:
            with self.subTest(system=system, release=release):
                self.assertEqual(call("check_release", system, RINGBRIDGE_RELEASE=release)[0], code)

    def test_the_table_of_yum(self):
        script = 'yum() { echo "$YUM"; return 1; }; rpm() { echo 1:1.0-1.el7; }; dnf_simulate; cat sizes'
        expected = [
            "kernel - 3.10.0-1160.el7",
            "new-name - 2-1",
            "old.name 1-1 -",
            "a-package-with-a-long-name 1:1.0-1.el7 1:2.0-1.el7",
            "kernel 3.10.0-957.el7 -",
            "1572864 1572864",
        ]
        self.assertEqual(call(script, "ID=rhel VERSION_ID=7.9", YUM=YUM), (0, "\n".join([*expected, ""])))

    def test_an_error_of_dnf_is_no_empty_list(self):
        code, text = call("dnf() { echo 'Error: nothing provides x'; return 1; }; dnf_simulate", "VERSION_ID=9.4")
        self.assertEqual(code, 1)
        self.assertIn("nothing provides x", text)

    def test_apt_may_not_remove_the_cluster(self):
        code, text = call("apt_transaction() { echo 'Remv pacemaker [2.1.5-1]'; }; apt_simulate")
        self.assertEqual(code, 1)
        self.assertIn("apt would remove pacemaker", text)

    def test_zypper_is_repeated_after_its_own_update(self):
        script = "zypper_run() { :; }; zypper_update() { echo run; [ -e once ] || { touch once; return 103; }; }"
        self.assertEqual(call(f"{script}; zypper_install"), (0, "run\nrun\n"))

    def test_directories_on_one_file_system_add_up(self):
        df = "df() { case $1 in *target) echo /;; *) echo 1000;; esac; }"
        self.assertEqual(call(f"{df}; require_space /a 600 /b -900 /c 400")[0], 0)
        self.assertEqual(call(f"{df}; require_space /a 600 /b -900 /c 401")[0], 1)

    def test_arguments_and_settings_stay_data(self):
        script = """health_command=('a  $(b)";'); show() { printf '%s|' "${health_command[@]}" "$@"; }
            script_for show '$(c) *' | bash -s"""
        self.assertEqual(call(script), (0, 'a  $(b)";|$(c) *|'))

    def test_only_debian_changes_its_release(self):
        ubuntu = "ID=ubuntu VERSION_CODENAME=jammy"
        self.assertEqual(call("check_release", ubuntu, "apt", RINGBRIDGE_CODENAME="jammy")[0], 0)
        self.assertEqual(call("check_release", ubuntu, "apt", RINGBRIDGE_CODENAME="noble")[0], 1)

    def test_a_failed_check_does_not_show_its_arguments(self):
        script = "systemctl() { :; }; check_system false --password=secret"
        self.assertEqual(call(script, "ID=rhel"), (1, "Error: the health check 'false' exited with status 1\n"))

    def test_debian_skips_no_release(self):
        for version, code in ((11, 1), (12, 0), (14, 1)):
            system = f"ID=debian VERSION_ID={version}"
            self.assertEqual(call("check_release", system, "apt", RINGBRIDGE_CODENAME="trixie")[0], code)

    def test_updates_that_are_left_out_are_named(self):
        tools = 'apt-mark() { echo tool; }; apt_get() { echo "$TEXT"; }; zypper() { echo "$TEXT"; }'
        script = f'{tools}; dnf() {{ echo "$TEXT"; return 100; }}; echo "bash 1 2" > updates; report_omissions'
        apt = (
            "The following packages have been kept back:\n  ssl tool\nThe following packages will be upgraded:\n  bash"
        )
        for system, text, names in (
            ("debian", apt, "ssl, tool (held)"),
            ("rhel", "\nbash.x86_64  2-1  base\nssl3.0.noarch\n    2-1  base", "ssl3.0"),
            ("sles", '<update-list><update kind="package" name="ssl"/><update name="bash"/>', "ssl"),
        ):
            warning = f"ringbridge-warning node1 leaves out updates that are held or cannot be resolved: {names}\n"
            self.assertEqual(call(script, f"ID={system}", TEXT=text), (0, warning))
        self.assertIn("it is unknown", call("dnf() { return 1; }; touch updates; report_omissions", "ID=rhel")[1])

    def test_a_snapshot_that_is_being_merged_is_waited_for(self):
        tools = """. "${0%/*}/lvm.sh"; system_volumes() { echo vg/root; }; mountpoint() { true; }
            lvs() { [ ! -e merged ] && echo "$ATTRIBUTES"; }; dmsetup() { echo "0 8 $TARGET"; }
            lvchange() { touch merged; }; vgs() { echo 2000000; }"""
        script = f"{tools}; check_snapshots 1M; complete_restoration vg/root; check_snapshots 1M"
        code, text = call(script, hooks="apt", ATTRIBUTES="Owi-aos---", TARGET="snapshot-merge")
        self.assertEqual((code, text.count("is still merging")), (0, 1))
        # An ordinary snapshot, and one whose merge waits for a reboot.
        for attributes in ("owi-aos---", "Owi-aos---"):
            self.assertIn(
                "already exists", call(script, hooks="apt", ATTRIBUTES=attributes, TARGET="snapshot-origin")[1]
            )
