import Captures
import Dissection
import WireFormat

/// What one build has put on the wire.
struct WireSurvey: Sendable, Equatable {
    struct Feature: Sendable, Hashable {
        enum Aspect: String, Sendable, CaseIterable {
            case kind, dialect, length, flag, undecoded
        }

        var aspect: Aspect
        /// The kind of message, such as `token` or `cpg.joinlist`; `any` for a dialect.
        var message: String
        var detail = ""
    }

    /// How often each feature occurs.
    var counts: [Feature: Int] = [:]
    /// The first wording of each problem. Its feature lacks the numbers, so that its repetitions count as one.
    var wordings: [Feature: String] = [:]

    /// Bounds the features of a build that sends garbage.
    private static let limit = 5000

    mutating func add(_ other: WireSurvey) {
        counts.merge(other.counts, uniquingKeysWith: +)
        wordings.merge(other.wordings) { first, _ in first }
    }

    /// Without the known kinds of messages, which also depend on the roles that the build's nodes had.
    var withoutKinds: WireSurvey {
        let kept = counts.filter { $0.key.aspect != .kind || $0.key.message.hasSuffix(".unknown") }
        return WireSurvey(counts: kept, wordings: wordings)
    }

    private mutating func note(_ aspect: Feature.Aspect, _ message: String, _ detail: String = "") {
        let feature = Feature(aspect: aspect, message: message, detail: detail)
        if counts.count < Self.limit || aspect == .kind || counts[feature] != nil { counts[feature, default: 0] += 1 }
    }

    /// Records the features that the sender of a datagram is responsible for: everything but the messages that it
    /// carries.
    mutating func record(_ packet: Dissection) {
        let message = packet.message.description
        note(.kind, message)
        if let dialect = packet.dialect { note(.dialect, "any", dialect.name.description) }
        if !packet.problems.isEmpty, let problem = packet.problems.strings.first {
            let feature = Feature(aspect: .undecoded, message: message, detail: problem.filter { !$0.isNumber })
            note(.undecoded, message, feature.detail)
            if counts[feature] == 1 { wordings[feature] = String(problem.prefix(120)) }
        }
        // The length of these messages depends on the load, or on the current contents of their lists.
        if !Self.variable.contains(message) { note(.length, message, "\(packet.content.length)") }
        recordFields(0..<packet.ownNodes, of: packet.tree, message: message)
    }

    /// Records a message above Totem.
    mutating func record(_ carried: CarriedMessage, in packet: Dissection) {
        let message = carried.message.description
        note(.kind, message)
        guard let first = carried.contentNodes.first, message != "cpg.mcast" else { return }
        note(.length, message, "\(packet.tree.withBytes(ofNode: first) { $0.count })")
        recordFields(carried.contentNodes, of: packet.tree, message: message)
    }

    private static let variable: Set<String> = ["mcast", "data", "encrypted", "pmtud", "join", "commit-token"]

    private mutating func recordFields(_ range: Range<Int>, of tree: FieldTree, message: String) {
        var index = range.lowerBound
        while index < range.upperBound {
            defer { index += 1 }
            let node = tree.nodes[index]
            switch node.kind {
            case .field(.unsigned(let value)):
                if case .flags = tree.format(ofNode: index) {
                    var rest = value
                    while rest != 0 {
                        note(.flag, message, "\(node.name) 0x\(String(rest & (0 &- rest), radix: 16))")
                        rest &= rest - 1
                    }
                } else if message.hasSuffix(".unknown") {
                    note(.undecoded, message, "\(node.name) \(value)")
                }
            case .field(.bytes(let bytes)) where bytes.count > 0 && node.name.description == "trailing":
                note(.undecoded, message, "\(bytes.count) trailing bytes")
            default: break
            }
        }
    }

    /// What this build sends and `other` does not. Details count only for the kinds that both send, and lengths only if
    /// they have none in common, because most lengths depend on the content.
    func features(absentFrom other: WireSurvey) -> [(feature: Feature, count: Int)] {
        let sharedLengths = Set(counts.keys.filter { $0.aspect == .length && other.counts[$0] != nil }.map(\.message))
        let own = counts.filter { feature, _ in
            guard other.counts[feature] == nil else { return false }
            switch feature.aspect {
            case .kind, .dialect, .undecoded: return true
            case .flag: return other.counts[Feature(aspect: .kind, message: feature.message)] != nil
            case .length:
                return other.counts[Feature(aspect: .kind, message: feature.message)] != nil
                    && !sharedLengths.contains(feature.message)
            }
        }
        return own.map { (feature: $0.key, count: $0.value) }.sorted {
            ($0.feature.message, $0.feature.aspect.rawValue, $0.feature.detail) < (
                $1.feature.message, $1.feature.aspect.rawValue, $1.feature.detail
            )
        }
    }
}
