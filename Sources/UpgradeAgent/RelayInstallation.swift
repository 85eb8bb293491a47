import FoundationEssentials
import Glibc
import LinuxRuntime
import UpgradeEngine

/// The relay's units, drop-ins and firewall ports on an upgraded node.
struct RelayInstallation {
    /// The executable that the units start.
    let program: String

    private static let packagedProgram = "/usr/bin/ringbridge"
    private static let heading = "# Installed by `ringbridge upgrade`, which also removes it.\n"
    /// The ports that the driver has opened, one for each line.
    private static let portsPath = "\(NodeLock.standardDirectory)/ports"

    private static let units: [(unit: ServiceUnit, text: [UInt8])] = [
        (.guard, PackageResources.ringbridge_guard_service), (.relay, PackageResources.ringbridge_relay_service),
    ]

    private static let dropIns: [(name: String, text: [UInt8])] = [
        ("corosync", PackageResources.corosync_ringbridge_conf), ("pacemaker", PackageResources.pacemaker_ringbridge_conf),
        ("dlm", PackageResources.dlm_ringbridge_conf),
    ]

    private static func dropInPath(_ name: String) -> String { "\(Systemd.directory)/\(name).service.d/\(name)-ringbridge.conf" }

    func install(ports: [UInt16]) throws {
        let states = try Systemd.states()
        for (unit, text) in Self.units where program != Self.packagedProgram || states[unit]?.isInstalled != true {
            try write(text, to: "\(Systemd.directory)/\(unit.rawValue)")
        }
        for (name, text) in Self.dropIns where name != "dlm" || states[.dlm]?.isInstalled == true {
            try write(text, to: Self.dropInPath(name))
        }
        for port in ports where Self.hasFirewalld { try Self.open(port) }
    }

    private func write(_ text: [UInt8], to path: String) throws {
        let own = Self.heading + String(decoding: text, as: UTF8.self).replacing(Self.packagedProgram, with: program)
        try NodeFiles.write(Array(own.utf8), to: path, mode: 0o644)
    }

    func removeDropIns() throws {
        for path in Self.dropIns.map({ Self.dropInPath($0.name) }) {
            try NodeFiles.remove(path)
            rmdir(FilePaths.folder(of: path))
        }
        try Systemd.reload()
    }

    /// The guard stops first, or it would replace the relay.
    func remove(ports: [UInt16]) throws {
        let states = try Systemd.states()
        for (unit, _) in Self.units {
            if states[unit]?.isActive == true { try Systemd.control("stop", [unit]) }
            let path = "\(Systemd.directory)/\(unit.rawValue)"
            if NodeFiles.text(of: path)?.hasPrefix(Self.heading) == true { try NodeFiles.remove(path) }
        }
        try removeDropIns()
        // The guard's latch and the relay's recordings stay: they tell of a failure.
        for directory in [RuntimeFolder.ofThisBoot, RuntimeFolder.persistent] {
            let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
            for name in names where name.hasPrefix("relay") || name.hasPrefix("completion") { try NodeFiles.remove("\(directory)/\(name)") }
            rmdir(directory)
        }
        for port in ports where Self.openedPorts.contains(port) && Self.hasFirewalld {
            for scope in [["--permanent"], []] { try Tool.run("firewall-cmd", scope + ["--remove-port=\(port)/udp"]) }
        }
    }

    func deleteRecordings() throws {
        let directory = "\(RuntimeFolder.persistent)/recordings"
        let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        // The flight recorder's are there too.
        for name in names where name.contains("relay-old") || name.contains("relay-daemon") { try NodeFiles.remove("\(directory)/\(name)") }
        rmdir(directory)
        rmdir(RuntimeFolder.persistent)
    }

    private static var hasFirewalld: Bool { (try? Tool.run("firewall-cmd", ["--state"])) != nil }

    private static var openedPorts: [UInt16] { (NodeFiles.text(of: portsPath) ?? "").split(separator: "\n").compactMap { UInt16($0) } }

    /// Opens it in the default zone, without a reload of the firewall.
    private static func open(_ port: UInt16) throws {
        if !openedPorts.contains(port) {
            guard (try? Tool.run("firewall-cmd", ["--permanent", "--query-port=\(port)/udp"])) == nil else { return }
            try SmallFile.replace(portsPath, with: Array((openedPorts + [port]).map { "\($0)\n" }.joined().utf8), isDurable: true)
        }
        for scope in [["--permanent"], []] { try Tool.run("firewall-cmd", scope + ["--add-port=\(port)/udp"]) }
    }
}
