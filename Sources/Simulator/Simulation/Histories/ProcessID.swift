/// One incarnation of one host: a restarted host is a different process.
public struct ProcessID: Hashable, Sendable, Comparable, CustomStringConvertible {
    /// Number of the host.
    public var host: Int
    /// The number of times that the host had been started, from 1.
    public var incarnation: Int

    public init(host: Int, incarnation: Int) {
        self.host = host
        self.incarnation = incarnation
    }

    public static func < (left: ProcessID, right: ProcessID) -> Bool {
        (left.host, left.incarnation) < (right.host, right.incarnation)
    }

    public var description: String { "\(host).\(incarnation)" }
}

extension MessageLabel {
    /// The process that sent it.
    public var process: ProcessID { ProcessID(host: Int(host), incarnation: Int(incarnation)) }
}
