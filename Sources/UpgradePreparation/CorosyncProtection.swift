import Configuration
import TotemWire

/// What a corosync.conf says against strangers.
extension CorosyncSettings {
    /// Whether packets are encrypted or authenticated. Where the file says nothing, they are in corosync 2 and are not in corosync 3
    /// (docs/protocol/totem-security.md).
    var isProtected: Bool {
        let secauth = values["totem.secauth"]?.value
        let isOn = generation < .corosync3 ? secauth != "off" : secauth == "on"
        return ["totem.crypto_cipher", "totem.crypto_hash"].contains { values[$0].map { $0.value != "none" } ?? isOn }
    }

    /// The key file. Both generations look at the same place when the file names none.
    var keyPath: String { values["totem.keyfile"]?.value ?? "/etc/corosync/authkey" }

    /// Why a file that holds a key cannot be used: copies of it go to every node, where all users can read them. A key that is misplaced
    /// or unused is as secret as one that works.
    var inlineKeyRefusals: [ConfigurationError] {
        let isInUse = isProtected && values["totem.keyfile"] == nil
        return Self.inlineKeys(in: root).map { $0.inlineKeyRefusal(isInUse: isInUse) }
    }

    private static func inlineKeys(in section: CorosyncSection) -> [Entry] {
        let own: [Entry] = section.entries.filter { ["key", "totem.key"].contains($0.key.lowercased()) }
        let inner: [Entry] = section.sections.flatMap { inlineKeys(in: $0) }
        return own + inner
    }
}
