import ClusterTransport
import Glibc
import LinuxRuntime
import UpgradeDriver
import WireFormat

/// Looks at what a node needs besides the cluster stack.
enum HostInspection {
    private static let probeMilliseconds: Int32 = 5000
    /// The exit status of certutil. Any other failure says nothing about the certificates.
    private static let refusedByNSS: Int32 = 255
    /// It holds 0 for TCP, and 1 for SCTP.
    private static let dlmProtocol = "/sys/kernel/config/dlm/cluster/protocol"

    static func setup(ring: RingAddresses) throws -> HostSetup {
        var setup = HostSetup()
        // A node that comes from cman has either its old or its new address.
        let present = Set(try NetworkInterface.localAddresses().map(\.description))
        var ring = ring
        ring.own = ring.own.filter(present.contains)
        if let firewalld = try Firewalld.running(for: ring) {
            let saved = try firewalld.ringZones(isPermanent: true)
            let zones = try firewalld.ringZones()
            setup.zones = zones
            let unsaved = zip(zones, saved).flatMap { zone, saved in
                zone.acceptsAll && !saved.acceptsAll
                    ? ["the ring's interface"] : zone.openings.filter { !saved.has($0) }.map(\.text)
            }
            setup.unsaved = Set(unsaved).sorted()
        }
        setup.certificates = try certificates()
        setup.watchdog = watchdog()
        let lines = (NodeFiles.text(of: HostSetup.dlmConfiguration) ?? "").split(whereSeparator: \.isNewline)
        let options = lines.map { String($0.prefix { $0 != "#" }.filter { !$0.isWhitespace }) }
        setup.dlmOptions = Set(options).subtracting([""]).sorted()
        return setup
    }

    /// It is never opened, because that would arm it.
    private static func watchdog() -> String? {
        let named = NodeFiles.variable("SBD_WATCHDOG_DEV", in: NodeObserver.sbdConfiguration) ?? ""
        let device = named.isEmpty ? "/dev/watchdog" : named
        return access(device, F_OK) == 0 ? device : nil
    }

    private static func certificates() throws -> HostSetup.Certificates? {
        let directory = HostSetup.certificateDirectory
        let hasNewFormat = access("\(directory)/cert9.db", F_OK) == 0
        guard hasNewFormat || access("\(directory)/cert8.db", F_OK) == 0 else { return nil }
        // The nickname is the default of corosync-qdevice. Its package depends on certutil.
        guard ClusterTool.path(of: "certutil") ?? ClusterTool.path(of: "corosync-qdevice") != nil else {
            return .unreadable
        }
        do {
            try Tool.run("certutil", ["-L", "-d", directory, "-n", "Cluster Cert"])
        } catch let failure as Tool.Failure where failure.status == refusedByNSS {
            return .unreadable
        }
        return hasNewFormat ? .readable : .oldFormat
    }

    /// Whether a connection of this node's DLM would get through to `address`. Nothing listens there yet, so a reset is
    /// the answer of an open port; firewalld answers with "host prohibited", or not at all.
    static func isReachable(_ address: String, port: UInt16) throws -> Bool {
        var hints = addrinfo()
        hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(address, "\(port)", &hints, &list) == 0, let info = list?.pointee else {
            throw DriverFinding(.stepFailed, "\(address) is not an address")
        }
        defer { freeaddrinfo(list) }
        let type = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        let usesSCTP = NodeFiles.text(of: dlmProtocol)?.hasPrefix("1") == true
        let number = socket(info.ai_family, Int32(type), usesSCTP ? Int32(IPPROTO_SCTP) : 0)
        guard number >= 0 else { throw SystemCallError("probe \(address)", code: errno) }
        defer { close(number) }
        var result = connect(number, info.ai_addr, info.ai_addrlen) == 0 ? 0 : errno
        if result == EINPROGRESS {
            var waiting = pollfd(fd: number, events: Int16(POLLOUT), revents: 0)
            guard poll(&waiting, 1, probeMilliseconds) == 1 else { return false }
            var size = socklen_t(MemoryLayout<Int32>.size)
            getsockopt(number, SOL_SOCKET, SO_ERROR, &result, &size)
        }
        // A host that has yet to load SCTP says that it does not know the protocol.
        return [0, ECONNREFUSED, ENOPROTOOPT].contains(result)
    }
}
