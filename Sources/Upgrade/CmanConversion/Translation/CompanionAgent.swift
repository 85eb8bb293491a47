import Configuration

/// Follows a native agent in its group, and does what only rgmanager's agent did.
package enum CompanionAgent: String, CaseIterable {
    case link, quota

    /// The kernel turns their quotas on when it mounts them.
    private static let typesWithOwnQuotas: Set = ["xfs", "gfs2"]
    private static let quotaOptions: Set<Substring> = ["quota", "usrquota", "grpquota", "usrjquota", "grpjquota"]

    /// Nil if `resource` needs none.
    init?(of resource: ResourceTree) {
        let element = resource.definition
        switch resource.type {
        case .ip where !["0", "no", "off", "false"].contains(element.take("monitor_link")): self = .link
        case .fs where Self.hasQuotas(element): self = .quota
        default: return nil
        }
    }

    var agent: PacemakerConfiguration.Agent { .init(standard: "ocf", provider: "rgmanager", type: rawValue) }

    var script: String { self == .link ? EmbeddedFiles.link_sh : EmbeddedFiles.quota_sh }

    func primitive(after native: PacemakerConfiguration.Primitive, identifiers: inout Identifiers)
        -> PacemakerConfiguration.Primitive
    {
        var primitive = native
        primitive.id = identifiers.make("\(native.id)-\(rawValue)")
        primitive.agent = agent
        primitive.parameters = native.parameters.filter { $0.key == (self == .link ? "ip" : "directory") }
        if self == .quota { primitive.operations = OperationTranslation.defaults(for: nil) }
        return primitive
    }

    private static func hasQuotas(_ element: ConfElement) -> Bool {
        let options = (element.peek("options") ?? "").split(separator: ",").map { $0.prefix { $0 != "=" } }
        return !quotaOptions.isDisjoint(with: options) && !options.contains("noquota")
            && !typesWithOwnQuotas.contains(element.peek("fstype") ?? "")
    }
}
