/// A first-in, first-out queue that keeps its memory.
struct Queue<Element> {
    private var storage: [Element] = []
    private var head = 0

    var count: Int { storage.count - head }
    var isEmpty: Bool { count == 0 }
    var first: Element? { isEmpty ? nil : storage[head] }
    var elements: ArraySlice<Element> { storage[head...] }

    mutating func append(_ element: Element) { storage.append(element) }

    /// Appends the element, but before the latest ones that it `precedes`. It looks back at most `reach` places.
    mutating func insert(_ element: Element, reach: Int, precedes: (Element) -> Bool) {
        var index = storage.count
        while index > max(head, storage.count - reach), precedes(storage[index - 1]) { index -= 1 }
        storage.insert(element, at: index)
    }

    mutating func changeEach(_ change: (inout Element) -> Void) {
        for index in head..<storage.count { change(&storage[index]) }
    }

    mutating func removeFirst() -> Element? {
        guard let element = first else { return nil }
        head += 1
        if head * 2 >= storage.count {
            storage.removeFirst(head)
            head = 0
        }
        return element
    }

    /// Removes the first element that satisfies `isWanted`, among the first `reach`.
    mutating func removeFirst(reach: Int, where isWanted: (Element) -> Bool) -> Element? {
        guard let index = elements.prefix(reach).firstIndex(where: isWanted) else { return nil }
        return index == head ? removeFirst() : storage.remove(at: index)
    }
}
