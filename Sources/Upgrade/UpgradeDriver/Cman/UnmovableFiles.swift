import Reporting

/// A local directory that several services use. A file in it moves with one of them only if it is known to be that
/// one's, because an outdated version would otherwise replace another service's latest.
package struct CommonTree: Sendable {
    package var path: String
    package var service: String
    package var others: [String]
    /// Whether the records show that it differs between the nodes, or that a service writes to it.
    package var hasData = false
    /// The services that have a file open for writing there which no other has.
    package var writers: Set<String> = []

    package init(_ path: String, of service: String, others: [String]) {
        (self.path, self.service, self.others) = (path, service, others)
    }

    /// The service that the administrator has named as the owner of all its data, unless something contradicts that.
    package func owner(accordingTo accepted: Waivers) -> String? {
        let claimants = claimants(in: accepted)
        return claimants.count == 1 && writers.isSubset(of: claimants) ? claimants[0] : nil
    }

    /// Whether the files whose owner is unknown stay where they are.
    package func staysBehind(accordingTo accepted: Waivers) -> Bool {
        owner(accordingTo: accepted).map { $0 != service } ?? accepted.covers(.leaving(path, by: service))
    }

    package var fact: String { "\(service) shares \(path) with \(Phrase.list(others))".visible }

    /// It ends where the waiver `leaving` belongs.
    package func remedy(after accepted: Waivers) -> String {
        let (rivals, claimants) = (writers.subtracting([service]).sorted(), claimants(in: accepted))
        let owning =
            if !rivals.isEmpty {
                "\(service) cannot own it, because files there are open for \(Phrase.list(rivals))."
            } else if claimants.count > 1 {
                "Only one of \(Phrase.list(claimants)) can own it, so remove the other waivers."
            } else {
                "If only \(service) writes there, pass \(Waiver.owning(path, by: service).option)."
            }
        return "give each service its own directory. \(owning.visible) To leave behind the files that \(service) "
            + "does not keep open, as a failover would, pass"
    }

    private func claimants(in accepted: Waivers) -> [String] {
        ([service] + others).filter { accepted.all.contains(.owning(path, by: $0)) }
    }

    /// For the journal, which has each waiver that has taken effect.
    func finding(waivedBy accepted: Waivers) -> DriverFinding {
        let waiver = owner(accordingTo: accepted).map { Waiver.owning(path, by: $0) } ?? .leaving(path, by: service)
        return DriverFinding(.stepFailed, fact).offering(waiver, ", hence")
    }
}

/// A copy has changed nothing, because these files differ between its nodes and may be another service's.
package struct DisputedFiles: Error {
    package var tree: CommonTree
    package var paths: [String]

    package init(_ paths: [String], in tree: CommonTree) { (self.paths, self.tree) = (paths, tree) }

    var text: String { "\(tree.fact), and nothing shows whose these files are: \(Phrase.shortList(paths))".visible }
}

extension Waiver {
    package static func owning(_ path: String, by service: String) -> Waiver {
        Waiver(.recorded, of: "\(service)-owns-\(path)")
    }

    package static func leaving(_ path: String, by service: String) -> Waiver {
        Waiver(.recorded, of: "\(service)-leaves-\(path)")
    }
}

extension LocalFileSummary {
    /// Nil unless the service has data in /tmp, which a new system empties at each boot.
    package func temporaryData(of service: String) -> DriverFinding? {
        guard !temporary.isEmpty else { return nil }
        let text = "\(service) uses \(Phrase.shortList(temporary)), and no file in /tmp moves with a service"
        let lead = ": keep that data elsewhere, or, if the service does not need it after a restart, pass"
        return DriverFinding(.stepFailed, text.visible).offering(.leaving("/tmp", by: service), lead)
    }
}
