import Fixtures

/// What was done while a fixture was recorded: its `scenario.txt` (docs/reference/fixtures.md#scenarios).
package struct Scenario: Equatable {
    /// A CPG client, of which a node can have several.
    struct Client: Hashable {
        var node: Int
        var name: String
    }

    enum Action: Equatable {
        case start(Int, configVersion: Int?)
        case stop(Int)
        case kill(Int)
        case pause(Int)
        case resume(Int)
        /// These nodes are cut off from the others.
        case partition([Int])
        /// A node loses one of its networks.
        case cut(Int, link: Int)
        case lose(percent: Int)
        /// A node receives no longer packets.
        case limit(Int, bytes: Int)
        case heal
        case join(Client, group: String)
        case leave(Client, group: String)
        case send(Client, group: String, count: Int, bytes: Int)
        case exit(Client)
        case end
    }

    struct Event: Equatable {
        var time: Duration
        var action: Action
    }

    /// A case of `ringbridge compat`, which has steps that no action describes.
    struct Case: Equatable {
        var scenario: CompatCase
        var seed: UInt64?
        var profile: CompatProfile

        fileprivate static let seedPrefix = "seed-"

        var line: String { "case \(seed.map { "\(Self.seedPrefix)\($0)" } ?? scenario.rawValue) \(profile.rawValue)" }
    }

    /// It takes the place of all actions.
    private(set) var compatCase: Case?
    /// The starts of the nodes that have formed their ring before the capture begins.
    private(set) var setup: [Action] = []
    /// In the order of their times.
    private(set) var events: [Event] = []

    private static let longestRun = 600.0
    private static let eventLimit = 10_000
    private static let largestMessage = 1_000_000
    /// For the messages of one line, in bytes.
    private static let largestLoad = 16_000_000

    /// `addresses` are those of each node, from node 1 on.
    package init(text: String, file: String, addresses: [[String]]) throws(FixtureError) {
        for (number, line) in zip(1..., text.split(separator: "\n", omittingEmptySubsequences: false)) {
            var words = Words(line.prefix { $0 != "#" }, place: "\(file):\(number)", addresses: addresses)
            guard let first = words.rest.popFirst() else { continue }
            if first == "case", compatCase == nil {
                compatCase = try words.compatCase()
                continue
            }
            if first == "before" {
                let action = try words.action().action
                guard case .start = action else { throw words.error("only `start` can come before the capture") }
                setup.append(action)
                continue
            }
            guard let seconds = Double(first), (0...Self.longestRun).contains(seconds) else {
                throw words.error("begin the line with `before`, or with a time of at most \(Int(Self.longestRun)) s")
            }
            let (action, repeats, interval) = try words.action()
            guard events.count + repeats <= Self.eventLimit else {
                throw words.error("a scenario can have at most \(Self.eventLimit) events")
            }
            events += (0..<repeats).map { Event(time: .seconds(seconds) + interval * $0, action: action) }
        }
        events.sort { $0.time < $1.time }
        guard compatCase == nil || events.isEmpty && setup.isEmpty else {
            throw FixtureError(file, "has both a `case` and actions; remove either")
        }
        guard compatCase != nil || events.contains(where: { $0.action == .end }) else {
            throw FixtureError(file, "has no `end`; add a line such as `10 end`")
        }
    }

    /// The words of a line that have not been read yet.
    private struct Words {
        var rest: ArraySlice<Substring>
        let place: String
        let addresses: [[String]]

        init(_ line: Substring, place: String, addresses: [[String]]) {
            rest = line.split(whereSeparator: \.isWhitespace)[...]
            self.place = place
            self.addresses = addresses
        }

        func error(_ reason: String) -> FixtureError { FixtureError(place, reason) }

        mutating func compatCase() throws(FixtureError) -> Case {
            let name = rest.popFirst() ?? ""
            let seed = name.hasPrefix(Case.seedPrefix) ? UInt64(name.dropFirst(Case.seedPrefix.count)) : nil
            let named = CompatCase(rawValue: String(name)).flatMap { $0 == .seeded ? nil : $0 }
            guard let scenario = seed == nil ? named : .seeded, rest.count == 1,
                let profile = CompatProfile(rawValue: String(rest[rest.startIndex])),
                profile == .config || scenario.profiles.contains(profile)
            else { throw error("name a case and one of its profiles; `ringbridge compat --list` has them") }
            return Case(scenario: scenario, seed: seed, profile: profile)
        }

        mutating func action() throws(FixtureError) -> (action: Action, repeats: Int, interval: Duration) {
            var repeats = 1
            var interval = Duration.zero
            let action: Action
            switch rest.popFirst() {
            case "start":
                action = .start(try node(), configVersion: rest.isEmpty ? nil : try number("version", 1...1_000_000))
            case "stop": action = .stop(try node())
            case "kill": action = .kill(try node())
            case "pause": action = .pause(try node())
            case "resume": action = .resume(try node())
            case "partition":
                var nodes = [try node()]
                while !rest.isEmpty { nodes.append(try node()) }
                guard Set(nodes).count < addresses.count else { throw error("leave a node for the other partition") }
                action = .partition(nodes)
            case "cut":
                let node = try node()
                action = .cut(node, link: try number("link", 0...addresses[node - 1].count - 1))
            case "lose": action = .lose(percent: try number("percentage", 1...100))
            case "limit": action = .limit(try node(), bytes: try number("length", 0...65_535))
            case "heal": action = .heal
            case "join": action = .join(try client(), group: try name("group"))
            case "leave": action = .leave(try client(), group: try name("group"))
            case "exit": action = .exit(try client())
            case "send":
                let sender = try client()
                let group = try name("group")
                let bytes = try number("length", 1...Scenario.largestMessage)
                let count = try number("count", 1...min(Scenario.eventLimit, Scenario.largestLoad / bytes))
                if !rest.isEmpty {
                    interval = .milliseconds(try number("interval", 1...10_000))
                    repeats = count
                }
                action = .send(sender, group: group, count: count / repeats, bytes: bytes)
            case "end": action = .end
            default: throw error("the action is unknown; docs/reference/fixtures.md lists them")
            }
            guard rest.isEmpty else { throw error("the line has too many words") }
            return (action, repeats, interval)
        }

        private mutating func number(_ what: String, _ range: ClosedRange<Int>) throws(FixtureError) -> Int {
            guard let number = rest.popFirst().flatMap({ Int($0) }), range.contains(number) else {
                throw error("a \(what) from \(range.lowerBound) to \(range.upperBound) is expected")
            }
            return number
        }

        private mutating func node() throws(FixtureError) -> Int { try number("node", 1...addresses.count) }

        private mutating func client() throws(FixtureError) -> Client {
            Client(node: try node(), name: try name("client"))
        }

        private mutating func name(_ what: String) throws(FixtureError) -> String {
            guard let word = rest.popFirst(), word.utf8.count < CPGConnection.nameLength else {
                throw error("the name of a \(what) is expected, of less than \(CPGConnection.nameLength) bytes")
            }
            return String(word)
        }
    }
}
