import Glibc
import WireFormat

/// Writes packets of several interfaces into a pcapng file, which names the interface of each. Writes are unbuffered.
public final class PcapngWriter {
    public let path: String
    /// Saves a system call for each packet. The caller must then call `flush`, which reports the errors.
    package var isBuffered = false

    private let descriptor: Int32
    /// Those that have not been written yet.
    private var blocks: [UInt8] = []
    private var frame = DatagramFrame()
    /// The interfaces already described in the file, with their numbers.
    private var numbers: [CaptureInterface: UInt32] = [:]

    /// Times are counted in nanoseconds: units of 10⁻⁹ s (if_tsresol, section 4.2).
    private static let resolution: [UInt8] = [9]
    private static let bufferSize = 1 << 16

    /// Creates or truncates the file `path`.
    public init(path: String) throws(CaptureError) {
        self.path = path
        descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw CaptureError(path: path, reason: String(cString: strerror(errno))) }
        try beginSection()
    }

    /// Replaces the file `path` with one that only its owner can read.
    package init(privatePath path: String) throws(CaptureError) {
        self.path = path
        descriptor = try PrivateFile.create(path)
        try beginSection()
    }

    private func beginSection() throws(CaptureError) {
        try write(PcapngBlockType.sectionHeader) { block in
            let header = PcapngSectionHeader(magic: PcapngSectionHeader.magic, majorVersion: 1, sectionLength: -1)
            block.append(header, PcapngSectionHeader.size)
        }
    }

    deinit { close(descriptor) }

    /// Writes a packet that was captured on `interface`; nil means an unknown interface.
    public func write(_ packet: CapturedPacket, from interface: CaptureInterface?) throws(CaptureError) {
        var interface = interface ?? CaptureInterface(name: "", linkType: packet.linkType)
        interface.linkType = packet.linkType
        let number = try number(of: interface)
        let time = UInt64(clamping: packet.time)
        try write(PcapngBlockType.enhancedPacket) { block in
            let header = PcapngEnhancedPacket(
                interface: number,
                timeHigh: UInt32(truncatingIfNeeded: time >> 32),
                timeLow: UInt32(truncatingIfNeeded: time),
                capturedLength: UInt32(packet.bytes.count),
                originalLength: UInt32(clamping: packet.originalLength)
            )
            block.append(header, PcapngEnhancedPacket.size)
            block.append(contentsOf: packet.bytes)
            guard let comments = packet.commentList else { return }
            block.fillWord()
            for comment in comments {
                block.append(option: PcapngInterfaceOption.comment, Array(comment.utf8.prefix(Int(UInt16.max))))
            }
            block.append(option: PcapngInterfaceOption.end, [])
        }
    }

    /// Waits until the file is on the disk, where it survives a loss of power.
    package func synchronise() throws(CaptureError) {
        guard fsync(descriptor) == 0 else { throw CaptureError(path: path, reason: String(cString: strerror(errno))) }
    }

    /// Writes a UDP datagram as one IP packet, with checksums. `time` is in nanoseconds since 1970-01-01 00:00 UTC.
    public func write(
        _ payload: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        time: Int64
    ) throws(CaptureError) {
        if let reason = frame.make(payload, from: source, to: destination, on: .rawIP) {
            throw CaptureError(path: path, reason: reason)
        }
        let result = frame.bytes.withUnsafeBytes { bytes in
            Result { () throws(CaptureError) in
                try write(
                    CapturedPacket(frame: 0, time: time, linkType: .rawIP, originalLength: bytes.count, bytes: bytes),
                    from: nil
                )
            }
        }
        try result.get()
    }

    private func number(of interface: CaptureInterface) throws(CaptureError) -> UInt32 {
        if let number = numbers[interface] { return number }
        let number = UInt32(numbers.count)
        try write(PcapngBlockType.interface) { block in
            let description = PcapngInterfaceDescription(
                linkType: UInt16(truncatingIfNeeded: interface.linkType.fileNumber),
                snapLength: UInt32(clamping: interface.snapLength)
            )
            block.append(description, PcapngInterfaceDescription.size)
            if !interface.name.isEmpty {
                block.append(option: PcapngInterfaceOption.name, Array(interface.name.utf8.prefix(255)))
            }
            block.append(option: PcapngInterfaceOption.timeResolution, Self.resolution)
            block.append(option: PcapngInterfaceOption.end, [])
        }
        numbers[interface] = number
        return number
    }

    /// Writes a block of `type` whose body `build` appends.
    private func write(_ type: UInt32, _ build: (inout [UInt8]) -> Void) throws(CaptureError) {
        let start = blocks.count
        blocks.append(PcapngBlockHeader(type: type), PcapngBlockHeader.size)
        build(&blocks)
        blocks.fillWord()
        let length = UInt32(blocks.count - start + CaptureNumber.size)
        blocks.append(CaptureNumber(value: length), CaptureNumber.size)
        // Fill in the length in the block's header, which was not known when the header was written.
        for index in 0..<CaptureNumber.size {
            blocks[start + CaptureNumber.size + index] = UInt8(truncatingIfNeeded: length >> (8 * index))
        }
        if !isBuffered || blocks.count >= Self.bufferSize { try flush() }
    }

    package func flush() throws(CaptureError) {
        defer { blocks.removeAll(keepingCapacity: true) }
        var written = 0
        while written < blocks.count {
            let count = blocks.withUnsafeBytes {
                Glibc.write(descriptor, $0.baseAddress.map { $0 + written }, $0.count - written)
            }
            if count > 0 {
                written += count
            } else if errno != EINTR {
                throw CaptureError(path: path, reason: String(cString: strerror(errno)))
            }
        }
    }
}

extension [UInt8] {
    /// Appends a structure of `size` bytes, in the byte order of little-endian files.
    fileprivate mutating func append(_ structure: some WireStructure, _ size: Int) {
        var structure = structure
        let start = count
        append(contentsOf: repeatElement(0, count: size))
        withUnsafeMutableBytes { buffer in
            var writer = WireWriter(buffer, offset: start, byteOrder: .little)
            // This cannot fail, because the buffer is large enough.
            do throws(WireError) { try structure.visit(&writer) } catch {}
        }
    }

    fileprivate mutating func append(option code: UInt16, _ value: [UInt8]) {
        append(PcapngOptionHeader(code: code, length: UInt16(value.count)), PcapngOptionHeader.size)
        append(contentsOf: value)
        fillWord()
    }

    /// Everything in a block begins at a multiple of four bytes.
    fileprivate mutating func fillWord() {
        while count % 4 != 0 { append(0) }
    }
}
