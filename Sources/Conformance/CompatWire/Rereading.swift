extension Deviation {
    /// Whether the message makes sense in the layout of `original`, which has its length: no field then breaks its
    /// rule, and at least one after the service header could have.
    func fits(layoutOf original: SentMessage) -> Bool {
        var reread = original
        reread.sender = message.sender
        for index in reread.fields.indices {
            reread.fields[index].value = value(inPlaceOf: original.fields[index], of: original)
        }
        guard LayoutChecker(nodes: nodes).brokenRule(in: reread) == nil else { return false }
        let rules = FieldRule.rules(for: original)
        return zip(original.fields, reread.fields).contains { before, after in
            guard !before.path.hasPrefix("header."), let rule = rules[before.path] else { return false }
            switch rule {
            case .same, .overlapping: return before.value == after.value
            default: return true
            }
        }
    }

    private func value(inPlaceOf field: SentMessage.Field, of original: SentMessage) -> SentMessage.Value {
        func number(_ bytes: some Sequence<UInt8>) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }
        let before = original.bytes[field.range.clamped(to: original.bytes.indices)]
        let after = message.bytes[field.range.clamped(to: message.bytes.indices)]
        guard before != after else { return field.value }
        guard case .number(let known) = field.value else { return .opaque }
        return .number(number(before.reversed()) == known ? number(after.reversed()) : number(after))
    }
}
