import Configuration
import Reporting

/// An element of cluster.conf. It records what the conversion has read, so that the rest can be reported.
final class ConfElement {
    let source: SourceElement
    private var attributes: [String: String]
    private var hasAgentValues = false
    private var readAttributes: Set<String> = []
    var children: [ConfElement] = []
    /// The `<action>` children, by their name.
    private(set) lazy var actions = Dictionary(grouping: children.filter { $0.name == "action" }) { $0.peek("name") }
    private var state = State.unread

    private enum State {
        case unread
        case read
        /// Neither it nor its content needs any further report.
        case settled
    }

    init(_ source: SourceElement) {
        self.source = source
        attributes = source.attributes.filter { source.value(of: $0.key) != nil }
    }

    var name: String { source.name }
    var line: Int { source.line }

    /// Replaces the values of a definition with what they mean to its agent.
    func adoptValues(of resource: RgmanagerResource) {
        guard !hasAgentValues else { return }
        hasAgentValues = true
        for key in Array(attributes.keys) { attributes[key] = resource[key] }
    }

    /// The value of an attribute, which the caller must convert or report.
    func take(_ attribute: String) -> String? {
        accept(attribute)
        return attributes[attribute]
    }

    /// The value of an attribute, which stays unread.
    func peek(_ attribute: String) -> String? { attributes[attribute] }

    /// Marks the element as read, along with attributes that need no conversion.
    func accept(_ attributes: String...) {
        if state == .unread { state = .read }
        readAttributes.formUnion(attributes)
    }

    /// Except those with two underscores, which are not for the agent but for rgmanager itself.
    func acceptAllAttributes() {
        accept()
        readAttributes.formUnion(attributes.keys.filter { !$0.hasPrefix("__") })
    }

    /// Excludes the element and its content from `reportUnread`.
    func settle() { state = .settled }

    /// The descendants at `path`, which are marked as read.
    func elements(_ path: String...) -> [ConfElement] {
        path.reduce([self]) { parents, name in
            let found = parents.flatMap { $0.children.filter { $0.name == name } }
            for element in found { element.accept() }
            return found
        }
    }

    /// Reports all that was not read. Values are left out, because any of them may be a password.
    func reportUnread(to log: ConversionLog) {
        switch state {
        case .settled: break
        case .unread:
            guard !attributes.isEmpty || !children.isEmpty else { return }
            reportCosts(to: log)
            log.note(.omitted, line, "<\(name)>\(children.isEmpty ? "" : " and its content")")
        case .read:
            reportCosts(to: log)
            let unread = attributes.keys.filter { !readAttributes.contains($0) }.sorted()
            if !unread.isEmpty { log.note(.omitted, line, "\(Phrase.list(unread)) of <\(name)>") }
            for child in children { child.reportUnread(to: log) }
        }
    }

    private func reportCosts(to log: ConversionLog) {
        for (key, value) in attributes.filter({ !readAttributes.contains($0.key) }).sortedByKey {
            guard let cost = LostSetting.cost(of: key, value, in: name) else { continue }
            log.note(.downtime, line, "without \(key) of <\(name)>, \(cost)")
        }
    }
}
