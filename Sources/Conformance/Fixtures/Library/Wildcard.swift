import Glibc

/// Patterns in which `*` stands for anything, and every other character for itself.
package enum Wildcard {
    package static func matches(_ name: String, _ pattern: String) -> Bool {
        let escaped = pattern.unicodeScalars.map { "[?\\".unicodeScalars.contains($0) ? "\\\($0)" : "\($0)" }
        return fnmatch(escaped.joined(), name, 0) == 0
    }
}
