import OutageLedger
import Reporting

extension Wording {
    package func possibility(_ cause: Cause) -> String {
        isOfCman ? cause.possibility.replacing("corosync", with: "cman") : cause.possibility
    }

    package func advice(_ cause: Cause) -> String { isOfCman ? cause.adviceForCman : cause.advice }

    func mismatch(of hosts: [Host], in settings: [Setting]) -> String {
        let what = settings.isEmpty ? "configuration" : Phrase.list(settings.map(\.phrase), conjunction: "or")
        return hosts.count == 1
            ? "\(host(hosts[0])) has a different \(what)"
            : "\(hosts.isEmpty ? "the nodes" : self.hosts(hosts)) differ in their \(what)"
    }

    func overload(of hosts: [Host]) -> String {
        "\(self.hosts(hosts)) is overloaded: corosync does not get to run in time"
    }

    /// `nodes 1 and 2`, or `node 3 and nodes 1 and 2`, to follow "between".
    package func ends(of pairs: Set<Pair>) -> String {
        let all = Set(pairs.flatMap(\.hosts))
        let hub = all.filter { host in pairs.allSatisfy { $0.has(host) } }
        guard hub.count == 1 else { return hosts(all.sorted()) }
        return "\(hosts(Array(hub))) and \(hosts(all.subtracting(hub).sorted()))"
    }

    func reason(for location: Location) -> Fault.Reason {
        let places = location.places.map { place in
            switch place {
            case .pair(let pair): "the path between \(hosts(pair.hosts))"
            case .node(let node): host(node)
            case .side(let side): "a split between \(hosts(side.sorted())) and the rest"
            case .network: "the whole network"
            }
        }
        guard places.count != 1 else {
            return Fault.Reason(
                "place",
                "only \(places[0]) explains the failed contacts, and contradicts no working one"
            )
        }
        return Fault.Reason(
            "no place",
            places.isEmpty
                ? "no single place explains the failed contacts" : "\(Phrase.list(places)) fit the contacts alike"
        )
    }
}
