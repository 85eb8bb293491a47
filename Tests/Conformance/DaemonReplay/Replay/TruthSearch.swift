import Glibc

extension StringProtocol {
    /// The first occurrence of `word`, by bytewise search. Truth files contain whole logs, for which comparing
    /// characters is slow.
    func place(of word: String) -> Index? {
        let sought = Array(word.utf8)
        guard let first = sought.first else { return startIndex }
        let offset = utf8.withContiguousStorageIfAvailable { text -> Int? in
            guard let start = text.baseAddress else { return nil }
            var offset = 0
            while offset + sought.count <= text.count,
                let found = memchr(start + offset, Int32(first), text.count - offset)
            {
                offset = UnsafeRawPointer(found) - UnsafeRawPointer(start)
                if offset + sought.count <= text.count, memcmp(found, sought, sought.count) == 0 { return offset }
                offset += 1
            }
            return nil
        }
        return offset?.map { utf8.index(startIndex, offsetBy: $0) }
    }

    /// Whether `word` occurs.
    func holds(_ word: String) -> Bool { place(of: word) != nil }
}
