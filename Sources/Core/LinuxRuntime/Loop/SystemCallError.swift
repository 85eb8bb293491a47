import Glibc

/// A system call failed.
public struct SystemCallError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The failed operation, such as `bind UDP socket to 10.0.0.1:6809`.
    public var operation: String
    /// The errno.
    public var code: Int32

    public init(_ operation: String, code: Int32) {
        self.operation = operation
        self.code = code
    }

    public var description: String { "cannot \(operation): \(reason)" }

    /// Whether the disk is at fault, so that the same call can succeed after its repair.
    package var isOfDisk: Bool { [ENOSPC, EDQUOT, EROFS, EIO].contains(code) }

    /// The `strerror` text.
    public var reason: String {
        guard let text = strerror(code) else { return "error \(code)" }
        return String(cString: text)
    }

    /// Returns `result`, or throws if it is a negated errno.
    @discardableResult
    package static func check(_ result: Int32, _ operation: @autoclosure () -> String) throws(SystemCallError) -> Int32
    {
        guard result < 0 else { return result }
        throw SystemCallError(operation(), code: -result)
    }
}
