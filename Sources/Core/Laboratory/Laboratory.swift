import FoundationEssentials
import Glibc
import Synchronization

/// Hosts that run real daemons in Linux namespaces, joined by a switch that has no connection to this machine's
/// networks.
///
/// ```swift
/// let laboratory = try Laboratory(directory: "/tmp/ring") let host = try laboratory.addHost("node1", number: 1,
/// interfaces: [["10.83.0.1/24"]]) let command = try host.boot(Laboratory.System(prefix: "/opt/corosync-2.4")).enter +
/// ["corosync", "-f"]
/// ```
///
/// The namespaces are anonymous. They and their processes end when the laboratory and its hosts are released, or when
/// this process ends, even by SIGKILL. Only the directory stays; the caller removes it.
public final class Laboratory: Sendable {
    /// The directory with the disks of the hosts and the shared directory, as an absolute path.
    public let directory: String
    /// The number of networks. Network 0 is the bridge `br0` in the switch's namespace, and so on.
    public let networks: Int

    private let networkSwitch: Switch
    private let hosts = Mutex<[Host]>([])
    private static let sharedName = "shared"

    /// Creates the switch, and `directory` if it does not exist.
    public init(directory: String, networks: Int = 1) throws(LaboratoryError) {
        guard (1...16).contains(networks) else {
            throw LaboratoryError("a switch has 1 to 16 networks, not \(networks)")
        }
        if let missing = Prerequisites.missing { throw LaboratoryError(missing) }
        self.directory =
            directory.hasPrefix("/") ? directory : FileManager.default.currentDirectoryPath + "/" + directory
        self.networks = networks
        try Self.createDirectory(self.directory + "/" + Self.sharedName)
        networkSwitch = try Switch(networks: networks)
    }

    /// The directory that every host has as /mnt.
    public var sharedDirectory: String { directory + "/" + Self.sharedName }

    /// The command prefix that runs a program of this machine, such as nft or tcpdump, in the switch's network
    /// namespace. The program ends with the laboratory at the latest. Signals and the exit status are passed on as with
    /// ``Host/Access/enter``.
    public var enterSwitch: [String] { networkSwitch.namespaces.enterNetworkAndPID }

    /// The path of the switch's network namespace, for setns(2).
    public var switchNamespace: String { networkSwitch.namespaces.network }

    /// Adds a host, which is off, and creates its disk. A disk that exists keeps its contents.
    ///
    /// - Parameters:
    ///   - name: The host name: up to 63 letters, digits, hyphens and dots.
    ///   - number: A number from 1 to 255 that no other host has.
    ///   - interfaces: For network 0, 1 and so on, the host's addresses with their prefix lengths.
    public func addHost(_ name: String, number: Int, interfaces: [[String]]) throws(LaboratoryError) -> Host {
        let isHostName = name.utf8.allSatisfy { $0 < 128 && isalnum(Int32($0)) != 0 || "-.".utf8.contains($0) }
        guard isHostName, (1...63).contains(name.utf8.count), !name.hasPrefix("."), !name.hasPrefix("-"),
            name != Self.sharedName
        else {
            throw LaboratoryError(
                """
                '\(name)' is not a host name: use up to 63 letters, digits, hyphens and dots, \
                and not '\(Self.sharedName)'
                """
            )
        }
        guard (1...255).contains(number) else {
            throw LaboratoryError("the number of \(name) must be from 1 to 255, not \(number)")
        }
        guard interfaces.count <= networks else {
            throw LaboratoryError("\(name) has \(interfaces.count) interfaces, but the switch has \(networks) networks")
        }
        var checked: [Interface] = []
        for (network, addresses) in interfaces.enumerated() {
            checked.append(try Interface(host: number, network: network, addresses: addresses))
        }
        return try hosts.withLock { hosts throws(LaboratoryError) in
            if let other = hosts.first(where: { $0.name == name || $0.number == number }) {
                throw LaboratoryError(
                    """
                    there is already a host \(other.name) with the number \(other.number); \
                    choose another name and number
                    """
                )
            }
            let disk = directory + "/" + name
            for path in Boot.persistentDirectories { try Self.createDirectory(disk + "/" + path) }
            let host = Host(
                name: name,
                number: number,
                interfaces: checked,
                disk: disk,
                shared: sharedDirectory,
                networkSwitch: networkSwitch
            )
            hosts.append(host)
            return host
        }
    }

    /// The host with that name, if one has been added.
    public func host(named name: String) -> Host? { hosts.withLock { $0.first { $0.name == name } } }

    private static func createDirectory(_ path: String) throws(LaboratoryError) {
        do {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        } catch {
            throw LaboratoryError("cannot create the directory \(path): \(error)")
        }
    }
}
