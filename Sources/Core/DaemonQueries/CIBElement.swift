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

    private final class Builder: XMLElementHandler {
        var open = [CIBElement(name: "", attributes: [:])]

        func begin(_ element: String, attributes: [String: String], line: Int) -> Bool {
            open.append(CIBElement(name: element, attributes: attributes))
            return true
        }

        func end() {
            let element = open.removeLast()
            open[open.count - 1].children.append(element)
        }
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
        let builder = Builder()
        guard (try? XMLElements.read(text, builder)) != nil, let root = builder.open[0].children.first else {
            throw UnreadableOutput(of: "a Pacemaker tool")
        }
        self = root
    }
}
