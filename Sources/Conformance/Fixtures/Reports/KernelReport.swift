/// Reads what the nodes of a kernel cman cluster reported: the `.log` files of `captures/kernel`.
///
/// A line begins with the time and the node. The output of a command follows `nodeN says:`, indented. In a
/// cluster with a bridge, the node's stack follows its name in parentheses.
struct KernelReport {
    private let time: ReportTime
    private var report = DaemonReport()
    /// The output of `cat /proc/cluster/nodes` that is being read.
    private var view: MembershipView?
    /// When each node was asked for its members; the answer is logged later.
    private var asked: [UInt32: Double] = [:]
    /// The index in `report.receptions` of each node's running listener.
    private var listeners: [UInt32: Int] = [:]
    /// The nodes that were told to leave and have not joined again.
    private var departed: Set<UInt32> = []

    /// The report in `text`; `origin` is the time of the capture's first packet in nanoseconds since 1970.
    static func read(_ text: String, origin: Int64) -> DaemonReport {
        var reader = KernelReport(time: ReportTime(origin: origin))
        for line in text.split(separator: "\n") { reader.parse(line) }
        reader.finishView()
        return reader.report
    }

    private init(time: ReportTime) {
        self.time = time
    }

    private mutating func parse(_ line: Substring) {
        let words = line.split(separator: " ")
        guard line.first != " " else {
            // `   3    1    3   M   node3`
            if words.count == 5, words[3] == "M", let id = UInt32(words[0]) { view?.members.append(id) }
            return
        }
        finishView()
        guard words.count > 2, let at = time.ofDay(words[0]), words[1].hasPrefix("node"),
            let node = UInt32(words[1].dropFirst(4).prefix { $0 != ":" })
        else { return }
        switch words[2] {
        case "(cman)": parse(Array(words[3...]), of: node, at: at)
        case "(corosync)": if words[3...] == ["$", "stop", "corosync"] { depart(node, .left, at: at) }
        default: parse(Array(words[2...]), of: node, at: at)
        }
    }

    private mutating func parse(_ words: [Substring], of node: UInt32, at: Double) {
        if words == ["$", "cat", "/proc/cluster/nodes"] {
            asked[node] = at
        } else if words == ["says:"] {
            view = asked.removeValue(forKey: node).map { MembershipView(at: $0, node: node, members: []) }
        } else if words.first == "state:" {
            parseState(words, of: node, at: at)
        } else if words.starts(with: ["$", "cman_tool"]) {
            if words.contains("join") { departed.remove(node) }
            if words.contains("leave") { depart(node, words.contains("remove") ? .removed : .left, at: at) }
        } else if words == ["power", "off"] || words == ["powered", "off"] || words == ["kill", "-9"] {
            depart(node, .killed, at: at)
        } else if words.starts(with: ["$", "client", "listen"]), words.count == 4 {
            var reception = Reception(receiver: "node\(node) listen", node: node, service: .port, hash: .fnv1a)
            reception.places = [String(words[3])]
            reception.from = at
            listeners[node] = report.receptions.count
            report.receptions.append(reception)
        } else if words == ["signal", "15", "to", "listen"], let index = listeners.removeValue(forKey: node) {
            report.receptions[index].until = at
        } else if words.starts(with: ["listen:", "message"]), let index = listeners[node] {
            parseMessage(words, into: index)
        }
    }

    /// `state: not quorate, Cluster-Member expected 3, total 1, quorum 2; id:votes 1:1`
    private mutating func parseState(_ words: [Substring], of node: UInt32, at: Double) {
        guard words.dropLast().last == "id:votes", let votes = words.last else { return }
        let members = votes.split(separator: ",").compactMap { UInt32($0.prefix { $0 != ":" }) }
        view = MembershipView(at: at, node: node, members: members, isQuorate: words[1] == "quorate,")
    }

    /// A node that has left is switched off without a further departure.
    private mutating func depart(_ node: UInt32, _ manner: Departure.Manner, at: Double) {
        if departed.insert(node).inserted { report.departures.append(Departure(at: at, node: node, manner: manner)) }
    }

    /// `listen: message from 1 port 100 length 20 fnv1a32 d0cc2b2d`; the port is the sender's.
    private mutating func parseMessage(_ words: [Substring], into index: Int) {
        guard words.count == 10, let sender = UInt32(words[3]), let port = UInt32(words[5]), let length = Int(words[7]),
            length >= 0,
            let hash = UInt32(words[9], radix: 16)
        else { return }
        let place = report.receptions[index].places[0]
        report.receptions[index].messages.append(
            DeliveredMessage(sender: sender, process: port, place: place, length: length, hash: hash)
        )
    }

    /// A node that is not a member lists no nodes.
    private mutating func finishView() {
        if var view, !view.members.isEmpty {
            view.members.sort()
            report.views.append(view)
        }
        view = nil
    }
}
