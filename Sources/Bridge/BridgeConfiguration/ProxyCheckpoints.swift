import Configuration
import Reporting
import TotemWire

extension BridgeSettings {
    /// In a new ring, only the lowest id that is left of each old ring passes the checkpoints on, and a proxy stores
    /// none (docs/protocol/openais-services.md#ckpt). The legacy nodes usually have the lowest ids.
    package var threatToCheckpoints: Finding? {
        guard [.openais080, .corosync1].contains(corosyncConf.generation), !ringLacksCheckpoints else { return nil }
        return Finding(
            .critical,
            about: "checkpoints",
            at: place,
            "the proxies store no checkpoints (CKPT), so the ring's members would lose theirs whenever a proxy has the "
                + "lowest id that is left",
            remedy: "set totem.withoutCheckpoints to true if no member uses them; "
                + "GFS and GFS2 use them for their POSIX locks"
        )
    }

    package func refuseThreatToCheckpoints() throws(ConfigurationError) {
        guard let threat = threatToCheckpoints else { return }
        throw ConfigurationError(place, threat.summary, remedy: threat.remedy ?? "")
    }
}
