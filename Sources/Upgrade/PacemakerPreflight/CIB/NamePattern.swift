import Glibc

/// A POSIX extended regular expression, as in `rsc-pattern` and `target-pattern`.
final class NamePattern {
    private let compiled: UnsafeMutablePointer<regex_t>

    /// Nil if `text` is invalid, or could cost the C library exponential time or memory: it copies repeated parts, and
    /// backtracks for back-references.
    init?(_ text: String) {
        let bytes = Array(text.utf8.prefix(257))
        let repetitions = bytes.count { "+*?".utf8.contains($0) }
        let hasBackReference = zip(bytes, bytes.dropFirst()).contains {
            $0 == UInt8(ascii: "\\") && "123456789".utf8.contains($1)
        }
        guard bytes.count <= 256, repetitions <= 6, !hasBackReference, !bytes.contains(UInt8(ascii: "{")) else {
            return nil
        }
        let expression = UnsafeMutablePointer<regex_t>.allocate(capacity: 1)
        guard regcomp(expression, text, REG_EXTENDED | REG_NOSUB) == 0 else {
            expression.deallocate()
            return nil
        }
        compiled = expression
    }

    deinit {
        regfree(compiled)
        compiled.deallocate()
    }

    func matches(_ name: String) -> Bool { regexec(compiled, name, 0, nil, 0) == 0 }
}
