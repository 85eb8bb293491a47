import ArgumentParser
import Crossing
import Dissection
import OutageAnalysis

/// The argument of `-z`: the name of a table, `NAME,SECONDS` for one line per interval, or a check with its options.
struct StatisticsChoice: ExpressibleByArgument {
    private let argument: String

    init(argument: String) { self.argument = argument }

    static var allValueStrings: [String] {
        StatisticsKind.allCases.map(\.rawValue) + ClusterStatistics.Kind.allCases.map(\.rawValue) + [
            crossing, requirements,
        ]
    }

    private static let crossing = "crossing"
    private static let requirements = "requirements"

    enum RequirementsForm { case text, json }

    /// Nil unless it asks for the checks of the requirements.
    var requirementsForm: RequirementsForm? { name == Self.requirements ? (words.isEmpty ? .text : .json) : nil }

    /// Nil unless it asks for the crossing check.
    var crossingOptions: Set<CrossingOutput.Option>? {
        name == Self.crossing ? Set(words.compactMap(CrossingOutput.Option.init)) : nil
    }

    /// Whether it follows the cluster through several captures, whose clocks must then be aligned.
    var needsAlignedClocks: Bool {
        name == Self.crossing || name == Self.requirements || ClusterStatistics.Kind(rawValue: name) != nil
    }

    private var words: [String] { argument.split(separator: ",").dropFirst().map(String.init) }

    private var name: String { argument.split(separator: ",", maxSplits: 1).first.map(String.init) ?? "" }

    /// The interval in nanoseconds; nil if none is given, and negative if it is invalid.
    private var interval: Int64? {
        guard let comma = argument.firstIndex(of: ",") else { return nil }
        guard let seconds = Double(argument[argument.index(after: comma)...]), seconds >= 0.001, seconds <= 1e9 else {
            return -1
        }
        return Int64(seconds * 1e9)
    }

    func validate() throws {
        if name == Self.requirements {
            guard let word = words.first(where: { $0 != "json" }) else { return }
            throw ValidationError("-z \(argument): `\(word)` is no option; use requirements or requirements,json")
        }
        if name == Self.crossing {
            guard let word = words.first(where: { CrossingOutput.Option(rawValue: $0) == nil }) else { return }
            throw ValidationError("-z \(argument): `\(word)` is no option; use crossing,all or crossing,json")
        }
        if let kind = ClusterStatistics.Kind(rawValue: name) {
            guard let interval else { return }
            guard kind.hasIntervals else {
                throw ValidationError("-z \(name) prints a line for each change, and accepts no interval")
            }
            guard interval > 0 else {
                throw ValidationError("-z \(argument): give an interval in seconds after the comma, as in \(name),1")
            }
            return
        }
        if StatisticsKind(rawValue: argument) != nil { return }
        let advice =
            switch name {
            case "io": "use `-z ring,1` for ring packets per second, or `-z types` for packets by type"
            case "conv", "endpoints": "use `-z conversations`"
            default: "use one of \(Self.allValueStrings.joined(separator: ", "))"
            }
        throw ValidationError("-z \(argument): there are no such statistics; \(advice)")
    }

    /// Nil for the checks, which are no tables.
    func makeStatistics(inputs: [String], clockOffsets: [Int64?]) -> (any PacketStatistics)? {
        if name == Self.crossing || name == Self.requirements { return nil }
        if let kind = ClusterStatistics.Kind(rawValue: name) {
            return ClusterStatistics(kind, interval: interval, inputs: inputs, clockOffsets: clockOffsets)
        }
        return (StatisticsKind(rawValue: argument) ?? .types).makeStatistics()
    }
}
