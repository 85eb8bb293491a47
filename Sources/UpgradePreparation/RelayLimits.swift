import Configuration
import TotemWire

/// What the relay cannot join yet.
enum RelayLimits {
    /// Why the ring of `settings` cannot take part in an upgrade node by node; empty when it can.
    static func reasons(against settings: CorosyncSettings) -> [ConfigurationError] {
        let transport = settings.generation < .corosync3 ? oldTransport(settings) : newTransport(settings)
        return transport + secondRings(settings) + addresses(settings) + settings.inlineKeyRefusals
    }

    private static func oldTransport(_ settings: CorosyncSettings) -> [ConfigurationError] {
        let entry = settings["totem.transport"]
        switch entry?.value {
        case "udpu", "udp": return []
        case "knet":
            return [error(entry, settings, "transport: knet is corosync 3's own", "name the file of the old nodes")]
        case "iba": return [error(entry, settings, "transport: iba (RDMA) is not supported", "only udpu and udp are")]
        default:
            // corosync knows keys in lower case only.
            guard let similar = entry ?? settings.values.first(where: { $0.key.lowercased() == "totem.transport" })?.value else {
                return []
            }
            return [
                error(
                    similar,
                    settings,
                    "\(similar.key): \(similar.value): that is multicast on old nodes",
                    "write transport: udp into this copy of the file, if the nodes find each other so"
                )
            ]
        }
    }

    private static func newTransport(_ settings: CorosyncSettings) -> [ConfigurationError] {
        let entry = settings["totem.transport"]
        guard ["knet", "udpu"].contains(settings.transport) else {
            return [error(entry, settings, "transport: \(settings.transport) is not supported yet", "write transport: knet or udpu")]
        }
        guard settings.transport != "knet", settings.isProtected else { return [] }
        return [
            error(entry, settings, "corosync 3 encrypts knet only, and does not start", "take crypto_cipher, crypto_hash and secauth out")
        ]
    }

    /// What to do where the old file does not say who is at which address.
    private static let completion = "have `ringbridge convert` write a copy with a nodelist: --members and --old-copy"

    private static func secondRings(_ settings: CorosyncSettings) -> [ConfigurationError] {
        let section = settings.interfaces.keys.filter { $0 > 0 }.min().flatMap { settings.interfaces[$0]?.sections.last }
        let number = section?.entries.last { ["ringnumber", "linknumber"].contains($0.key) }
        let address = settings.nodes.lazy.compactMap { $0.secondAddresses.first }.first
        // `rrp_mode` alone makes no second ring.
        guard let entry = number ?? address else { return [] }
        guard settings.generation < .corosync3 else {
            guard settings.transport != "knet" else { return [] }
            return [error(entry, settings, "\(entry.key): \(entry.value): corosync 3 has several links with knet only", "remove it")]
        }
        // Who lists nobody at all is told so.
        guard !settings.nodes.isEmpty || !settings.listedMembers.isEmpty else { return [] }
        guard settings.nodes.isEmpty || settings.nodes.contains(where: { $0.values["ring1_addr"] == nil }) else { return [] }
        return [
            error(
                entry,
                settings,
                "\(entry.key): \(entry.value): the second ring has no ring1_addr of every node",
                settings.nodes.isEmpty
                    ? completion : "write it for every node into this copy of the file: the relay speaks on both"
            )
        ]
    }

    private static func addresses(_ settings: CorosyncSettings) -> [ConfigurationError] {
        let all = settings.nodes.compactMap { $0.values["ring0_addr"] } + settings.listedMembers
        guard !settings.nodes.isEmpty || !all.isEmpty else {
            return [
                error(
                    nil,
                    settings,
                    "lists no members",
                    settings.generation < .corosync3
                        ? completion : "write a nodelist with nodeid, name and ring0_addr of every node"
                )
            ]
        }
        return all.compactMap { entry in
            guard entry.value.contains(" ") else { return nil }
            return error(entry, settings, "\(entry.key): \(entry.value) is no address", "give comments a line of their own")
        }
    }

    private static func error(
        _ entry: CorosyncSettings.Entry?,
        _ settings: CorosyncSettings,
        _ problem: String,
        _ remedy: String
    ) -> ConfigurationError {
        ConfigurationError(entry?.place ?? settings.place, problem, remedy: remedy)
    }
}

extension CorosyncSettings.Group {
    /// A node's addresses on other rings than the first, in their order.
    var secondAddresses: [CorosyncSettings.Entry] {
        values.values.filter { $0.key.hasPrefix("ring") && $0.key.hasSuffix("_addr") && $0.key != "ring0_addr" }.sorted { $0.key < $1.key }
    }
}

extension CorosyncSettings {
    /// `transport`, or what each generation takes without one.
    var transport: String { values["totem.transport"]?.value ?? (generation < .corosync3 ? "udp" : "knet") }
}
