import Configuration
import Reporting

/// An XML element with its attributes and children. A CIB has no other content that matters.
package struct CIBElement: Equatable {
    package var name: String
    package var attributes: [String: String]
    package var children: [CIBElement]

    package init(name: String, attributes: [String: String], children: [CIBElement] = []) {
        self.name = name
        self.attributes = attributes
        self.children = children
    }

    package subscript(attribute: String) -> String? { attributes[attribute] }

    /// This element or the first one below it for which `matches` holds.
    package func first(where matches: (CIBElement) -> Bool) -> CIBElement? {
        if matches(self) { return self }
        for child in children {
            if let found = child.first(where: matches) { return found }
        }
        return nil
    }

    /// The value of the nvpair `name` in a child element named `set`.
    package func value(of name: String, in set: String) -> String? {
        children.lazy.filter { $0.name == set }.flatMap(\.children).first {
            $0.name == "nvpair" && $0["name"] == name
        }?["value"]
    }

    package var text: String {
        let pairs = attributes.sorted { $0.key < $1.key }.map { " \($0.key)=\"\(XMLText.attribute($0.value))\"" }
            .joined()
        return "<\(name)\(pairs)>\(children.map(\.text).joined())</\(name)>"
    }
}

extension CIBElement {
    package init(_ text: String) throws(UnreadableOutput) {
        guard let root = try? SourceElement(parsing: Array(text.utf8), as: .utf8, file: "") else {
            throw UnreadableOutput(of: "a Pacemaker tool")
        }
        self.init(source: root)
    }

    /// Leaves out the places in the file, so that equal content compares equal.
    private init(source: SourceElement) {
        let children = source.children.map { CIBElement(source: $0) }
        self.init(name: source.name, attributes: source.attributes, children: children)
    }
}
