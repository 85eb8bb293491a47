/// The state of the knet links to other nodes, from a member's log.
struct KnetLinks {
    /// Whether each link is up, by node and link number.
    private var links: [Int: [Int: Bool]] = [:]

    /// Reads `link node=2 number=1 up=no` of ours, and `host: 2 link: 1 is down` of libknet.
    init(_ lines: [String]) {
        for line in lines {
            if let match = line.wholeMatch(of: /link node=(\d+) number=(\d+) up=(yes|no)/) {
                note(match.1, match.2, match.3 == "yes")
            } else if let match = line.firstMatch(of: /host: (\d+) link: (\d+) is (up|down)/) {
                note(match.1, match.2, match.3 == "up")
            }
        }
    }

    private mutating func note(_ node: Substring, _ number: Substring, _ isUp: Bool) {
        guard let node = Int(node), let number = Int(number) else { return }
        links[node, default: [:]][number] = isUp
    }

    /// The numbers of the links that are down to a node that other links reach. If all are down, the node is down, and
    /// no network need be faulty.
    var faulty: Set<Int> {
        Set(links.values.filter { $0.values.contains(true) }.flatMap { $0.filter { !$0.value }.keys })
    }
}
