import Reporting
import UpgradeModel

/// The state of one port of a service that its manager runs.
struct PortState: Sendable {
    var address: ServiceAddress
    var port: ServiceAddress.Port
    /// The node that runs it.
    var owner: String
    var view: PortView
    /// Why a node that was asked has not probed it.
    var failure: DriverFinding?
    /// Whether the probe has waited for the greeting that the port had at `plan`.
    var mustGreet = false

    /// Nil if it is unknown. The owner's view does not stand in for a node that has failed to answer.
    var answer: PortRound.Answer? { failure == nil ? view.answer : view.remote?.answer }

    var isServed: Bool { mustGreet ? answer == .greeting : answer.map(port.serves) == true }

    var endpoint: Endpoint { address.endpoint(of: port) }

    /// Nil if it answers.
    var finding: DriverFinding? {
        let subject = "\(endpoint.text) of \(address.service)"
        guard let answer else {
            let cause = failure.map { " (\($0.sentence))" } ?? ""
            let text = "it is unknown whether \(subject) answers\(cause)"
            return DriverFinding(Problem(.unknown, text)).offering(
                .ports,
                of: endpoint.text,
                "; to go on regardless, pass"
            )
        }
        guard !isServed else { return nil }
        let observer = view.remote?.node ?? owner
        let fault =
            switch answer {
            case .status(let code):
                "answered `HEAD /` with \(port.status ?? 0) at `plan`, and now with \(code): read the web server's log"
            case .error(let text): "greeted its clients at `plan`, and now says \"\(text)\": read the server's log"
            case .programs:
                "led to \(Phrase.list(port.unreachedPrograms(in: answer))) at `plan`, which \(observer) now cannot "
                    + "reach: open the ports that `rpcinfo -p` lists in the firewall, as NFS version 3 needs them"
            case .open, .greeting: "greeted its clients at `plan`, and is now only open: read the server's log"
            case _ where view.local?.connects == true:
                "answers there, but no longer from \(observer): check the firewall, and the address's interface"
            case .refused:
                "answered at `plan`, and now refuses \(observer): check that \(port.program ?? "the application") "
                    + "runs, and listens on that address and port"
            case .silent:
                "answered at `plan`, and now does not answer \(observer): check the address, and the firewall"
            }
        let text = "\(subject) \(fault); if that is intended, pass --ignore-port \(Shell.word(endpoint.text))"
        return DriverFinding(.port, node: owner, text)
    }
}

extension UpgradeSite {
    /// Any two nodes include one without the address, and a third helps to tell a node's fault from the service's.
    private static var observerLimit: Int { 3 }
    /// In seconds. A server may first look its client's name up.
    private static var greetingTime: Int { 15 }

    /// Probes the ports of `running`, each of which comes with its owner. A server logs each connection that has waited
    /// for its greeting, so the surveys do without.
    func probe(
        _ running: [(address: ServiceAddress, owner: String)],
        from nodes: [String],
        withGreetings: Bool = false
    ) -> [PortState] {
        let targets = running.flatMap { address, _ in
            address.ports.map { port in
                var target = PortTarget(address.endpoint(of: port), asksStatus: port.status != nil)
                target.asksPrograms = port.rpcPrograms != nil
                if withGreetings, port.greets == true { target.greetingTime = Self.greetingTime }
                return target
            }
        }
        guard !targets.isEmpty else { return [] }
        var rounds: [PortRound] = []
        var failures: [DriverFinding] = []
        for answer in ask(.probePorts(targets), on: Array(nodes.prefix(Self.observerLimit)), for: \.asRounds) {
            switch answer.result {
            case .success(let own): rounds += own
            case .failure(let finding): failures.append(finding)
            }
        }
        return running.flatMap { address, owner in
            address.ports.map { port in
                let view = PortView(of: address.endpoint(of: port), in: rounds)
                let failure = failures.first { $0.node != owner } ?? (rounds.isEmpty ? failures.first : nil)
                var state = PortState(address: address, port: port, owner: owner, view: view, failure: failure)
                state.mustGreet = withGreetings && port.greets == true
                return state
            }
        }
    }
}

extension ClusterSnapshot {
    /// The nodes that can probe, those that are not being changed first.
    var observers: [String] {
        let answering = plan.clusterNodes.reversed().map(\.name).filter(survey.hasAnswer)
        return answering.filter { $0 != progress.visit?.node } + answering.filter { $0 == progress.visit?.node }
    }

    /// Other checks object to a service that does not run.
    var silentPorts: [DriverFinding] { survey.ports.compactMap(\.finding) }

    /// The same for ports whose resources have just started, and which `isOnTrial` selects. Each may take its time.
    func silentPorts(onTrial isOnTrial: (PortState) -> Bool) -> [DriverFinding] {
        survey.ports.filter(isOnTrial).compactMap { state in
            guard state.answer != nil else { return state.finding }
            var finding = state.finding?.lasting(plan.delay(of: state.port, at: state.address))
            finding?.starting = state.endpoint.text
            finding?.text += "; if it only needs longer, raise --start-timeout"
            return finding
        }
    }

    /// With Pacemaker, after a move. A port that stays silent on an updated node calls for a retreat.
    var silentPortsAfterMove: [DriverFinding] {
        silentPorts { _ in true }.map { $0.isOf(.port) ? blamingUpdate($0) : $0 }
    }
}
