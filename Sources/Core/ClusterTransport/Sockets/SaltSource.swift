import CLinuxNet

/// The system's random source, read in bulk: a system call per packet would cost as much as encrypting and
/// authenticating it.
package struct SaltSource: RandomNumberGenerator {
    private var words = [UInt64](repeating: 0, count: 128)
    private var position = 128

    package init() {}

    package mutating func next() -> UInt64 {
        if position == words.count { refill() }
        defer { position += 1 }
        return words[position]
    }

    private mutating func refill() {
        position = 0
        let result = words.withUnsafeMutableBytes { linuxnet_random($0.baseAddress, $0.count) }
        guard result != 0 else { return }
        // The kernel lacks getrandom, and the standard library has a fallback.
        var generator = SystemRandomNumberGenerator()
        for index in words.indices { words[index] = generator.next() }
    }
}
