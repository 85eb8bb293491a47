import FoundationEssentials
import Glibc
import LinuxRuntime
import UpgradeDriver

/// Performs the operations of one request.
final class OperationRunner {
    private static let packagedProgram = "/usr/bin/ringbridge"
    private static let heading = "# Installed by `ringbridge upgrade`, which also removes it.\n"
    /// Pacemaker's own unit allows half an hour for its stop.
    private static let systemctlSeconds: Int64 = 1900

    private static let unitTexts: [ServiceUnit: String] = [
        .guard: EmbeddedFiles.ringbridge_guard_service,
        .relay: EmbeddedFiles.ringbridge_relay_service,
        .corosync: EmbeddedFiles.corosync_ringbridge_conf,
        .pacemaker: EmbeddedFiles.pacemaker_ringbridge_conf,
        .dlm: EmbeddedFiles.dlm_ringbridge_conf,
    ]

    /// The executable that the units start.
    private let program: String
    private let contents: [String: [UInt8]]
    private let relay: Agent.RelayCommands
    /// As they were before the request's first change to a unit.
    private lazy var units = Result { try Systemd.states() }
    private let ports: OpenedPorts

    init(
        program: String,
        contents: [String: [UInt8]],
        ring: RingAddresses = RingAddresses(),
        relay: Agent.RelayCommands
    ) {
        ports = OpenedPorts(ring: ring)
        self.program = program
        self.contents = contents
        self.relay = relay
    }

    func run(_ operations: [NodeOperation], log: CommandLog) throws {
        for operation in operations where try operation.condition.map(holds) != false {
            try log.run(operation.text) { try perform(operation.effect) }
        }
    }

    private func holds(_ condition: NodeOperation.Precondition) throws -> Bool {
        switch condition {
        case .active(let unit): try units.get()[unit]?.isActive == true
        case .enabled(let unit): try units.get()[unit]?.isEnabled == true
        case .installed(let unit): try units.get()[unit]?.isInstalled == true
        case .masked(let unit): try units.get()[unit]?.isMasked == true
        case .maskable(let unit, let path): try holds(.installed(unit)) && access(path, F_OK) != 0
        case .notPackaged(let unit): try program != Self.packagedProgram || !holds(.installed(unit))
        case .stopsWhenUnneeded(let unit): try Systemd.stopsWhenUnneeded(unit)
        case .exists(let path): access(path, F_OK) == 0
        case .writtenByDriver(let path): NodeFiles.text(of: path)?.hasPrefix(Self.heading) == true
        case .empty(let directory): (try? FileManager.default.contentsOfDirectory(atPath: directory))?.isEmpty == true
        case .differs(let change): try CIBTools.value(of: change.setting) != change.value
        case .stillHas(let change): try CIBTools.value(of: change.setting) == change.value
        case .expires(let setting): try CIBTools.value(of: setting)?.hasPrefix(CIBChange.expiryPrefix) == true
        case .hasOtherID(let node, let id): try CIBTools.hasNode(named: node, withIDOtherThan: id)
        case .lacksNodeState(let id): try !CIBTools.hasNodeState(id: id)
        case .portClosed(let port): try ports.isClosed(port)
        case .portRecorded(let port): try ports.isRecorded(port)
        }
    }

    private func write(unit: String, to path: String) throws {
        let text = Self.heading + unit.replacing(Self.packagedProgram, with: program)
        try NodeFiles.write(Array(text.utf8), to: path, mode: 0o644)
    }

    private func perform(_ effect: NodeOperation.Effect) throws {
        switch effect {
        case .run(let words) where words == ["systemctl", "start", NodePaths.bridgeUnit]:
            try Systemd.quotingLog(of: NodePaths.bridgeUnit) { try Tool.run(words[0], Array(words.dropFirst())) }
        case .run(let words): try Tool.run(words[0], Array(words.dropFirst()))
        case .runProgram(let words): try Tool.run("env", [program] + words)
        case .shell: throw DriverFinding(.stepFailed, "the shell runs this: report this bug")
        case .writeBridgeUnit(let address):
            try write(unit: BridgeUnit.text(spareAddress: address), to: NodePaths.bridgeUnitFile)
        case .systemctl(let verb, let unit):
            try Tool.run("systemctl", [verb.rawValue, unit.rawValue], seconds: Self.systemctlSeconds)
        case .holdCorosync:
            try write(unit: "[Unit]\nStopWhenUnneeded=no\n", to: NodePaths.corosyncHold)
            try Tool.run("systemctl", ["daemon-reload"])
        case .endCorosyncHold:
            try NodeFiles.remove(NodePaths.corosyncHold)
            // It stays if it has other drop-ins.
            rmdir(FilePaths.directory(of: NodePaths.corosyncHold))
            try Tool.run("systemctl", ["daemon-reload"])
        case .setExpiring(let change): try CIBTools.setExpiring(change)
        case .fenceAsConfigured(let node):
            let query = ["--quiet", "--query", "--name=stonith-action", "--default=reboot"]
            guard let action = try Tool.run("crm_attribute", query, isParsed: true).split(separator: "\n").last else {
                throw DriverFinding(.stepFailed, "`crm_attribute` prints no stonith-action: check that tool")
            }
            // The tolerance spares a node that the controller has had fenced in the meantime.
            try Tool.run("stonith_admin", ["--\(action == "reboot" ? "reboot" : "fence")=\(node)", "--tolerance=60"])
        case .reloadCorosync: try Tool.repeatWhileRingChanges { try Tool.run("corosync-cfgtool", ["-R"]) }
        case .write(let file):
            guard let bytes = contents[file.name] else { throw DriverFinding(.stepFailed, "\(file.name) was not sent") }
            try NodeFiles.write(bytes, to: file.path, mode: file.isSecret ? 0o400 : 0o644)
        case .writeUnit(let unit, let path):
            guard let text = Self.unitTexts[unit] else {
                throw DriverFinding(.stepFailed, "there is no file for \(path)")
            }
            try write(unit: text, to: path)
        case .delete(let path): try NodeFiles.remove(path)
        case .deleteMatching(let directory, let pattern):
            guard access(directory, F_OK) == 0 else { return }
            for name in try FileManager.default.contentsOfDirectory(atPath: directory)
            where fnmatch(pattern, name, 0) == 0 {
                try NodeFiles.remove("\(directory)/\(name)")
            }
        // A mount point or a link stays, and does no harm.
        case .deleteDirectory(let path): rmdir(path)
        case .deleteTree(let path): if access(path, F_OK) == 0 { try FileManager.default.removeItem(atPath: path) }
        case .sync(let directory): try NodeFiles.flush(directory: directory)
        case .recordPort(let port): try ports.record(port)
        case .changePort(let change): try ports.apply(change)
        case .createNodeState(let node, let id): try CIBTools.createNodeState(for: node, id: id)
        case .createNode(let id, let definition): try CIBTools.createNode(from: definition, id: id)
        case .endStarts(let group): try HangingStart.end(inGroup: group)
        case .moveCIBAside: try relay.moveCIBAside()
        case .reopen: try relay.reopen()
        }
    }
}
