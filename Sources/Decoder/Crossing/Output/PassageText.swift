import Dissection

// A passage as a line of text or of JSON. There can be one for every message, so neither builds a string.
extension Passage {
    /// Such as `node 3, ring to legacy: message of 5 bytes for port 100, frame 661 to 662 in 10.2 ms: crossed`.
    package var text: String {
        var buffer = TextBuffer()
        appendText(to: &buffer)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }

    package static func text(ofDelay delay: Int64) -> String {
        var buffer = TextBuffer()
        buffer.append(delay: delay)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }

    package func appendText(to text: inout TextBuffer) {
        text.append("node ", node)
        text.append(side == .legacy ? ", legacy to ring: " : ", ring to legacy: ")
        switch subject {
        case .message(let port, let target, let length):
            text.append("message of ", length)
            text.append(" bytes for port ", port)
            if target != 0 { text.append(" of node ", target) }
        case .join, .departure: text.append(subject.name)
        case .votes(let votes): text.append("votes ", votes)
        case .expectedVotes(let votes): text.append("expected votes ", votes)
        }
        if let original { text.append(", frame ", original.frame) }
        if let copy { text.append(original == nil ? ", proxy's frame " : " to ", copy.frame) }
        if let delay {
            text.append(" in ")
            text.append(delay: delay)
        }
        text.append(": ")
        text.append(outcome.words)
        if let announcement { text.append(", see frame ", announcement.frame) }
        if outcome == .lostInGap, announcement == nil { text.append(", before the receiver's proxy had joined") }
        if let doubt {
            text.append(", because ")
            text.append(doubt.words)
        }
    }

    package func appendJSON(to text: inout TextBuffer) {
        text.append(#"{"type":""#)
        text.append(subject.name)
        text.append(#"","node":"#, node)
        text.append(#","from":""#)
        text.append(side.name)
        text.append(#"","outcome":""#)
        text.append(outcome.rawValue)
        if let doubt {
            text.append(#"","reason":""#)
            text.append(doubt.rawValue)
        }
        text.append("\"")
        switch subject {
        case .message(let port, let target, let length):
            text.append(#","port":"#, port)
            text.append(#","target":"#, target)
            text.append(#","length":"#, length)
        case .join, .departure: break
        case .votes(let votes), .expectedVotes(let votes): text.append(#","votes":"#, votes)
        }
        if let original { text.append(#","frame":"#, original.frame) }
        if let copy { text.append(#","copy_frame":"#, copy.frame) }
        if let announcement { text.append(#","gap_frame":"#, announcement.frame) }
        if let delay {
            text.append(#","delay":"#)
            text.append(seconds: delay)
        }
        text.append("}")
    }
}

extension TextBuffer {
    /// Nanoseconds as milliseconds with one decimal.
    fileprivate mutating func append(delay: Int64) {
        let tenths = delay.magnitude / 100_000
        append(delay < 0 ? "-" : "", tenths / 10)
        append(".", tenths % 10)
        append(" ms")
    }
}
