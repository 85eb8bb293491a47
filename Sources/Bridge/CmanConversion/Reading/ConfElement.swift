import Configuration
import Reporting

/// An element of cluster.conf. It records what the conversion has read, so that the rest can be reported.
final class ConfElement {
    let name: String
    let line: Int
    private let attributes: [String: String]
    private var readAttributes: Set<String> = []
    fileprivate(set) var children: [ConfElement] = []
    private var state = State.unread

    private enum State {
        case unread
        case read
        /// Neither it nor its content needs any further report.
        case settled
    }

    fileprivate init(name: String, attributes: [String: String], line: Int) {
        self.name = name
        // Configuration tools write an empty value for each field that was left blank.
        self.attributes = attributes.filter { !$0.value.isEmpty }
        self.line = line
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

    func acceptAllAttributes() {
        accept()
        readAttributes.formUnion(attributes.keys)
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
            log.note(.omitted, line, "<\(name)>\(children.isEmpty ? "" : " and its content")")
        case .read:
            let unread = attributes.keys.filter { !readAttributes.contains($0) }.sorted()
            if !unread.isEmpty { log.note(.omitted, line, "\(Phrase.list(unread)) of <\(name)>") }
            for child in children { child.reportUnread(to: log) }
        }
    }
}

/// Builds the tree of `ConfElement`s.
final class ConfElementReader: XMLElementHandler {
    private let log: ConversionLog
    private let document = ConfElement(name: "", attributes: [:], line: 1)
    private var open: [ConfElement] = []
    private var elementCount = 0
    private var nodeCount = 0

    private init(log: ConversionLog) { self.log = log }

    /// The outermost element of `text`.
    static func root(of text: String, log: ConversionLog) throws(ConfigurationError) -> ConfElement {
        let reader = ConfElementReader(log: log)
        do throws(XMLProblem) {
            try XMLElements.read(text, reader)
        } catch {
            log.refuse(error.line, error.reason, remedy: "fix the XML; xmllint shows the error")
        }
        try log.throwRefusals()
        return reader.document.children.first ?? reader.document
    }

    func begin(_ element: String, attributes: [String: String], line: Int) -> Bool {
        elementCount += 1
        if element == "clusternode" { nodeCount += 1 }
        let size = attributes.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        let limits = [
            (elementCount, ConversionLimits.elements, "elements"),
            (nodeCount, ConversionLimits.nodes, "nodes"),
            (open.count + 1, ConversionLimits.depth, "levels of nested elements"),
            (size, ConversionLimits.attributeBytes, "bytes of attributes in one element"),
        ]
        for (count, limit, subject) in limits where count > limit {
            log.refuse(line, "has more than \(limit) \(subject)", remedy: "remove what the cluster does not use")
            return false
        }
        let child = ConfElement(name: element, attributes: attributes, line: line)
        (open.last ?? document).children.append(child)
        open.append(child)
        return true
    }

    func end() { open.removeLast() }
}
