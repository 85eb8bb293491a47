import Reporting
import TotemWire

extension NodeConfiguration {
    /// Why this member could make the others lose their checkpoints; nil if it cannot.
    ///
    /// In a new ring, only the lowest id that is left of each old ring passes the checkpoints on, and Ringbridge stores
    /// none (docs/protocol/openais-services.md#ckpt). Any node can fail, so one higher id is enough for that loss.
    package var threatToCheckpoints: ConfigurationError? {
        guard case .totem(let totem) = side, [.openais080, .corosync1].contains(totem.generation),
            let highest = totem.peers.map(\.id).max(), highest > id
        else { return nil }
        return ConfigurationError(
            ConfigurationPlace(file: place.file),
            "node \(id) stores no checkpoints (CKPT), so the members with higher ids would lose theirs whenever it has "
                + "the lowest id that is left",
            remedy: "give it an id above \(highest), or pass --without-checkpoints if no member uses them; "
                + "GFS and GFS2 use them for their POSIX locks"
        )
    }
}
