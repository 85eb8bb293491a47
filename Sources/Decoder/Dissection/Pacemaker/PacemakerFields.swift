import WireFormat

// The fields of a message's XML, for the tree and for the catalogue.
extension PacemakerContent {
    private static let list: StaticString = "item"
    private static let kinds = FieldFormat.labelled { PacemakerItem.Kind(rawValue: $0)?.name }
    private static let outcomes = FieldFormat.labelled { PacemakerItem.Outcome(rawValue: $0)?.name }

    func report(to tree: FieldTree) {
        func text(_ name: StaticString, _ range: ByteRange?) {
            if let range { tree.field(name, .bytes(range), at: range, .text) }
        }
        heading.visitTexts(text)
        guard let first = items.first, let last = items.last else { return }
        tree.beginGroup(Self.list, .list(count: items.count), at: first.range.start)
        for (index, item) in items.enumerated() {
            // The kind and the result are derived, and have no bytes of their own.
            let start = ByteRange(start: item.range.start, count: 0)
            tree.beginGroup(Self.list, .element(index: index), at: item.range.start)
            tree.field("kind", .unsigned(item.kind.rawValue), at: start, Self.kinds)
            item.visitTexts(text)
            if let code = item.returnCode { tree.field("rc", .signed(Int64(code.value)), at: code.range, .decimal) }
            if let outcome = item.outcome {
                tree.field("result", .unsigned(outcome.rawValue), at: start, Self.outcomes)
            }
            tree.endGroup(at: item.range.end)
        }
        tree.endGroup(at: last.range.end)
    }

    static func describe(to layout: inout LayoutCollector) {
        Heading().visitTexts { name, _ in layout.field(name, type: "text", .text) }
        layout.beginGroup(list, isList: true)
        layout.field("kind", type: "u8", kinds)
        PacemakerItem(kind: .reply, range: ByteRange()).visitTexts { name, _ in layout.field(name, type: "text", .text)
        }
        layout.field("rc", type: Int64.wireTypeName.description, .decimal)
        layout.field("result", type: "u8", outcomes)
        layout.endGroup()
    }
}

extension PacemakerContent.Heading {
    fileprivate func visitTexts(_ visit: (StaticString, ByteRange?) -> Void) {
        visit("operation", operation?.value)
        visit("section", section)
        visit("feature_set", featureSet)
        visit("cib_feature_set", cibFeatureSet)
        visit("schema", schema)
    }
}

extension PacemakerItem {
    fileprivate func visitTexts(_ visit: (StaticString, ByteRange?) -> Void) {
        visit("resource", resource)
        visit("action", action)
        visit("node", node)
        visit("delegate", delegate)
        visit("attribute", attribute)
        visit("value", value)
        visit("reason", reason)
    }
}
