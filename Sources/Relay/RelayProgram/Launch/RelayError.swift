import Configuration
import Glibc
import LinuxRuntime
import RelayStatusAPI
import Reporting

/// Why a relay cannot run here.
enum RelayError: Error, CustomStringConvertible {
    /// This host has the addresses of these nodes.
    case notOneNode([String])
    /// There is no node of this name.
    case unknownNode(String)
    /// Another process has a port that the relay needs.
    case portInUse(UInt16, isOld: Bool)
    /// The relay lacks the privileges to use other hosts' addresses.
    case notPrivileged
    /// corosync has been running without a relay.
    case daemonWasCutOff

    var description: String {
        switch self {
        case .notOneNode(let names) where names.isEmpty:
            """
            no address of this host is in the nodelist; run the relay on an upgraded node, \
            with its own address in both files
            """
        case .notOneNode(let names):
            """
            this host has the addresses of several nodes (\(names.joined(separator: ", ").visible)); \
            choose one with --node
            """
        case .unknownNode(let name):
            "no node is called \(name.visible); pass a name from the nodelist to --node, or omit the option"
        case .portInUse(let port, let isOld):
            """
            UDP port \(port) of this node is in use: \(isOld ? "corosync 2" : "another program"), or another relay, \
            runs here; stop it first
            """
        case .notPrivileged:
            """
            the relay must send from other nodes' addresses and set routing rules: run it as root, \
            or with CAP_NET_ADMIN and CAP_NET_RAW
            """
        case .daemonWasCutOff:
            """
            corosync has run here without a relay for too long, so the other nodes consider it dead; with SBD or the \
            DLM, \(GuardAction.fencingRemedy); without them, stop Pacemaker and corosync, \
            and start them after the relay
            """
        }
    }

    /// Whether `error` is transient: a missing address, a resolver that does not answer, a port in use.
    static func canPass(_ error: any Error) -> Bool {
        switch error {
        case RelayError.notOneNode(let names): names.isEmpty
        case RelayError.portInUse: true
        case let error as ConfigurationError: error.isTransient
        case let error as SystemCallError:
            [EADDRINUSE, EADDRNOTAVAIL, ENOMEM, ENOBUFS, ENFILE, EAGAIN, ENOSPC].contains(error.code)
        default: false
        }
    }
}
