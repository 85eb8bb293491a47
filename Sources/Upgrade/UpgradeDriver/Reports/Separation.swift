/// Pacemaker can move resources that belong together in separate transitions. An address then keeps running on the
/// demoted node, where it serves nobody.
extension [Interruption] {
    /// Extends those that have ended since `settled` by the time for which their resource was left behind. `colocated`
    /// is called only if that may have happened, and returns nil if the constraints cannot be read.
    mutating func includeSeparations(after settled: [Interruption], colocated: () -> [Set<String>]?) {
        guard settled.count < count(where: { $0.end != nil }) else { return }
        let earlier = Self.latest(among: settled)
        let moves = Self.latest(among: self).values.filter { $0.from != $0.to }
        /// When the first of `moves` ended that left the resource at `index` behind.
        func separation(of index: Int, by moves: [Interruption]) -> Double? {
            let own = self[index]
            // This also rules out the settled ones, which began before it.
            let arrival = earlier[own.resource]?.end ?? -.infinity
            return moves.filter { $0.from == own.from }.compactMap(\.end).filter { arrival < $0 && $0 < own.start }
                .min()
        }
        let late = indices.filter {
            self[$0].kind == .down && self[$0].end != nil && separation(of: $0, by: moves) != nil
        }
        guard !late.isEmpty else { return }
        guard let sets = colocated() else {
            for index in late { self[index].isObserved = false }
            return
        }
        for index in late {
            let companions = sets.first { $0.contains(self[index].resource) } ?? []
            let start = separation(of: index, by: moves.filter { companions.contains($0.resource) })
            if let start { self[index].start = start }
        }
    }

    private static func latest(among items: [Interruption]) -> [String: Interruption] {
        Dictionary(items.filter { $0.kind == .down }.map { ($0.resource, $0) }) { _, later in later }
    }
}
