/// Compares how often each message occurs with what an independent program counted.
struct CountCheck {
    /// Frames that carry no message; some of the programs that counted left them out.
    private static let uncounted: Set<String> = ["arp", "fragment", "icmp", "other"]

    let timeline: CaptureTimeline

    func outcome(_ expected: Expectations) -> CheckOutcome {
        guard expected.packets > 0 || !expected.messages.isEmpty else { return .skipped("no counts are expected") }
        guard expected.packets == 0 || timeline.packets == expected.packets else {
            return .failed("\(timeline.packets) packets, not \(expected.packets)")
        }
        guard !expected.messages.isEmpty else { return .passed("\(expected.packets) packets") }
        for name in Set(expected.messages.keys).union(timeline.messages.keys).sorted() {
            let count = timeline.messages[name] ?? 0
            let expectedCount = expected.messages[name] ?? 0
            if expectedCount == 0, Self.uncounted.contains(name) { continue }
            if count != expectedCount { return .failed("\(count) \(name), not \(expectedCount)") }
        }
        return .passed("\(timeline.packets) packets of \(expected.messages.count) kinds")
    }
}
