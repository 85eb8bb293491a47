import ArgumentParser
import Captures
import Dissection
import Glibc
import Reporting

/// The file of `decode -w`: pcapng if its name ends in .pcapng or several interfaces are captured, and otherwise pcap.
final class PacketFile {
    private enum Writer {
        case pcap(CaptureWriter)
        case pcapng(PcapngWriter)
    }

    /// The first four bytes of pcap, with microseconds and with nanoseconds, and of pcapng.
    private static let magics: [UInt32] = [0xA1B2_C3D4, 0xA1B2_3C4D, 0x0A0D_0D0A]

    private let path: String
    private let source: any PacketSource
    private let decrypts: Bool
    private var frames = DecryptedFrames()
    /// Nil until the first packet tells the link type.
    private var writer: Writer?

    init(path: String, source: any PacketSource, decrypts: Bool) {
        self.path = path
        self.source = source
        self.decrypts = decrypts
    }

    /// Refuses to overwrite anything but a capture or an empty file. A pipe or /dev/null holds nothing to lose.
    static func check(_ path: String) throws {
        var status = stat()
        guard stat(path, &status) == 0 else { return }
        let kind = status.st_mode & S_IFMT
        guard kind == S_IFBLK || kind == S_IFREG && status.st_size > 0 else { return }
        let file = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        defer { if file >= 0 { close(file) } }
        var magic: UInt32 = 0
        if file >= 0, read(file, &magic, 4) == 4, magics.contains(magic) || magics.contains(magic.byteSwapped) {
            return
        }
        throw ValidationError(
            "-w \(path): the file exists and is not a capture, so it is not overwritten; name another file".visible
        )
    }

    func write(_ packet: CapturedPacket, _ dissection: Dissection) throws {
        if decrypts { try frames.withFrame(for: packet, dissection) { try write($0) } } else { try write(packet) }
    }

    func flush() throws(CaptureError) {
        switch writer {
        case .pcap(let writer): try writer.flush()
        case .pcapng(let writer): try writer.flush()
        case nil: break
        }
    }

    /// Reports what was decrypted, and fails if no key has fitted.
    func finish() throws {
        guard decrypts else { return }
        // An earlier file must not pass for the result.
        if writer == nil { writer = try open(linkType: .rawIP) }
        StandardError.report("\(Phrase.count(frames.count, "packet")) written, \(frames.decrypted) decrypted")
        warnOfEncryptedPackets()
        if frames.decrypted == 0, frames.stillEncrypted > 0 { throw ExitCode(2) }
    }

    func warnOfEncryptedPackets() {
        guard frames.stillEncrypted > 0 else { return }
        StandardError.report(
            "ringbridge: warning: \(Phrase.count(frames.stillEncrypted, "packet")) stayed encrypted, "
                + "because of damage or a missing key; pass each key of the cluster with --key"
        )
    }

    private func write(_ packet: CapturedPacket) throws(CaptureError) {
        let writer = if let writer { writer } else { try open(linkType: packet.linkType) }
        self.writer = writer
        switch writer {
        case .pcap(let writer): try writer.write(packet)
        case .pcapng(let writer):
            var interface = packet.interface.map { source.interfaces[$0] }
            // A datagram that came in fragments can exceed it.
            if decrypts { interface?.snapLength = 0 }
            try writer.write(packet, from: interface)
        }
    }

    private func open(linkType: LinkType) throws(CaptureError) -> Writer {
        // A live packet cannot be read again if the process is killed.
        let isLive = source is LiveCapture || source is LiveCaptures
        if source is LiveCaptures || path.hasSuffix(".pcapng") {
            let writer = try decrypts ? PcapngWriter(privatePath: path) : PcapngWriter(path: path)
            writer.isBuffered = !isLive
            return .pcapng(writer)
        }
        let writer =
            try decrypts
            ? CaptureWriter(privatePath: path, linkType: linkType) : CaptureWriter(path: path, linkType: linkType)
        writer.isBuffered = !isLive
        return .pcap(writer)
    }
}
