import WireFormat

/// Finds records in a stream of bytes.
public enum DLMFraming: Hashable, Sendable {
    /// A record of `length` bytes begins here.
    case record(DLMGeneration, length: Int)
    /// There are too few bytes to decide.
    case incomplete
    /// No record begins here.
    case none

    /// Bytes of the longest header.
    public static let longestHeader = 16

    /// Classifies the start of `bytes` in an unknown stream, or one that must be resynchronised. Version, command and
    /// length must all be consistent with each other and with the bytes after the header.
    public init(startOf bytes: UnsafeRawBufferPointer) {
        self = .none
        // No bytes match two generations: a version read as an unversioned header gives an impossible length.
        for generation in DLMGeneration.allCases {
            switch DLMFraming(bytes, generation, isFitting: { $0.fits(bytes, in: generation) }) {
            case .record(.unversioned, let length) where bytes.count < length: self = .incomplete
            // A versioned header looks the same after its version. In that case the next record's version is where this
            // record would end.
            case .record(.unversioned, let length)
            where DLMGeneration.first.mayBegin(UnsafeRawBufferPointer(rebasing: bytes[(length - 4)...])):
                break
            case .record(let generation, let length):
                self = .record(generation, length: length)
                return
            case .incomplete: self = .incomplete
            case .none: break
            }
        }
    }

    /// Classifies the start of `bytes` at a known record boundary. Version and length must be plausible; the record's
    /// reader reports any other error.
    public init(next bytes: UnsafeRawBufferPointer, in generation: DLMGeneration) {
        self.init(bytes, generation) { Int($0.length) >= generation.headerSize && $0.command > 0 && $0.command <= 32 }
    }

    private init(_ bytes: UnsafeRawBufferPointer, _ generation: DLMGeneration, isFitting: (DLMHeader) -> Bool) {
        guard generation.mayBegin(bytes) else {
            self = .none
            return
        }
        guard bytes.count >= generation.headerSize else {
            self = .incomplete
            return
        }
        var reader = WireReader(bytes)
        var header = DLMHeader()
        guard (try? header.visit(&reader, of: generation)) != nil, isFitting(header) else {
            self = .none
            return
        }
        self = .record(generation, length: Int(header.length))
    }
}

extension DLMFraming {
    /// Whether a record with a version begins somewhere in `bytes`. Bytes in the middle of a record can look like one
    /// without a version.
    public static func hasVersion(in bytes: UnsafeRawBufferPointer) -> Bool {
        for start in 0..<max(0, bytes.count - longestHeader) where bytes[start + 3] == 0 && 1...3 ~= bytes[start + 2] {
            if case .record(let generation, _) = DLMFraming(startOf: UnsafeRawBufferPointer(rebasing: bytes[start...])),
                generation != .unversioned
            {
                return true
            }
        }
        return false
    }
}

extension DLMGeneration {
    /// Whether the available `bytes` match the start of this generation's version.
    fileprivate func mayBegin(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let version else { return true }
        // In the third generation, the lowest byte is the minor version.
        let first = self == .third ? 1 : 0
        for index in first..<max(first, min(4, bytes.count))
        where bytes[index] != UInt8(truncatingIfNeeded: version >> (8 * UInt32(index))) {
            return false
        }
        return true
    }
}

extension DLMHeader {
    /// Whether command and length are consistent with each other and with the available part of the record.
    fileprivate func fits(_ bytes: UnsafeRawBufferPointer, in generation: DLMGeneration) -> Bool {
        let content = Int(length) - generation.headerSize
        if generation == .third { return fitsThird(bytes, content) }
        if generation == .second {
            guard command == Self.messageCommand || command == Self.recoveryCommand else { return false }
            guard content >= (command == Self.messageCommand ? DLMMessage.size : DLMRecoveryMessage.size) else {
                return false
            }
            guard bytes.count >= generation.headerSize + 4 else { return true }
            let type = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: generation.headerSize, as: UInt32.self))
            return DLMMessageKind(command: command, type: type) != nil
        }
        // A node that does not have the lockspace yet answers without setting the flags
        // (reccomms.c:372-394@dlm-kernel).
        guard let kind = DLMMessageKind(rawValue: UInt16(command)), flags <= 1 || kind == .recoverReply else {
            return false
        }
        switch kind {
        case .lockReply: return content == DLMReply.size
        case .query: return content == DLMQuery.size
        case .queryReply: return content >= DLMQueryReply.size
        case .recoverMessage, .recoverReply:
            guard content >= DLMRecovery.size else { return false }
            let offset = generation.headerSize + DLMRecovery.dataLengthOffset
            guard bytes.count >= offset + 2 else { return true }
            return content == DLMRecovery.size
                + Int(UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self)))
        default: return (DLMRequest.size...DLMRequest.size + DLMRequest.longestName).contains(content)
        }
    }
}

extension DLMHeader {
    /// The check for the third generation; `content` is the length after the header.
    private func fitsThird(_ bytes: UnsafeRawBufferPointer, _ content: Int) -> Bool {
        switch command {
        case Self.messageCommand, Self.recoveryCommand:
            guard
                content
                    >= (command == Self.messageCommand ? DLMMessage.sizeWithoutRanges : DLMRecoveryMessage.sizeOfThird)
            else {
                return false
            }
            guard bytes.count >= DLMFraming.longestHeader + 4 else { return true }
            let type = UInt32(
                littleEndian: bytes.loadUnaligned(fromByteOffset: DLMFraming.longestHeader, as: UInt32.self)
            )
            return DLMMessageKind(command: command, type: type) != nil
        // The header of another record follows, after the options.
        case Self.optionsCommand: return content >= DLMOptions.size
        case Self.acknowledgeCommand, Self.finishCommand: return content == 0
        default: return false
        }
    }
}

extension DLMMessageKind {
    /// The message of the next generation with `command` in the header and `type` after it.
    @inlinable
    init?(command: UInt8, type: UInt32) {
        guard (1...2).contains(command), (1...255).contains(type) else { return nil }
        self.init(rawValue: UInt16(command) << 8 | UInt16(type))
    }
}
