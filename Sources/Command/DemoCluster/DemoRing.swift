/// The rings to which the demonstration can bridge a legacy cluster, by their `--dialect` names.
public enum DemoRing: String, CaseIterable, Sendable {
    case corosync3 = "corosync-3"
    case corosync2 = "corosync-2"
    /// With cman of RHEL 6.
    case corosync1 = "corosync-1"
    /// With cman of RHEL 5.
    case openais080 = "openais-0.80"
    /// With the first cman on Totem.
    case totem2005 = "totem-2005"

    /// Whether cman runs above it.
    var hasCman: Bool { self != .corosync3 && self != .corosync2 }
}
