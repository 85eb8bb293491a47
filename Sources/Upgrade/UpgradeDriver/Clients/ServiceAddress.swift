import Reporting
import WireFormat

/// A TCP port on an address.
package struct Endpoint: Codable, Sendable, Hashable {
    package var address: String
    package var port: UInt16

    package init(_ address: String, port: UInt16) {
        self.address = address
        self.port = port
    }

    /// From `192.0.2.1:80` or `[2001:db8::1]:80`.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[colon...].dropFirst()), port > 0 else {
            return nil
        }
        let host = text[..<colon]
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        guard let address = IPAddress(String(isBracketed ? host.dropFirst().dropLast() : host)),
            isBracketed == (address.family == .ipv6)
        else { return nil }
        self.init(address.description, port: port)
    }

    package var text: String { address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)" }
}

/// An address of a service, with the ports on which it answered another node at `plan`.
package struct ServiceAddress: Codable, Sendable, Equatable {
    package struct Port: Codable, Sendable, Equatable {
        /// The agents of these return only once the program serves.
        private static let promptPrograms: Set = [
            "postgres", "postmaster", "httpd", "apache2", "nginx", "haproxy", "redis-server", "mysqld", "mariadbd",
        ]
        private static let webServers: Set = ["httpd", "httpd.worker", "httpd-prefork", "apache2", "nginx"]
        private static let promptDelay = 10.0
        private static let longestDelay = 120.0
        package static let nfs: UInt16 = 2049
        package static let rpcbind: UInt16 = 111
        /// What a client of NFS version 3 needs to mount and to lock, as `rpcinfo -p` names it.
        package static let nfsPrograms = ["mountd", "nlockmgr", "status"]

        package var number: UInt16
        /// The one that listened.
        package var program: String?
        /// How a web server answered `HEAD /`.
        package var status: Int?
        /// Whether its server has greeted each node, with a text that is no error. Only a move from cman asks.
        package var greets: Bool?
        /// For rpcbind, the `nfsPrograms` that each node has reached. Their ports differ between systems and starts.
        package var rpcPrograms: [String]?

        package init(_ number: UInt16, program: String? = nil) {
            self.number = number
            self.program = program
        }

        package var isOfWebServer: Bool { program.map(Self.webServers.contains) == true }

        /// The others are known to wait for their client, or to count a client that hangs up as an error.
        package var mayGreet: Bool { program.map(Self.promptPrograms.union(Self.webServers).contains) != true }

        /// All that its check can show.
        var evidence: String {
            if let rpcPrograms { return "port \(number) leads to open ports (\(Phrase.commaList(rpcPrograms)))" }
            return "port \(number) \(greets == true ? "greets" : status == nil ? "is open" : "answers `HEAD /`")"
        }

        /// Not every site has a page at /, so an error counts only if it is worse than the one at `plan`.
        func serves(with answer: PortRound.Answer) -> Bool {
            guard unreachedPrograms(in: answer).isEmpty else { return false }
            guard case .status(let code) = answer, let status else { return answer.connects }
            func severity(_ code: Int) -> Int {
                switch code {
                case ..<400: 0
                case 401, 403: 2
                case ..<500: 1
                default: 3
                }
            }
            return severity(code) <= severity(status)
        }

        func unreachedPrograms(in answer: PortRound.Answer) -> [String] {
            guard case .programs(let reached) = answer else { return rpcPrograms ?? [] }
            return (rpcPrograms ?? []).filter { !reached.contains($0) }
        }

        /// For how many seconds it may stay silent after its resources have started.
        var delay: Double {
            program.map(Self.promptPrograms.contains) == true ? Self.promptDelay : Self.longestDelay
        }
    }

    /// rgmanager's service, or the resource that has the address.
    package var service: String
    package var address: String
    /// With Pacemaker, the resources that serve together with the address.
    package var companions: [String] = []
    /// Set for the address of a node, on which its instance of the clone `service` answers.
    package var node: String?
    package var ports: [Port] = []
    /// Those that are not probed, because the administrator has excused them or a node cannot reach them.
    package var ignoredPorts: [UInt16]?

    package init(of service: String, address: String) {
        self.service = service
        self.address = address
    }

    package func endpoint(of port: Port) -> Endpoint { Endpoint(address, port: port.number) }

    package var endpoints: [Endpoint] { ports.map(endpoint) }

    package mutating func ignore(_ port: UInt16) {
        ports.removeAll { $0.number == port }
        ignoredPorts = (ignoredPorts ?? []) + [port]
    }

    var names: Set<String> { Set(companions + [service]) }
}

/// `--port` and `--ignore-port`.
package struct PortCorrections: Sendable, Equatable {
    package struct Refusal: Error, CustomStringConvertible {
        package var problem: String
        package var remedy: String

        package var description: String { "\(problem): \(remedy)" }
    }

    package var added: [Endpoint] = []
    package var ignored: [Endpoint] = []

    package init() {}

    package var isEmpty: Bool { added.isEmpty && ignored.isEmpty }
}

extension PortCorrections.Refusal {
    fileprivate init(_ problem: String, choices: [String]) {
        self.init(
            problem: problem,
            remedy: choices.isEmpty ? "omit that option" : "use one of \(Phrase.commaList(choices))"
        )
    }
}

extension UpgradePlan {
    /// A node probes them all at once, with `select`.
    package static let portLimit = 500

    var hasPorts: Bool { addresses.contains { !$0.ports.isEmpty } }

    /// Repeating a correction changes nothing.
    package mutating func correct(_ corrections: PortCorrections) throws(PortCorrections.Refusal) {
        var corrected = addresses
        for endpoint in corrections.added + corrections.ignored {
            let indices = corrected.indices.filter { corrected[$0].address == endpoint.address }
            guard let first = indices.first else {
                let known = Set(corrected.filter { $0.node == nil }.map(\.address)).sorted()
                throw .init("\(endpoint.address) is no address of a service", choices: known)
            }
            let isKnown = indices.contains { corrected[$0].endpoints.contains(endpoint) }
            if !corrections.ignored.contains(endpoint) {
                if !isKnown { corrected[first].ports.append(ServiceAddress.Port(endpoint.port)) }
            } else if isKnown {
                for index in indices { corrected[index].ignore(endpoint.port) }
            } else if corrected[first].ignoredPorts?.contains(endpoint.port) != true {
                let known = indices.flatMap { corrected[$0].endpoints.map(\.text) }
                throw .init("\(endpoint.text) is not among the ports that are checked", choices: known)
            }
        }
        guard corrected.flatMap(\.ports).count <= Self.portLimit else {
            throw .init(problem: "the services have more than \(Self.portLimit) ports", remedy: "pass --accept ports")
        }
        addresses = corrected
    }
}

extension UpgradePlan {
    /// For how many seconds `port` may fail after a start. A web server may pass its requests to the other ports.
    package func delay(of port: ServiceAddress.Port, at address: ServiceAddress) -> Double {
        startLimit ?? (port.status == nil ? nil : address.ports.map(\.delay).max()) ?? port.delay
    }
}
