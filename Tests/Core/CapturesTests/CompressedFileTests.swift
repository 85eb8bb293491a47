import CBzip2
import CLZ4
import CLZMA
import CZstd
import Captures
import TestSupport
import Testing
import WireFormat

/// Captures that were compressed with anything but gzip.
@Suite struct CompressedFileTests {
    enum Compressor: CaseIterable {
        case zstd, lz4, xz, bzip2

        /// One frame.
        func frame(_ bytes: [UInt8]) -> [UInt8] {
            switch self {
            case .zstd:
                var output = [UInt8](repeating: 0, count: ZSTD_compressBound(bytes.count))
                let count = ZSTD_compress(&output, output.count, bytes, bytes.count, 3)
                return Array(output[..<count])
            case .lz4:
                var output = [UInt8](repeating: 0, count: LZ4F_compressFrameBound(bytes.count, nil))
                let count = LZ4F_compressFrame(&output, output.count, bytes, bytes.count, nil)
                return Array(output[..<count])
            case .xz:
                var (output, count) = ([UInt8](repeating: 0, count: lzma_stream_buffer_bound(bytes.count)), 0)
                let room = output.count
                _ = lzma_easy_buffer_encode(0, LZMA_CHECK_CRC64, nil, bytes, bytes.count, &output, &count, room)
                return Array(output[..<count])
            case .bzip2:
                var input = bytes.map { CChar(truncatingIfNeeded: $0) } + [0]
                var output = [CChar](repeating: 0, count: 2 * bytes.count + 600)
                var count = UInt32(output.count)
                BZ2_bzBuffToBuffCompress(&output, &count, &input, UInt32(bytes.count), 1, 0, 0)
                return output[..<Int(count)].map { UInt8(truncatingIfNeeded: $0) }
            }
        }

        /// What the format allows between two frames.
        var filler: [UInt8] {
            switch self {
            case .zstd, .lz4: [0x5A, 0x2A, 0x4D, 0x18, 3, 0, 0, 0, 1, 2, 3]
            case .xz: [0, 0, 0, 0]
            case .bzip2: []
            }
        }
    }

    let folder = TemporaryFolder()

    func read(_ bytes: [UInt8]) throws -> (packets: [ReadPacket], error: CaptureError?) {
        folder.write(bytes, to: "x")
        return ReadPacket.all(of: try PacketReader(path: folder.file("x")))
    }

    func expect(_ packets: [ReadPacket], from bytes: [UInt8]) throws {
        let result = try read(bytes)
        #expect(result.packets == packets && result.error == nil, "\(result.error?.description ?? "")")
    }

    /// A capture with a packet that is larger than one read.
    static let capture: (bytes: [UInt8], packets: [ReadPacket]) = {
        var (file, generator) = (CaptureFileBuilder(), SplitMix(state: 7))
        file.pcapHeader(magic: 0xA1B2_3C4D, linkType: 1)
        let packets = (0..<400).map { index in
            let size = index == 100 ? 262_144 : generator.next(below: 2000)
            return ReadPacket(Int64(index), .ethernet, nil, (0..<size).map { _ in UInt8(generator.next(below: 100)) })
        }
        for packet in packets { file.pcapPacket(0, UInt32(packet.time), packet.bytes) }
        return (file.bytes, packets)
    }()

    /// As one frame, and as several frames with filler and an empty frame between them.
    @Test(arguments: Compressor.allCases) func wholeFiles(_ compressor: Compressor) throws {
        let (bytes, packets) = Self.capture
        try expect(packets, from: compressor.frame(bytes))
        let pieces = [bytes[..<10], bytes[10..<10], bytes[10..<300_000], bytes[300_000...]].map {
            compressor.frame(Array($0))
        }
        try expect(packets, from: pieces[0] + compressor.filler + pieces[1] + pieces[2] + pieces[3])
    }

    @Test(arguments: ["bz2", "lz4", "xz", "zst"]) func filesOfTheRealCompressors(_ suffix: String) throws {
        let plain = "\(TestSupport.folder)/../Tests/Captures/token.pcap"
        let expected = ReadPacket.all(of: try PacketReader(path: plain))
        let result = ReadPacket.all(of: try PacketReader(path: "\(plain).\(suffix)"))
        #expect(!expected.packets.isEmpty)
        #expect(result.packets == expected.packets)
        #expect(result.error == nil)
    }

    /// Parallel zstd begins with a frame that holds only the size of the next frame.
    @Test func skippableFrameInFront() throws {
        let skipped: [UInt8] = [0x50, 0x2A, 0x4D, 0x18, 4, 0, 0, 0, 9, 9, 9, 9]
        try expect(Self.capture.packets, from: skipped + Compressor.zstd.frame(Self.capture.bytes))
    }

    @Test(arguments: Compressor.allCases) func cutFiles(_ compressor: Compressor) throws {
        let whole = compressor.frame(Self.capture.bytes)
        let (packets, error) = try read(Array(whole.dropLast(whole.count / 4)))
        #expect(packets.count > 10 && packets == Array(Self.capture.packets[..<packets.count]))
        #expect(error?.reason == "the compressed data is truncated")
        #expect(error?.place?.framesBefore == packets.count)
        // Only the end of the frame is missing.
        #expect(try read(Array(whole.dropLast())).error?.reason == "the compressed data is truncated")
    }

    @Test(arguments: Compressor.allCases) func damagedFiles(_ compressor: Compressor) throws {
        let whole = compressor.frame(Self.capture.bytes)
        var generator = SplitMix(state: 0x2D)
        for _ in 0..<60 {
            var changed = whole
            for _ in 0...generator.next(below: 3) {
                changed[generator.next(below: changed.count)] ^= UInt8(1 + generator.next(below: 255))
            }
            guard let (packets, error) = try? read(changed) else { continue }
            if let error { #expect(error.place?.framesBefore == packets.count && !error.description.contains("\n")) }
        }
    }

    /// The header requests a window of two terabytes, which must be refused.
    @Test func windowsThatAreTooLarge() throws {
        folder.write([0x28, 0xB5, 0x2F, 0xFD, 0, 0xF8] + [UInt8](repeating: 0, count: 20), to: "x")
        let error = #expect(throws: CaptureError.self) { try PacketReader(path: folder.file("x")) }
        #expect(error?.reason.contains("memory limit") == true, "\(error?.reason ?? "")")
    }
}
