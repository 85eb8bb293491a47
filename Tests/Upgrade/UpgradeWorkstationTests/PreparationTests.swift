import CmanConversion
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeWorkstation

@Suite(.slow, .enabled(if: geteuid() == 0, "the mock systems need root")) struct PreparationTests {
    private static let passwords = "/var/lib/till/passwords.db"
    /// No package of a mock system has /usr.
    private static let alwaysLeftOut = ["/boot.sh", "/opt/unused", "/usr"]

    private func prepare(_ shop: RecordedShop, at place: SourceLocation = #_sourceLocation) throws {
        let answer = try shop.prepare()
        try #require(answer.status == 0, "\(answer.output)", sourceLocation: place)
        #expect(!answer.output.contains(RecordedShop.secret))
    }

    @Test(arguments: ["apt", "dnf"]) func theScriptPreparesABareSystemAndCanBeRepeated(_ manager: String) throws {
        let shop = try RecordedShop(manager: manager)
        try #require(try shop.record() == [:])
        try prepare(shop)
        let new = shop.new
        #expect(try shop.lacks() == [])
        #expect(new["/tmp/found"] == "policy \(manager == "apt" ? 101 : 127), uid 27, 1 list\n")
        #expect(new["/usr/sbin/policy-rc.d"] == nil)
        let installed = Set(new["/tmp/installed"]?.split(separator: "\n") ?? [])
        #expect(installed.isSuperset(of: ["pacemaker", "strace", "hylafax"]))
        #expect(installed.contains(manager == "apt" ? "fence-agents-ipmilan" : "/usr/sbin/fence_ilo4"))
        #expect(
            ["disable -- till.service", #"port="5405" protocol="udp""#].allSatisfy {
                new["/tmp/calls"]?.contains($0) == true
            }
        )
        for path in ["/etc/sysconfig/till", "/etc/rc.d/init.d/functions", "/opt/till/prices", Self.passwords] {
            #expect(try new.must("cat \(path)") == shop.oak[path])
        }
        #expect(new["/etc/fstab"] == "# the new one\n" && new["/opt/unused/file"] == nil)
        #expect(new["/etc/hosts"] == "127.0.0.1 localhost\n10.0.0.2 elm\n10.0.0.9 bank\n")
        #expect(new["/etc/tmpfiles.d/cluster-services.conf"] == "d /run/till 750 till till\n")
        #expect(new["/etc/shadow"]?.contains("ann:$6$") == true && new["/etc/passwd"]?.contains("bob") == false)
        // The holder of a fixed id has moved with its files, and nobody has joined the group sudo.
        let owners = try new.must("id -u ann; id -Gn till; stat -c '%U %a %s' /opt/admins /var/log/till.log")
        #expect(owners == "502\ntill\nadmin 4755 0\ntill 644 0\n")
        try new.must("grep -q 127.0.1.1 /var/lib/cluster-preparation/replaced/*/etc/hosts")
        #expect(try new.must("find /tmp/copy /var/lib/*/prepare.log ! -type l -perm /077") == "")
        try new.must(
            "! grep -rl --exclude=*.tar --exclude=shadow \(RecordedShop.secret) /tmp/copy /var/lib/*/*.log"
        )

        let state = "find /etc /opt /var /tmp/installed -type f ! -name prepare.log -exec cksum {} + | sort"
        let before = try new.must("echo PORTED=yes >> /etc/sysconfig/till; \(state)")
        try prepare(shop)
        #expect(try new.must(state) == before)
    }

    @Test func onlyAToolThatFailsIsHeard() throws {
        let shop = try RecordedShop()
        try #require(try shop.record() == [:])
        try shop.new.must(
            "echo 'seq 500; seq 500 >&2; [ ! -e /full ] || ! echo E: disk full' >> /usr/local/bin/installing"
        )
        try shop.new.must("touch /full")
        let failure = try shop.prepare().output
        #expect(failure.contains("    500\n    E: disk full\n"))
        #expect(failure.split(separator: "\n").count < 30)
        try shop.new.must("rm /full /tmp/installed; put /usr/sbin/sendfax '#!/bin/sh'")
        let output = try shop.prepare().output
        #expect(output.hasSuffix("The system is prepared.\n"))
        #expect(output.split(separator: "\n").count < 10, "\(output)")
        #expect(shop.new["/var/lib/cluster-preparation/prepare.log"]?.contains("\n499\n") == true)
    }

    @Test func theSitesScriptRunsHoweverItIsWrittenAndCopied() throws {
        let shop = try RecordedShop()
        try #require(try shop.record() == [:])
        let (site, directory) = (shop.recorder.store.siteScript.path, shop.recorder.directory(of: "elm"))
        func prepare(after writing: String, copying: String = "cp -r") throws -> ClusterTool.Answer {
            let script = #"\#(writing) && rm -rf "$2" && \#(copying) "$1" "$2""#
            let arguments = ["-c", script, site, directory, "\(shop.new.root)/tmp/copy"]
            _ = try ClusterTool.output(of: "sh", arguments, timeout: .seconds(120))
            return try shop.new.run("sh /tmp/copy/prepare.sh")
        }
        func lacksScript() throws -> Bool { try shop.lacks().contains { $0.contains("site.sh") } }
        try shop.new.must("mv /usr/sbin/fence_ilo4 /opt")
        // With -L, cp follows links as scp does, and otherwise keeps them as tar and rsync do.
        let repair = #"cp /opt/fence_ilo4 /usr/sbin; ls "$RINGBRIDGE_PREPARATION/etc.tar" > /ran-$RINGBRIDGE_NODE"#
        #expect(try prepare(after: #"echo '\#(repair)' >> "$0""#).status == 0)
        #expect(shop.new["/ran-elm"] == "/tmp/copy/etc.tar\n")
        #expect(try shop.lacks() == [])

        let failure = try prepare(after: #"rm "$0"; echo 'echo no luck; false; echo on' > "$0""#, copying: "cp -rL")
        #expect(failure.status == 1)
        #expect(failure.output.contains("FAILED: site.sh has exited with 1"))
        #expect(failure.output.contains("    no luck\nThe system is not prepared"))
        #expect(try lacksScript())

        // The copy has the former script, which the check notices.
        _ = try prepare(after: #"rm "$0"; printf '#!/bin/bash\n[[ 1 ]]' > "$0""#)
        #expect(try lacksScript())
        #expect(try prepare(after: ":").status == 0)
        #expect(try !lacksScript())

        try SmallFile.replace(site, with: Array("true".utf8))
        _ = try shop.later.collectLeftovers(of: "elm")
        #expect(try shop.later.filesLeftBehind().last?.contains("site.sh has not run on elm") == true)
    }

    @Test func theAccountsKeepTheirPasswordFields() throws {
        let shop = try RecordedShop()
        var random = RandomSource(seed: 1)
        let passwords = ["*", "!", "!!", "", "abJnggxhB/yWI", "$1$a$b", "!$6$a$b", "NP"]
        let lines = (passwords + passwords).enumerated().map { index, password in
            let days = (0..<6).map { _ in ["", "0", "30", "15000", "99999"].randomElement(using: &random) ?? "" }
            return (["p\(index)", password] + days + [""]).joined(separator: ":")
        }
        // Only the service's node has the accounts.
        try shop.oak.must(
            """
            for n in $(seq 0 \(lines.count - 1)); do echo p$n:x:$((700 + n)):600::/:/bin/sh; done >> /etc/passwd
            echo 'bare:abJnggxhB/yWI:800:600::/:/bin/sh' >> /etc/passwd
            \(Shell.line(["printf", "%s\\n"] + lines)) >> /etc/shadow; sed -i 's/^root:[*]/root:$1$old/' /etc/shadow
            """
        )
        try shop.new.must("useradd -u 700 p0")
        try #require(try shop.record() == [:])
        #expect(try shop.lacks().count { $0.hasPrefix("p0 has another password field") } == 1)
        try prepare(shop)
        func shadow() -> Set<String> { Set((shop.new["/etc/shadow"] ?? "").split(separator: "\n").map(String.init)) }
        #expect(Set(lines + ["bare:abJnggxhB/yWI:::::::", "root:*:1::::::"]).subtracting(shadow()) == [])
        #expect(try shop.lacks() == [])

        // A password that its user has changed on the new system is no difference, and stays.
        try shop.new.must(#"usermod -L p0; chage -E 7 p4; echo 'p5:$1$own' | chpasswd -e"#)
        try shop.oak.must(#"sed -i 's/^ann:[^:]*/ann:$1$later/' /etc/shadow"#)
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.lacks().map { $0.prefix { $0 != " " } } == ["ann", "p0", "p4"])
        try prepare(shop)
        #expect(try shop.lacks() == [])
        #expect(shadow().contains { $0.hasPrefix("p5:$1$own:") })
    }

    @Test func theAccountsKeepTheirAuthorizedKeys() throws {
        let shop = try RecordedShop()
        for old in [shop.oak, shop.elm] {
            try old.must(
                """
                printf '%s\\n' git:x:700:600::/home/git:/bin/sh eve:x:701:600::/home/eve:/bin/sh >> /etc/passwd
                put /opt/private/file secret; put /home/git/.ssh/id_rsa secret; put /home/git/notes old
                put /home/git/.ssh/authorized_keys 'command="cat /opt/private/file" ssh-rsa AAAA'
                mkdir -p /home/eve/.ssh; ln -s /opt/private/file /home/eve/.ssh/authorized_keys
                chown -R 700 /home/git; chmod 700 /home/git/.ssh; echo 'USERS="git eve"' >> /etc/init.d/till
                """
            )
        }
        try #require(try shop.record() == [:])
        try prepare(shop)
        #expect(shop.new["/home/git/.ssh/authorized_keys"]?.hasSuffix("AAAA\n") == true)
        #expect(shop.new["/home/eve/.ssh/authorized_keys"] == nil)
        #expect(shop.new["/opt/private/file"] == nil && shop.new["/home/git/.ssh/id_rsa"] == nil)
        #expect(try shop.new.must("cd /home/git; stat -c %U . .ssh .ssh/*; stat -c %a .ssh") == "git\ngit\ngit\n700\n")

        try shop.oak.must("echo ssh-rsa BBBB >> /home/git/.ssh/authorized_keys")
        let giver = FileHolder(FileHost("oak", isNew: false), seenAt: 0, recordStart: 0)
        _ = try shop.across.copyFiles(of: "service:till", from: giver, to: FileHost("elm", isNew: true), isLast: true)
        #expect(shop.new["/home/git/.ssh/authorized_keys"]?.hasSuffix("BBBB\n") == true)
    }

    /// A second sshd, whose script also names files of the system.
    @Test func aServicesFilesAmongTheSystemsAreRestoredButReplaceNoPackages() throws {
        let shop = try RecordedShop()
        for old in [shop.oak, shop.elm] {
            try old.must(
                #"""
                put /usr/sbin/sshd '#!/bin/sh'; ln -s sshd /usr/sbin/sshd-drop; ln -s /opt/till /usr/till
                echo 'echo package openssh 1; printf "file  %s\n" /usr/sbin/sshd /etc/ssh /etc/ssh/banner' \
                    >> /usr/local/bin/rpm
                printf '%s\n' '/usr/sbin/sshd-drop -f /etc/ssh/drop/sshd_config' '. /etc/profile.d/till.sh' \
                    'cat /etc/ssh/sshd_config /etc/ssh/ssh_host_dsa_key /etc/ssh/banner /etc/ssh/later' \
                    'cat /usr/till/prices /etc/pam.d/drop /etc/cronos/a /etc/security/keytabs/a' >> /etc/init.d/till
                put /etc/ssh/drop/sshd_config 'HostKey /etc/ssh/drop/key' \
                    'AuthorizedKeysFile /etc/drop-keys/%u /etc/ssh/keys-%u'
                for file in ssh/drop/key ssh/drop/key.pub drop-keys/acme ssh/keys-acme ssh/sshd_config ssh/banner \
                    ssh/later ssh/ssh_host_dsa_key ssh/unnamed profile.d/till.sh pam.d/drop cronos/a security/keytabs/a
                do put /etc/$file old; done
                chmod 700 /etc/ssh/drop
                """#
            )
        }
        try shop.new.must("put /etc/ssh/later new; put /usr/sbin/sshd '#!/bin/sh'")
        try #require(try shop.record() == [:])
        let output = try shop.prepare().output
        let restored = [
            "ssh/drop/key", "ssh/drop/key.pub", "drop-keys/acme", "ssh/keys-acme", "profile.d/till.sh", "cronos/a",
            "security/keytabs/a",
        ]
        #expect(restored.filter { shop.new["/etc/\($0)"] != "old\n" } == [])
        let withheld = ["ssh/sshd_config", "ssh/banner", "ssh/ssh_host_dsa_key", "ssh/unnamed", "pam.d/drop"]
        #expect(withheld.filter { shop.new["/etc/\($0)"] != nil } == [])
        #expect(
            try shop.new.must("readlink /usr/sbin/sshd-drop /usr/till; stat -c %a /etc/ssh/drop")
                == "sshd\n/opt/till\n700\n"
        )
        #expect(output.contains("keeps its own version of /etc/ssh/later"))
        #expect(output.contains("/etc/pam.d/drop, which a service may need"))
        #expect(try shop.lacks() == [])

        try shop.oak.must("put /etc/ssh/later changed; put /etc/drop-keys/globex old")
        try #require(try shop.record(["oak"]) == [:])
        _ = try shop.later.updateFiles(on: "elm", for: nil)
        try shop.oak.must("put /etc/ssh/later again; put /etc/ssh/drop/key again")
        let giver = FileHolder(FileHost("oak", isNew: false), seenAt: 0, recordStart: 0)
        _ = try shop.across.copyFiles(of: "service:till", from: giver, to: FileHost("elm", isNew: true), isLast: true)
        #expect(
            ["ssh/later", "drop-keys/globex", "ssh/drop/key"].map { shop.new["/etc/\($0)"] } == [
                "new\n", "old\n", "again\n",
            ]
        )

        // A repeated run brings back a program, but no data that the service has removed.
        try shop.new.must("rm /usr/sbin/sshd-drop /opt/till/bin/tilld /opt/till/prices")
        try prepare(shop)
        #expect(shop.new["/opt/till/prices"] == nil)
        #expect(shop.new["/opt/till/bin/tilld"] != nil)
        #expect(shop.new["/usr/sbin/sshd-drop"] != nil)
    }

    @Test(arguments: ["rm", "chmod -x"]) func aSystemWithoutItsFenceAgentIsNotPrepared(_ damage: String) throws {
        let shop = try RecordedShop()
        try #require(try shop.record() == [:])
        try shop.new.must("\(damage) /usr/sbin/fence_ilo4")
        let lack = "the fence agent /usr/sbin/fence_ilo4 is missing or not executable"
        let answer = try shop.prepare()
        #expect(answer.status == 1 && answer.output.contains("FAILED: \(lack)"))
        #expect(try shop.lacks() == [lack])
    }

    @Test func theScriptNamesAProgramWithoutItsLoaderAndMissingHostKeys() throws {
        let shop = try RecordedShop()
        try shop.elm.must(
            #"cd /opt/till/bin; printf '\177ELF\0/lib/ld-absent.so.2\0' > old; chmod +x old; cp /bin/cat ."#
        )
        try #require(try shop.record() == [:])
        let notes = try shop.prepare().output.split(separator: "\n").filter { $0.hasPrefix("note: ") }
        let unfit = notes.filter { $0.contains("cannot run") }
        #expect(unfit.count == 1 && unfit[0].contains("/opt/till/bin/old cannot run without /lib/ld-absent.so.2"))
        #expect(notes.contains { $0.contains("no host key") })
        #expect(try !shop.prepare().output.contains("is prepared"))
    }

    @Test func eachFileOfTheSiteIsRestoredOrNamed() throws {
        let shop = try RecordedShop()
        for old in [shop.oak, shop.elm] {
            try old.must(
                """
                printf '%s\\n' '. /etc/cluster/till.sh' 'cat /etc/aliases /etc/cluster/cluster.conf' >> /etc/init.d/till
                put /etc/cluster/till.sh PORT=7000; put /etc/aliases 'orders: ann'; put /etc/shells /bin/sh
                put /etc/cron.d/nightly '0 1 * * * root /usr/local/bin/close-day'
                put /usr/local/bin/close-day '#!/bin/sh' 'cp /srv/shared/books /tmp'
                put /var/spool/cron/till '0 2 * * * true'
                put /etc/security/limits.d/90.conf 'till - nofile 16384'
                put /etc/cron.d/other '0 3 * * * root /srv/shared2/tiller # till'
                """
            )
        }
        try shop.new.must("put /etc/aliases 'root: admin'; put /etc/init.d/till new; put /etc/shells /bin/bash")
        try #require(try shop.record() == [:])
        try prepare(shop)
        for path in ["/etc/aliases", "/etc/cluster/till.sh"] { #expect(shop.new[path] == shop.oak[path]) }
        #expect(shop.new["/etc/init.d/till"]?.contains("sendfax") == true)
        #expect(shop.new["/etc/cluster/cluster.conf"] == nil && shop.new["/etc/shells"] == "/bin/bash\n/bin/sh\n")
        let left = [
            "/etc/cron.d/nightly", "/etc/logrotate.d/shop", "/etc/security/limits.d/90.conf",
            "/usr/local/bin/close-day", "/var/spool/cron/till",
        ]
        let archive = "\(shop.recorder.directory(of: "oak"))/etc.tar"
        #expect(
            try shop.recorder.filesLeftBehind() == [
                "service:till: not restored, and saved in \(archive): \(Phrase.list(left))",
                "other files of the site: not restored, and saved in \(archive): /etc/cron.d/other and /usr/local/bin/rpm",
            ]
        )
        let members = try ClusterTool.output(of: "tar", ["-tf", archive], timeout: .seconds(120))
        #expect(left.allSatisfy { members.contains(".\($0)\n") && shop.new[$0] == nil })

        try shop.new.must("put /etc/cron.d/nightly adapted; put /var/spool/cron/crontabs/till adapted")
        #expect(try shop.prepare().output.contains("lacks \(left[1...3].joined(separator: ", ")), which a service"))
        for node in ["elm", "oak"] { _ = try shop.later.collectLeftovers(of: node) }
        #expect(try shop.later.filesLeftBehind().first?.hasSuffix(": \(Phrase.list(Array(left[1...3])))") == true)
    }

    /// As with a repository of Subversion, whose server opens such files only for a request.
    @Test func whatOnlyTheSharedStorageNamesIsRestored() throws {
        let shop = try RecordedShop()
        for old in [shop.oak, shop.elm] {
            try old.must(
                """
                put /srv/shared/repo/conf/server.conf 'password-db = /etc/vcs/users' 'motd = /home/ann/diary'
                put /srv/shared/repo/hooks/pre-commit '#!/bin/sh' 'exec /opt/vcs/bin/check'
                put /srv/shared/repo/letter 'see /etc/unused/a'; put /home/ann/diary secret
                put /etc/vcs/users 'ann = x'; put /opt/vcs/bin/check '#!/bin/sh'; put /opt/vcs/pattern ENG
                chmod +x /srv/shared/repo/hooks/pre-commit /opt/vcs/bin/check
                put /etc/unused/a 1; for n in 1 2 3 4; do put /etc/many/$n 1; done
                """
            )
        }
        try #require(try shop.record() == [:])
        try prepare(shop)
        for path in ["/etc/vcs/users", "/opt/vcs/bin/check", "/opt/vcs/pattern"] {
            #expect(shop.new[path] != nil, "\(path)")
        }
        for path in ["/home/ann/diary", "/etc/unused/a", "/opt/unused/file"] { #expect(shop.new[path] == nil) }
        let named = try shop.recorder.filesLeftBehind().joined(separator: "\n")
        #expect(named.hasSuffix(": /etc/unused/a, /usr/local/bin/rpm and 4 files in /etc/many"))
        #expect(try shop.recorder.omissions(of: "oak") == (Self.alwaysLeftOut + ["/home/ann"]).sorted())
    }

    @Test func eachDirectoryOfTheSiteIsNamedWhereverItIs() throws {
        let shop = try RecordedShop()
        try shop.oak.must(
            """
            echo 'printf "file  %s\\n" /var/www /var/www/html /var/www/icons /var/www/icons/a' >> /usr/local/bin/rpm
            for file in /var/www/icons/a /var/www/html/uploads/a /var/lib/ledger/a /var/spool/fax/a /u01/a /root/a/b
            do put $file 1; done
            for file in /var/lib/ucf/registry /var/lib/pam/auth /var/lib/random-seed /root/install.log \\
                /etc/skel/.profile /home/bob/.profile /home/bob/.bash_history /etc/.pwd.lock /etc/init.d/rgmanager \\
                /etc/ca-certificates.conf
            do put $file 1; done
            mkdir -p /usr/local/lib/python3.11/dist-packages; put /home/ann/.profile 2
            """
        )
        try #require(try shop.record() == [:])
        let named = Set(try shop.recorder.omissions(of: "oak") ?? []).subtracting(Self.alwaysLeftOut)
        #expect(
            named == ["/home/ann", "/root/a", "/u01", "/var/lib/ledger", "/var/spool/fax", "/var/www/html/uploads"]
        )
        #expect(try shop.recorder.unrestoredFiles().all.map(\.path) == ["/etc/logrotate.d/shop", "/usr/local/bin/rpm"])
    }

    @Test func dataThatIsNotMountedIsNamed() throws {
        let shop = try RecordedShop()
        try shop.oak.must(
            """
            echo 'umount /srv/shared' >> /boot.sh; put /srv/shared/stray 1
            put /etc/fstab '/dev/sda6 /srv/archive ext3 noauto 0 0' '/dev/sr0 /media/cdrom auto noauto 0 0'
            """
        )
        try #require(try shop.recorder.take(of: ["oak"], owners: [:]) == [:])
        let named = Set(try shop.recorder.omissions(of: "oak") ?? []).subtracting(Self.alwaysLeftOut)
        #expect(named.isSuperset(of: ["/srv/archive", "/srv/shared"]))
        #expect(!named.contains("/media/cdrom"))
    }

    @Test func aSurveyThatStopsAtALimitSaysWhatMayBeMissing() throws {
        let shop = try RecordedShop()
        try shop.oak.must("cd /srv/shared; seq 20001 | xargs touch")
        try #require(try shop.record() == [:])
        // The service has left the node.
        try #require(try shop.recorder.take(of: ["oak"], owners: [:]) == [:])
        let cut = "service:till: /srv/shared has more than 20000 entries, so the accounts"
        let listing = try SmallFile.read("\(shop.recorder.directory(of: "oak"))/left-out.txt")
        #expect(String(decoding: listing, as: UTF8.self).contains(cut))
        #expect(try shop.prepare().output.contains(cut))
    }

    @Test(arguments: [([], true), ([111, 2049], true), ([2049], false)] as [([UInt16], Bool)])
    func anNFSServiceGetsThePortsOfVersion3(measured: [UInt16], needsPorts: Bool) throws {
        let text = """
            <cluster name="shop" config_version="1"><clusternodes><clusternode name="elm" nodeid="1"/></clusternodes>
            <rm><service name="files"><nfsexport name="all" path="/srv"/></service></rm></cluster>
            """
        let document = try ClusterConfDocument(bytes: Array(text.utf8), file: "cluster.conf")
        var plan = UpgradePlan(id: "test", method: .cutover)
        plan.nodes = [.init(name: "elm", destination: "elm")]
        var address = ServiceAddress(of: "service:files", address: "192.0.2.80")
        address.ports = measured.map { .init($0) }
        address.ignore(11300)
        plan.addresses = [address]
        let services = document.services.map { RecordedService($0, in: plan) }
        let script = PreparationScript(for: plan.nodes[0], in: plan, services: services, records: [:])
        #expect(script.text.contains("\nnfs_port mountd port 20048/udp\n") == needsPorts)
        // Its clients need a port even if the nodes do not probe it.
        #expect(script.text.contains("\nopen_port 11300/tcp"))
    }

    @Test func nfsKeepsAPortThatTheAdministratorHasSet() throws {
        let shop = try RecordedShop()
        try #require(try shop.record() == [:])
        try shop.new.receive(shop.recorder.directory(of: "elm"))
        try shop.new.must(
            """
            put /usr/local/bin/nfsconf '#!/bin/sh' 'echo "$*" >> /tmp/calls' \
                'case $* in "--get mountd port") echo 892 ;; --get*) exit 1 ;; esac'
            (set +e; . /tmp/copy/prepare_steps.sh; nfs_port mountd port 20048/udp any; nfs_port statd port 662/tcp any)
            """
        )
        let calls = try #require(shop.new["/tmp/calls"])
        for port in ["892/udp", "662/tcp"] {
            #expect(calls.contains("--add-port=\(port)"))
        }
        #expect(calls.contains("--set statd port 662"))
        #expect(!calls.contains("--set mountd"))
    }

    /// That is normal on a RHEL that is not registered yet. rpm could not replace a directory /etc/init.d by its link.
    @Test func aRunWithoutRepositoriesSpoilsNoLaterOne() throws {
        let shop = try RecordedShop()
        try #require(try shop.record() == [:])
        try shop.new.must("rmdir /etc/init.d; cd /usr/local/bin; mv dnf registered; put ./dnf '#!/bin/sh' 'exit 1'")
        let answer = try shop.prepare()
        #expect(answer.status == 1 && answer.output.contains("the later steps have not run"), "\(answer.output)")
        try shop.new.must("[ ! -e /etc/init.d ]; mkdir /etc/init.d; mv /usr/local/bin/registered /usr/local/bin/dnf")
        try prepare(shop)
        #expect(try shop.lacks() == [] && shop.new["/etc/shadow"]?.contains("ann:$6$") == true)
    }

    @Test func anAccountGetsItsPasswordInTheRunAfterAFailure() throws {
        let shop = try RecordedShop()
        try #require(try shop.record() == [:])
        try shop.new.must("put /usr/local/sbin/chpasswd '#!/bin/sh' 'exit 1'")
        #expect(try shop.prepare().status == 1)
        try shop.new.must("rm /usr/local/sbin/chpasswd")
        try prepare(shop)
        #expect(shop.new["/etc/shadow"]?.contains("ann:$6$") == true)
    }

    /// It calls what RHEL 6's does (rc.d/init.d/functions:19, 43, 134 and 356 in initscripts, rhel6-branch).
    @Test func redHatsFunctionsWorkWithoutRedHatsTools() throws {
        let shop = try RecordedShop()
        for old in [shop.oak, shop.elm] {
            try old.must(
                #"""
                put /etc/rc.d/init.d/functions '[ "$CONSOLETYPE" ] || CONSOLETYPE=$(/sbin/consoletype)' \
                    '[ $CONSOLETYPE = serial ] || echo colours' 'runs() { usleep 1000; pidof -c -m -o $$ -o %PPID -x "$1"; }'
                """#
            )
        }
        try #require(try shop.record() == [:])
        try prepare(shop)
        let output = try shop.new.must(
            #"""
            put /tmp/till '#!/bin/bash' '. /etc/init.d/functions' '[ "$2" ] && sleep 900' 'runs "$1" || echo stopped'
            /tmp/till till forever & until pidof sleep > /dev/null; do :; done
            /tmp/till till; [ "$(/tmp/till sleep)" = "$(pidof sleep)" ]
            """#
        )
        #expect(output == "stopped\n")
    }

    @Test func aPackageWithoutFilesHidesNoOtherFromRHEL5sRPM() throws {
        let shop = try RecordedShop()
        try shop.oak.must(
            "sed -i 's/^echo package hylafax/echo package gpg-pubkey 1-1; printf \"(none)\"; &/' /usr/local/bin/rpm"
        )
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.recorder.store.records(of: ["oak"])["oak"]?.survey.packages["hylafax"] == "5.5-1")
    }

    @Test func thePrintedCommandsGiveAGroupTheIdThatTheScriptLeavesAlone() throws {
        let shop = try RecordedShop()
        try shop.oak.must("usermod -aG till ann; install -d -g till -m 770 /srv/shared/zones")
        try #require(try shop.record() == [:])
        try shop.new.must("install -g sudo /dev/null /opt/sudoers")
        try prepare(shop)
        let commands = try shop.later.lacks(of: "elm", for: nil).flatMap(\.commands)
        try #require(commands.count == 2)
        try shop.new.must(commands.joined(separator: "\n"))
        #expect(try shop.lacks() == [])
        #expect(try shop.new.must("stat -c '%G' /opt/sudoers /var/lib/till; id -g till") == "sudo\nroot\n27\n")
    }

    @Test func onlyAKnownAgentIsLookedForInThePackageOfAllAgents() {
        #expect(PackageNames.fenceAgent("fence_apc")?.apt == ["fence-agents-apc,fence-agents"])
        #expect(PackageNames.fenceAgent("fence_site")?.apt == ["fence-agents-site"])
    }

    @Test func aSystemFromOtherHandsIsHeldOnlyForWhatItLacks() throws {
        let shop = try RecordedShop()
        try #require(try shop.record() == [:])
        try shop.new.must(
            """
            sed -i /^admin:/d /etc/passwd
            useradd -u 1000 ann; groupadd -g 600 clerks
            put /etc/init.d/till '. /etc/sysconfig/till'; put \(Self.passwords) empty
            """
        )
        #expect(
            try Set(shop.lacks()) == [
                "/srv/shared/ann belongs to uid 502, but ann has uid 1000", "ann is not in the group clerks",
                "/srv/shared/books belongs to uid 27, but there is no user till",
                "/etc/sysconfig/till, which /etc/init.d/till names, is missing",
                "\(Self.passwords) lacks the password of ann",
                "ann has another password field, age or expiry in /etc/shadow than on the old node",
            ]
        )
        try shop.new.must(
            """
            usermod -u 502 -G clerks -p '$6$\(RecordedShop.secret)' ann; useradd -u 27 till
            put /etc/init.d/till '. /etc/default/till'; put \(Self.passwords) ann; touch -d 2020-01-01 \(Self.passwords)
            """
        )
        #expect(try shop.lacks() == [])
        try shop.oak.must("echo changed >> \(Self.passwords)")
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.later.updateFiles(on: "elm", for: nil).written == [])
        #expect(try shop.lacks() == ["\(Self.passwords) is older than a change of the passwords on the old node"])
    }

    @Test func laterChangesFollowAndReplaceAnEditThatIsKept() throws {
        let shop = try RecordedShop()
        try shop.oak.must("put /var/lib/till/journal ''")
        try shop.elm.must("echo NODE=elm >> /etc/sysconfig/till")
        try #require(try shop.record() == [:])
        try prepare(shop)
        try shop.new.must("put /opt/till/prices 2")
        try shop.oak.must(
            "put /opt/till/prices 3; echo bob >> \(Self.passwords); rm /var/lib/till/journal; : > /boot.sh"
        )
        // The record remembers what the service had open.
        try #require(try shop.recorder.take(of: ["oak"], owners: [:]) == [:])
        #expect(try shop.lacks() == ["there is no user bob, who has a password in \(Self.passwords)"])
        let update = try shop.later.updateFiles(on: "elm", for: ["service:till"])
        #expect(Set(update.written) == [Self.passwords, "/var/lib/till/journal", "/opt/till/prices"])
        #expect(try shop.new.must("cat /var/lib/cluster-preparation/replaced/*/opt/till/prices") == "2\n")
        #expect(shop.new[Self.passwords] == shop.oak[Self.passwords] && shop.new["/var/lib/till/journal"] == nil)
        #expect(shop.new["/opt/till/prices"] == "3\n" && shop.new["/etc/sysconfig/till"]?.contains("elm") == true)
    }

    @Test func aRecordSaysWhatItLeftOutAndSurvivesAFailure() throws {
        var shop = try RecordedShop()
        shop.recorder.limits = .init(bytes: 100_000, entries: 100)
        try shop.oak.must("truncate -s 1M /opt/till/big /etc/big; cd /var/lib/till; touch $(seq 200)")
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.recorder.omissions(of: "oak") == (Self.alwaysLeftOut + ["/etc/big"]).sorted())
        let faults = ["put /usr/local/bin/tar '#!/bin/sh' 'cat; exit 1'", "rm /usr/local/bin/tar /etc/cluster/*"]
        for fault in faults {
            try shop.oak.must("echo lost >> \(Self.passwords); \(fault)")
            #expect(try shop.record(["oak"])["oak"] != nil)
        }
        let output = try shop.prepare().output
        #expect(output.contains("lacks /etc/big, /opt/unused, which only the old systems"))
        #expect(try shop.new.must("stat -c %s /opt/till/big") == "1048576\n")
        #expect(shop.new["/var/lib/till/200"] != nil)
        #expect(output.contains("elm has no record"))
        #expect(shop.new["/opt/till/bin/tilld"] != nil && shop.new[Self.passwords]?.contains("lost") == false)
    }

    @Test func aDiskThatAScriptMountsGetsNoCopy() throws {
        let shop = try RecordedShop()
        try shop.oak.must("sed -i '1i mount -t tmpfs /dev/san /var/lib/till' /boot.sh")
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.recorder.omissions(of: "oak") == Self.alwaysLeftOut + ["/var/lib/till"])
        try shop.new.receive(shop.recorder.directory(of: "oak"))
        #expect(try !shop.new.must("tar -tf /tmp/copy/files.tar").contains("passwords"))
    }

    @Test func namesStayText() throws {
        let shop = try RecordedShop()
        let names = ["$(touch ran)", "`touch ran`", "'; touch ran; '", "-rf *", "a\ntouch ran\n\u{1B}[2J", "\\101 é"]
        try shop.oak.must(#"cd /var/lib/till; touch -- \#(Shell.line(names)) "$(printf '\377')""#)
        try #require(try shop.record(["oak"]) == [:])
        var records = try shop.recorder.store.records(of: ["oak"])
        var service = try #require(records["oak"]?.survey.services["service:till"])
        for name in names + ["../run", "bash-"] {
            service.packages[name] = true
            service.locales.append("\(name).UTF-8")
            service.programs.append("/opt/\(name)")
            service.users.append(.init(name: name, id: 700, group: name, home: name, shell: name, isLocal: true))
            service.places += ["/opt", "/run"].map {
                .init(path: "\($0)/\(name)", isFile: false, mode: 0o755, user: "root", group: "root")
            }
            records["oak"]?.survey.hosts.append(["10.0.0.7", name])
            records["oak"]?.survey.leftOut[name] = name
        }
        records["oak"]?.survey.services["service:till"] = service
        try shop.recorder.store.save(try #require(records["oak"]), of: "oak")
        try #require(try shop.record([]) == [:])
        let answer = try shop.prepare()
        #expect(answer.status == 0 && !answer.output.contains("\u{1B}"), "\(answer.output)")
        #expect(answer.output.contains("unusual characters") && shop.new["/tmp/installed"]?.contains("bash") == false)
        #expect(shop.new["/ran"] == nil)
        let listing = "ls -b /var/lib/till"
        #expect(try shop.oak.must(listing) == "Welcome\n" + shop.new.must(listing))
        #expect(RecordStore.fileName(of: "../a b") == "%2e.%2fa%20b")
    }

    @Test func noMemberOfAnArchiveLeavesItsTree() throws {
        let shop = try RecordedShop()
        try #require(try shop.record([]) == [:])
        try shop.new.receive(shop.recorder.directory(of: "elm"))
        let output = try shop.new.must(
            #"""
            mkdir -p /var/lib/cluster-preparation /opt/other /opt/app /tmp/parts; cd /tmp/parts
            ln -s /opt/other /opt/app/planted; chown -h admin /opt/app/planted
            put ./file old; chmod 4755 file; ln -s /opt/other link; mkfifo pipe
            add() { tar -rPf /tmp/a.tar --transform "s,.*,$2,S" "$1"; }
            add link ./opt/app/link; add pipe ./opt/app/pipe
            for name in ./opt/app/link/a ./opt/app/../other/b /opt/other/c ./opt/other/d ./opt/app/planted/e \
                ./etc/fstab ./srv/shared/f ./opt/admins ./opt/app/good; do add file $name; done
            for tree in /opt/app /opt/app/link/a /etc/fstab /srv; do
                python3 /tmp/copy/new_files.py restore /tmp/a.tar $tree --shared /srv/shared > /dev/null &&
                    echo accepted $tree
            done
            find /opt /srv ! -type d ! -type l -printf '%p %m %s\n' | sort
            """#
        )
        #expect(output == "/opt/admins 4755 0\n/opt/app/good 755 4\n" && shop.new["/etc/fstab"] == "# the new one\n")
    }

    @Test func theScriptTakesNeitherAnotherHostNorAnIdThatIsInUse() throws {
        let shop = try RecordedShop()
        try #require(try shop.record(["oak"]) == [:])
        try shop.new.must("put /boot.sh 'hostname desk'; echo games:x:27:1::/:/bin/sh >> /etc/passwd")
        #expect(try shop.prepare().status == 2 && shop.new["/etc/hostname"] == nil)
        let answer = try shop.new.run("sh /tmp/copy/prepare.sh --anywhere")
        #expect(answer.status == 1 && answer.output.contains("reserves it for games"), "\(answer.output)")
        #expect(answer.output.contains("shared storage is mounted"))
        #expect(try shop.new.must("id -u games admin; cut -d: -f3 /etc/passwd | sort | uniq -d") == "27\n502\n")
    }
}
