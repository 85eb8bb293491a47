extension StringProtocol where SubSequence == Substring {
    /// The text after the first `marker`; nil without one. It compares bytes, which is fast and suffices for logs.
    func following(_ marker: StaticString) -> Substring? {
        place(of: UnsafeBufferPointer(start: marker.utf8Start, count: marker.utf8CodeUnitCount)).map {
            self[$0.upperBound...]
        }
    }

    /// The first occurrence of `part`, compared by bytes; nil if there is none.
    func place(of part: some Collection<UInt8>) -> Range<Index>? {
        guard let first = part.first else { return startIndex..<startIndex }
        var start = utf8.startIndex
        while let found = utf8[start...].firstIndex(of: first) {
            if utf8[found...].starts(with: part) { return found..<utf8.index(found, offsetBy: part.count) }
            start = utf8.index(after: found)
        }
        return nil
    }
}

extension Substring {
    /// Without the blanks at both ends.
    var trimmingBlanks: Substring {
        var result = self.drop { $0 == " " || $0 == "\t" }
        while let last = result.last, last == " " || last == "\t" { result.removeLast() }
        return result
    }
}
