import Configuration
import Reporting

/// The two CIB entries that keep Pacemaker away from a legacy node (docs/upgrade/cman-to-corosync.md), as commands.
package struct PacemakerExclusion: Sendable, Hashable {
    package let id: UInt32
    /// The node's name in Pacemaker.
    package var name: String

    package init(id: UInt32, name: String) {
        self.id = id
        self.name = name
    }

    package var addCommands: [String] { addition.map(Shell.line) }
    package var removeCommands: [String] { removal.map(Shell.line) }

    /// The same commands as lists of words.
    package var addition: [[String]] { [Self.creation(of: ban, in: "constraints"), setType("remote")] }
    package var removal: [[String]] { [setType("member"), Self.removal(ofBan: banID)] }

    /// Pacemaker starts no resource until it has probed every member, unless a constraint turns the probes off.
    package var addBan: String { Shell.line(Self.creation(of: ban, in: "constraints")) }

    /// The constraint as XML.
    package var ban: String {
        let scope = #"rsc-pattern=".*" node="\#(Self.escaped(name))" score="-INFINITY" resource-discovery="never""#
        return #"<rsc_location id="\#(banID)" \#(scope)/>"#
    }

    /// The scheduler exempts a remote node without a connection resource from startup fencing (`handle_startup_fencing`
    /// in Pacemaker's lib/pengine/unpack.c). `startup-fencing=false` would exempt the upgraded nodes too.
    package var markRemote: String { Shell.line(setType("remote")) }
    package var markMember: String { Shell.line(setType("member")) }

    package static func removeBan(_ id: String) -> String { Shell.line(removal(ofBan: id)) }

    private static func removal(ofBan id: String) -> [String] {
        ["cibadmin", "-D", "-o", "constraints", "-X", #"<rsc_location id="\#(escaped(id))"/>"#]
    }

    package var banID: String {
        let isValid = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
        return "legacy-\(isValid ? name : String(id))"
    }

    private func setType(_ type: String) -> [String] {
        Self.creation(of: #"<node id="\#(id)" uname="\#(Self.escaped(name))" type="\#(type)"/>"#, in: "nodes")
    }

    private static func creation(of xml: String, in scope: String) -> [String] {
        ["cibadmin", "-M", "-c", "-o", scope, "-X", xml]
    }

    private static func escaped(_ value: String) -> String { PageText.html(value) }
}

extension BridgeSettings {
    /// The name of `node` in the ring's file, which Pacemaker uses.
    package func ringName(of node: Node) -> String {
        corosyncConf.nodes.first { $0.id == node.id }?.givenName ?? node.name
    }
}
