/// What a probe has printed as its last line (Scripts/common.sh). An exit status or an empty output is no answer.
package enum ProbeAnswer: Codable, Sendable, Equatable {
    case yes
    case no
    case unknown(cause: String)

    package static let absent = unknown(cause: "the probe has printed no answer")

    package init(_ holds: Bool) { self = holds ? .yes : .no }

    package var cause: String? { if case .unknown(let cause) = self { cause } else { nil } }
}

/// Why a query has no result.
package struct UnknownAnswer: Error, CustomStringConvertible {
    package var cause: String

    package var description: String { cause }
}

extension ShellAnswer {
    private static let marker = Array("ringbridge-answer ".utf8)
    private static let newline = UInt8(ascii: "\n")
    private static let causeLimit = 300

    /// That of a query that has printed `listing`, and then yes.
    package init(listing: String) {
        self.init(status: 0, output: Array("\(listing)\n".utf8) + Self.marker + Array("yes".utf8))
    }

    package var verdict: ProbeAnswer {
        let line = bytes[(bytes.lastIndex(of: Self.newline).map { $0 + 1 } ?? 0)...]
        guard line.starts(with: Self.marker) else { return .absent }
        let words = String(decoding: line.dropFirst(Self.marker.count), as: UTF8.self)
        if status == 0, words == "yes" || words == "no" { return ProbeAnswer(words == "yes") }
        let cause = String(words.drop { $0 != " " }.dropFirst().prefix(Self.causeLimit))
        return cause.isEmpty ? .absent : .unknown(cause: MissingProgram.explaining(cause) ?? cause)
    }

    /// All that precedes the last line.
    package var body: ShellAnswer {
        ShellAnswer(status: status, output: bytes[..<(bytes.lastIndex(of: Self.newline) ?? 0)])
    }

    package func holds() throws(UnknownAnswer) -> Bool {
        switch verdict {
        case .yes: true
        case .no: false
        case .unknown(let cause): throw UnknownAnswer(cause: cause)
        }
    }

    /// What a query has listed. With no, it has said that there is nothing to list.
    package func listing() throws(UnknownAnswer) -> String { try holds() ? body.output : "" }
}
