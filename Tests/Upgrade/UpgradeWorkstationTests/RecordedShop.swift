import CmanConversion
import CmanTools
import DaemonQueries
import LinuxRuntime
import TestSupport
import UpgradeDriver

@testable import UpgradeWorkstation

/// Two old nodes, of which oak runs a service that no table knows, and a new system for elm.
struct RecordedShop {
    static let secret = "s3cr3t-word"

    private static let clusterConf = """
        <cluster name="shop" config_version="1"><clusternodes>
        <clusternode name="oak" nodeid="1"/><clusternode name="elm" nodeid="2"/></clusternodes>
        <rm><service name="till"><fs name="data" device="/dev/shop/data" mountpoint="/srv/shared" fstype="ext4"/>
        <script name="till" file="/etc/init.d/till"/></service></rm></cluster>
        """
    private static let cib = #"<cib><primitive id="f" class="stonith" type="fence_ilo4"/></cib>"#
    /// The stand-in prints what rpm does for the survey's format.
    private static let oldSystem = #"""
        put /etc/cluster/cluster.conf ''
        put /var/lib/rpm/Packages ''
        put /usr/sbin/sendfax '#!/bin/sh'
        put /usr/local/bin/rpm '#!/bin/sh' 'echo package bash 4.1.2-48' \
            'printf "file  %s\n" /bin/*sh /bin/cat /bin/sleep /lib/*/libc.so* /lib/*/ld-*' \
            'echo package hylafax 5.5-1; echo "file  /usr/sbin/sendfax"'
        printf '%s\n' till:x:27:27::/opt/till:/bin/sh ann:x:502:502::/:/bin/sh bob:x:503:503::/:/bin/sh >> /etc/passwd
        printf '%s\n' till:x:27: ann:x:502: bob:x:503: clerks:x:600:ann >> /etc/group
        echo 'ann:$6$\#(secret):1::::::' >> /etc/shadow
        put /etc/hosts '127.0.0.1 localhost' '10.0.0.2 elm' '10.0.0.9 bank'
        put /etc/fstab '# the old one'
        put /etc/rc.d/init.d/functions ': functions'
        ln -s rc.d/init.d /etc/init.d
        put /etc/init.d/till '#!/bin/sh' '. /etc/rc.d/init.d/functions' 'prog=${0##*/}' '. /etc/sysconfig/$prog' \
            'cat /etc/fstab /etc/passwd' 'sendfax -n' '$TOP/bin/tilld /var/run/till/till.pid >> /var/log/till.log'
        put /etc/sysconfig/till TOP=/opt/till PEER=bank PASSWORD=\#(secret) '# /opt/unused'
        put /opt/till/bin/tilld '#!/bin/sh'
        put /opt/till/prices 1
        put /opt/unused/file ''
        put /var/log/till.log 'an old line'
        put /etc/logrotate.d/shop '/var/log/till.log {' '}'
        install -d -o till -g till -m 750 /run/till
        chown till /var/log/till.log
        """#
    private static let ownership = #"""
        put /var/lib/till/passwords.db USER_ann \#(secret)
        chown -R till /var/lib/till
        install -d -o till -g till -m 700 /srv/shared/books
        install -d -o till -g clerks -m 775 /srv/shared/inbox
        install -d -o ann -m 755 /srv/shared/ann
        mkfifo /tmp/ready
        put /boot.sh 'echo Welcome' \
            'OCF_RESKEY_service_name=till sh -c "echo > /tmp/ready; sleep 900; :" 3<> /var/lib/till/passwords.db &' \
            'read -r _ < /tmp/ready'
        """#
    /// Its package managers and systemctl only log. `installing` shows the state in which packages find the system.
    private static let newSystem = #"""
        put /boot.sh 'umount /srv/shared; hostname elm'
        put /etc/hosts '127.0.0.1 localhost' '127.0.1.1 elm'
        put /etc/fstab '# the new one'
        mkdir /etc/init.d
        put /usr/sbin/fence_ilo4 '#!/bin/sh'
        echo sudo:x:27: >> /etc/group
        echo admin:x:502:65534::/:/bin/sh >> /etc/passwd
        install -o admin -m 4755 /dev/null /opt/admins
        cd /usr/local/bin
        put ./installing '#!/bin/sh' 'printf "%s\n" "$@" >> /tmp/installed' '/usr/sbin/policy-rc.d 2> /dev/null' \
            'echo "policy $?, uid $(id -u till), $(grep -c volume_list /etc/lvm/lvm.conf) list" > /tmp/found'
        put ./dnf '#!/bin/bash' 'case $* in *repoquery*) echo "${!#}-0:1-1.x86_64" ;; *) installing "$@" ;; esac'
        put ./rpm '#!/bin/bash' 'grep -qsxF -- "${!#}" /tmp/installed'
        put ./apt-get '#!/bin/sh' 'installing "$@"'
        put ./apt-cache '#!/bin/sh' 'printf "%s:\n  Installed: (none)\n  Candidate: 1\n" "$3"'
        put ./dpkg-query '#!/bin/sh' 'grep -qsxF -- "$5" /tmp/installed && printf installed'
        put ./systemctl '#!/bin/sh' 'echo "$*" >> /tmp/calls; [ "$1" != is-enabled ] || echo enabled'
        for tool in dpkg systemd-tmpfiles firewall-offline-cmd; do put ./$tool '#!/bin/sh' 'echo "$*" >> /tmp/calls'; done
        """#

    let oak: MockSystem
    let elm: MockSystem
    let new: MockSystem
    var recorder: SystemRecorder
    /// The same, once elm has its new system.
    let later: SystemRecorder
    /// The same, with oak's old system beside it.
    let across: SystemRecorder
    private let folder: TemporaryFolder

    /// `neighbour` is the element of a further service in cluster.conf. The first one listens on `ports`.
    init(manager: String = "dnf", neighbour: String = "", ports: [UInt16] = []) throws {
        let oak = try MockSystem("\(Self.oldSystem)\n\(Self.ownership)", isOld: true)
        let elm = try MockSystem(Self.oldSystem, isOld: true)
        let new = try MockSystem(Self.newSystem + (manager == "apt" ? "\nmkdir /var/lib/dpkg" : ""))
        self.oak = oak
        self.elm = elm
        self.new = new
        folder = try TemporaryFolder()
        var plan = UpgradePlan(id: "test", method: .cutover)
        plan.nodes = ["elm", "oak"].map { .init(name: $0, destination: $0) }
        var service = CmanPlan.Service(name: "service:till", group: "till")
        service.storage = ServiceStorage()
        service.storage?.volumes = [.init(group: "shop", name: nil)]
        plan.cman = CmanPlan(.corosync, clusterConf: .init(name: "", path: "", digest: ""), version: 1)
        plan.cman?.handovers = [.init([service], position: 1)]
        for (name, address) in [("oak", "10.0.0.1"), ("elm", "10.0.0.2")] {
            plan.cman?.nodes[name] = CmanPlan.Node()
            plan.cman?.nodes[name]?.addresses = [address]
        }
        var address = ServiceAddress(of: "service:till", address: "10.0.0.80")
        address.ports = ports.map { .init($0) }
        plan.addresses = ports.isEmpty ? [] : [address]
        let text = Self.clusterConf.replacing("</rm>", with: "\(neighbour)</rm>")
        let document = try ClusterConfDocument(bytes: Array(text.utf8), file: "cluster.conf")
        let services = RecordedService.all(in: plan, document: document, cib: try CIBElement(Self.cib))
        let store = RecordStore(in: folder.path)
        recorder = SystemRecorder(plan: plan, store: store, services: services) { ($0 == "oak" ? oak : elm).access }
        later = SystemRecorder(plan: plan, store: store, services: services) { _ in new.access }
        across = SystemRecorder(plan: plan, store: store, services: services) { ($0 == "oak" ? oak : new).access }
    }

    /// Returns the failures.
    func record(_ nodes: [String] = ["elm", "oak"]) throws -> [String: String] {
        try recorder.take(of: nodes, owners: ["service:till": "oak"])
    }

    func prepare() throws -> ClusterTool.Answer {
        try new.receive(recorder.directory(of: "elm"))
        return try new.run("sh /tmp/copy/prepare.sh")
    }

    func lacks() throws -> [String] {
        try later.lacks(of: "elm", for: nil).map(\.text)
    }
}
