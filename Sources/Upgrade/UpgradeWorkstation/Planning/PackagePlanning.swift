import PacemakerPreflight
import Reporting
import UpgradeDriver

/// Whether the packages that the resources need will stay.
extension Planner {
    func checkNeededPackages() throws {
        guard plan.system != nil, plan.hasPacemaker, let dc = plan.dc(in: survey) else { return }
        let text = try ask(.readCIB, on: dc, for: \.asText)
        let nodes = plan.nodes.filter { $0.onlyVotes != true && !plan.idleNodes.contains($0.name) }
        var needs = PackageNeeds(updates: updates, accepted: request.accepted)
        for answer in site.ask(.readNeededPackages(cib: text), on: nodes.map(\.name), for: \.asLists) {
            switch answer.result {
            case .success(let users): needs.users[answer.node] = users
            case .failure(let finding):
                note("packages", "not checked: which packages the resources need (\(finding.sentence))")
            }
        }
        if changesRelease, let cib { needs.additions = targetRelease?.furtherPackages(for: cib) ?? [:] }
        plan.neededPackages = needs.allUsers
        findings += needs.findings
        // A package such as postgresql-15 has one major version for good.
        for (package, users) in needs.allUsers where package.contains(/^postgresql-?\d/) && needs.stays(package) {
            findings.removeAll { finding in
                finding.remedy == SystemRelease.keepPostgreSQL && users.contains { finding.summary.hasSuffix(" \($0)") }
            }
        }
    }
}

/// Compares the packages that have the resources' agents and programs with the changes that the hook `check` lists.
struct PackageNeeds {
    private static let subject = "packages"

    /// By node.
    var updates: [String: [PackageChange]]
    var accepted: Waivers = []
    /// By node and package, the resources that need it.
    var users: [String: [String: [String]]] = [:]
    /// The same for the new release's further packages, which the findings about agents name.
    var additions: [String: [String]] = [:]

    var allUsers: [String: [String]] {
        users.values.reduce(into: [:]) { all, own in all.merge(own) { Set($0 + $1).sorted() } }
    }

    func stays(_ package: String) -> Bool {
        hosts(of: package).allSatisfy { updates[$0] != nil && !isRemoved(package, from: $0) }
    }

    var findings: [Finding] {
        var findings: [Finding] = []
        var unknown: [String] = []
        for (package, resources) in allUsers.sorted(by: { $0.key < $1.key }) {
            let label = Self.label(package, resources)
            let losers = hosts(of: package).filter { isRemoved(package, from: $0) }
            if !losers.isEmpty {
                findings.append(loss(of: package, "\(label) would be removed from \(Phrase.shortList(losers))"))
            } else if stays(package) {
                findings.append(.ok("\(label) stays installed", about: Self.subject))
            } else {
                unknown.append(package)
            }
        }
        for (package, resources) in additions.sorted(by: { $0.key < $1.key }) {
            let lacking = users.keys.filter { users[$0]?[package] == nil && changes(of: package, on: $0).isEmpty }
            let summary = "\(Self.label(package, resources)) is a separate package in the new release"
            if lacking.contains(where: { updates[$0] != nil }) {
                findings.append(loss(of: package, "\(summary), and would not be installed"))
            }
        }
        guard !unknown.isEmpty else { return findings }
        let summary = "not checked: whether the upgrade keeps \(Phrase.list(unknown)), which the resources need"
        return findings + [Finding(.notice, about: Self.subject, summary, remedy: "list the updates in a hook check")]
    }

    private static func label(_ package: String, _ resources: [String]) -> String {
        "\(package) (for \(Phrase.shortList(resources)))"
    }

    private func hosts(of package: String) -> [String] { users.keys.filter { users[$0]?[package] != nil }.sorted() }

    private func changes(of package: String, on node: String) -> [PackageChange] {
        (updates[node] ?? []).filter { $0.name.prefix { $0 != ":" } == package }
    }

    /// dnf can list a package both as replaced and as updated.
    private func isRemoved(_ package: String, from node: String) -> Bool {
        let changes = changes(of: package, on: node)
        return !changes.isEmpty && changes.allSatisfy { $0.to == nil }
    }

    private func loss(of package: String, _ summary: String) -> Finding {
        let waiver = Waiver(.agents, of: package)
        let remedy = "let the hooks install it (with apt, add it to `packages` in settings.sh)"
        guard !accepted.covers(waiver) else { return .warn(summary, remedy: remedy, about: Self.subject) }
        let alternative = "if another package replaces it, pass \(waiver.option)"
        return .fail(summary, remedy: "\(remedy); \(alternative)", about: Self.subject)
    }
}
