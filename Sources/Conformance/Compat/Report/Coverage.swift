import TotemWire

/// Which of the decoder's kinds of messages the mixed clusters of a pair have sent.
struct Coverage: Encodable {
    let exercised: [String]
    let notExercised: [String]

    init(_ section: CompatReport.Section) {
        let surveys = section.results.flatMap(\.runs).filter(\.hasTraffic).flatMap(\.wire.values)
        let sent = Set(surveys.flatMap(\.counts.keys).map(\.message))
        let kinds = Self.kinds(of: section.pair)
        exercised = kinds.filter { sent.contains($0) }
        notExercised = kinds.filter { !sent.contains($0) }
    }

    var text: String {
        let missing = notExercised.isEmpty ? "" : " Not exercised: \(notExercised.joined(separator: ", "))."
        return "Coverage: \(exercised.count) of \(exercised.count + notExercised.count) kinds of messages." + missing
    }

    private static func kinds(of pair: Pair) -> [String] {
        var generations: Set<TotemGeneration> = [pair.old.hasCorosync2 ? .corosync2 : .corosync3]
        if [pair.old, pair.new].contains(where: { $0.build.generation ?? 0 >= 3 }) { generations.insert(.corosync3) }
        var names = TotemMessageKind.allCases.map(\.name)
        if generations.contains(.corosync2) { names += RingTestKind.allCases.map(\.name) }
        // The decoder names a data packet of knet after the Totem message in it.
        if generations.contains(.corosync3) { names += KnetPacketKind.allCases.filter { $0 != .data }.map(\.name) }
        for row in ServiceMessageIndex.standard.rows where generations.contains(where: { row.generations ~= $0 }) {
            names.append(row.name)
        }
        return Set(names.map(\.description)).sorted()
    }
}
