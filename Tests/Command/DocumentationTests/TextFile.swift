import Foundation

/// A text file and its path in the checkout.
struct TextFile {
    let path: String
    let bytes: [UInt8]

    /// `path:line` of an offset, as editors accept it.
    func position(of offset: Int) -> String {
        "\(path):\(1 + bytes[..<min(offset, bytes.count)].count { $0 == UInt8(ascii: "\n") })"
    }

    /// The offsets at which `word` occurs.
    func places(of word: String) -> [Int] {
        let text = Data(bytes)
        var places: [Int] = []
        while let found = text.range(
            of: Data(word.utf8),
            in: (places.last.map { $0 + word.utf8.count } ?? 0)..<text.count
        ) {
            places.append(found.lowerBound)
        }
        return places
    }

    /// Up to `count` bytes from `offset` on.
    func excerpt(from offset: Int, count: Int) -> String {
        String(decoding: bytes[max(offset, 0)..<min(max(offset, 0) + count, bytes.count)], as: UTF8.self)
    }
}
