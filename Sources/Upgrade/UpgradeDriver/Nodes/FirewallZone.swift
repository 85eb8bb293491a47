/// The traffic that one zone of firewalld admits.
public struct FirewallZone: Codable, Sendable, Equatable {
    /// A range of ports, as in `5404-5412/udp`.
    package struct Ports: Codable, Sendable, Equatable {
        package enum Transport: String, Codable, Sendable {
            case tcp, udp, sctp, dccp
        }

        package static let dlm = Ports(21_064, .tcp)

        package var first: UInt16
        var last: UInt16
        var transport: Transport

        package init(_ port: UInt16, _ transport: Transport) {
            first = port
            last = port
            self.transport = transport
        }

        init?(_ text: Substring) {
            let parts = text.split(separator: "/")
            guard parts.count == 2, let transport = Transport(rawValue: String(parts[1])) else { return nil }
            let ends = parts[0].split(separator: "-").map { UInt16($0) }
            guard let first = ends.first ?? nil, let last = ends.last ?? nil, first <= last else { return nil }
            self.init(first, transport)
            self.last = last
        }

        var text: String { "\(first)\(first == last ? "" : "-\(last)")/\(transport.rawValue)" }
    }

    /// A service, or ports that were opened by number.
    package struct Opening: Codable, Sendable, Equatable {
        package var service: String?
        var ports: [Ports]

        package var text: String { service.map { "the service \($0)" } ?? ports.map(\.text).joined(separator: " ") }

        var options: [String] { service.map { ["--add-service=\($0)"] } ?? ports.map { "--add-port=\($0.text)" } }
    }

    static let clusterService = "high-availability"

    package var name: String
    /// The address of the node that this holds for; nil if it is unknown, or in a plan of version 0.2.0.
    package var peer: String?
    package var acceptsAll = false
    package var openings: [Opening] = []

    /// Reads `firewall-cmd --list-all`. `describe` returns `firewall-cmd --info-service`. A rich rule that accepts
    /// counts unless `isForRing` rejects its source.
    public init(
        name: String,
        listing: String,
        isForRing: (Substring) -> Bool = { _ in true },
        describe: (String) throws -> String
    ) rethrows {
        self.name = name
        acceptsAll = Self.values(of: "target", in: listing) == ["ACCEPT"]
        var services = Self.values(of: "services", in: listing)
        var ports = Self.values(of: "ports", in: listing)
        for line in listing.split(whereSeparator: \.isNewline) {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.first == "rule", words.contains("accept") else { continue }
            func value(_ key: String) -> Substring? {
                words.first { $0.hasPrefix("\(key)=\"") }?.split(separator: "\"").dropFirst().first
            }
            guard !words.contains("icmp-type"), !words.contains("source-port") else { continue }
            let hasSource = words.contains("source") && !words.contains("NOT")
            if hasSource, let source = value("address"), !isForRing(source) { continue }
            if let service = value("name") {
                services.append(service)
            } else if let port = value("port"), let transport = value("protocol") {
                ports.append("\(port)/\(transport)")
            } else if value("value") == nil {
                acceptsAll = true
            }
        }
        for service in Set(services).sorted() {
            let own = Self.values(of: "ports", in: try describe(String(service)))
            openings.append(Opening(service: String(service), ports: own.compactMap(Ports.init)))
        }
        openings += ports.compactMap(Ports.init).map { Opening(ports: [$0]) }
    }

    package func passes(_ ports: Ports) -> Bool {
        let open = openings.flatMap(\.ports).filter { $0.transport == ports.transport }.sorted { $0.first < $1.first }
        var next = Int(ports.first)
        for range in open where range.first <= next { next = max(next, Int(range.last) + 1) }
        return acceptsAll || next > ports.last
    }

    /// The ports of a service differ between releases, so its name is enough.
    package func has(_ opening: Opening) -> Bool {
        let isListed = opening.service != nil && openings.contains { $0.service == opening.service }
        return isListed || opening.ports.allSatisfy(passes)
    }

    /// The words after `key:` in a listing.
    package static func values(of key: String, in listing: String) -> [Substring] {
        let lines = listing.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace) }
        return lines.filter { $0.first == "\(key):" }.flatMap { $0.dropFirst() }
    }
}
