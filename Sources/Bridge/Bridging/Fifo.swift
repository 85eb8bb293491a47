/// A queue in an array: appends at the end, removes from the front, and reuses its memory.
package struct Fifo<Element> {
    private var elements: [Element?] = []
    private var head = 0

    package init() {}

    package var count: Int { elements.count - head }
    package var isEmpty: Bool { head == elements.count }
    package var first: Element? { isEmpty ? nil : elements[head] }

    /// The element at this distance from the front.
    package subscript(offset: Int) -> Element? { (0..<count).contains(offset) ? elements[head + offset] : nil }

    /// The offset of the first element that satisfies `predicate`, which all later ones must satisfy too; else `count`.
    func offset(ofFirst predicate: (Element) -> Bool) -> Int {
        var range = 0..<count
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = self[middle].map(predicate) == true ? range.lowerBound..<middle : middle + 1..<range.upperBound
        }
        return range.lowerBound
    }

    package mutating func append(_ element: Element) {
        // Compact once the free prefix is as large as the contents, which keeps the amortised cost constant.
        if head > 32, head * 2 >= elements.count {
            elements.removeSubrange(..<head)
            head = 0
        }
        elements.append(element)
    }

    package mutating func popFirst() -> Element? {
        guard !isEmpty else { return nil }
        let element = elements[head].take()
        head += 1
        if head == elements.count {
            elements.removeAll(keepingCapacity: true)
            head = 0
        }
        return element
    }

    package mutating func removeAll() {
        elements.removeAll()
        head = 0
    }
}

extension Fifo: Sendable where Element: Sendable {}
