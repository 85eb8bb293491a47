extension ByteStream {
    /// The same text in UTF-8 if it is in UTF-16, as PowerShell and Notepad write it; otherwise the stream itself.
    func asUTF8() throws(LogError) -> ByteStream {
        let mark = try peek(2)
        guard mark == [0xFF, 0xFE] || mark == [0xFE, 0xFF] else { return self }
        let highByte = mark[0] == 0xFF ? 1 : 0
        var undecoded: [UInt8] = []
        var decoded: ArraySlice<UInt8> = []
        return ByteStream { [self] (room) throws(LogError) in
            while decoded.isEmpty {
                let block = try nextBlock()
                if block.isEmpty { return 0 }
                undecoded += block
                var units = stride(from: 0, to: undecoded.count - 1, by: 2).map {
                    UInt16(undecoded[$0 + highByte]) << 8 | UInt16(undecoded[$0 + 1 - highByte])
                }
                // The second half of a surrogate pair is in the next block.
                if let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
                undecoded.removeFirst(2 * units.count)
                decoded = ArraySlice(String(decoding: units, as: UTF16.self).utf8)
            }
            let count = min(room.count, decoded.count)
            decoded.prefix(count).withUnsafeBytes { room.copyMemory(from: $0) }
            decoded = decoded.dropFirst(count)
            return count
        }
    }

    /// Skips a byte order mark of UTF-8.
    static func withoutMark(_ line: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        line.starts(with: [0xEF, 0xBB, 0xBF]) ? UnsafeRawBufferPointer(rebasing: line[3...]) : line
    }
}
