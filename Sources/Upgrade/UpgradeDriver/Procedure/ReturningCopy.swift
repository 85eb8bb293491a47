import Applications
import Reporting

/// A copy that has missed writes, from the end of its standby until it is seen in sync. Its primary can die at any
/// moment after a gate, so a constraint keeps it from being promoted.
struct ReturningCopy: Codable, Sendable, Hashable {
    var resource: String
    var node: String

    /// In a waiver.
    var name: String { "\(resource)@\(node)" }

    func waiver(of check: Check) -> Waiver { Waiver(check, of: name) }
}

extension ServiceBaseline {
    /// The copies of a bundle run on nodes of their own, which no such constraint reaches. Galera's agent finds the
    /// newest data itself, and copies that are all primaries have no successor.
    var dangerOfBundle: String? {
        let primaries = copies.count(where: \.isPrimary)
        guard isInBundle, primaries == 1 || kind != .galera && primaries < copies.count else { return nil }
        return "\(resource) is in a bundle, so a returning copy could be promoted before it has caught up"
    }
}

extension UpgradePlan {
    /// The copies that may start when `setting` ends.
    func copies(stoppedBy setting: CIBSetting) -> [ReturningCopy] {
        nodes.flatMap { node in
            let stopped = switchable(on: node).filter {
                [.standby(node: node.name), ban($0, from: node.name, role: nil).setting].contains(setting)
            }
            return stopped.map { ReturningCopy(resource: $0.resource, node: node.name) }
        }
    }

    func service(of copy: ReturningCopy) -> ServiceBaseline? { replicated.first { $0.resource == copy.resource } }

    func ban(of copy: ReturningCopy) -> CIBChange {
        let resource = service(of: copy)?.topLevel ?? copy.resource
        return CIBChange(.staleCopy(resource: resource, node: copy.node, role: promotedRoleName), "-INFINITY")
    }

    func mark(of copy: ReturningCopy) -> NodeChange? {
        let mark = service(of: copy).map { NodeChange.markStale(resource: $0.resource, $0.kind, node: copy.node) }
        return mark?.operations.isEmpty == false ? mark : nil
    }

    func unban(of copy: ReturningCopy) -> CIBChange { CIBChange(ban(of: copy).setting, nil) }

    /// For `plan`.
    package var findingsOnBundles: [Finding] {
        replicated.compactMap { service -> Finding? in
            guard let summary = service.dangerOfBundle else { return nil }
            let waiver = Waiver(.bundlePromotion, of: service.resource)
            guard !accepts(waiver) else {
                return Finding(.warning, about: "replicas", summary)
            }
            let remedy = "if its agent prevents that, or you accept the risk, pass \(waiver.option)"
            return Finding(.critical, about: "replicas", summary, remedy: remedy)
        }
    }
}
