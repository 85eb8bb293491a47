import CArchive
import Glibc

/// Removes one layer from a stream with libarchive: compression, or a tar or zip archive. Nothing is written to disk.
package final class Unpacker {
    package enum Layer {
        case compression, tar, zip

        /// The layer of a file that begins with `head`, which is `headSize` bytes unless the file is shorter.
        package init?(head: [UInt8]) {
            // gzip, xz, bzip2, zstd and lz4; parallel zstd begins with a skippable frame.
            let magics: [[UInt8]] = [
                [0x1F, 0x8B], [0xFD, 0x37, 0x7A, 0x58, 0x5A], [0x42, 0x5A, 0x68], [0x28, 0xB5, 0x2F, 0xFD],
                [0x50, 0x2A, 0x4D, 0x18], [0x04, 0x22, 0x4D, 0x18],
            ]
            let tar = head.dropFirst(257)
            if tar.starts(with: "ustar\0".utf8) || tar.starts(with: "ustar  \0".utf8) {
                self = .tar
            } else if head.starts(with: [0x50, 0x4B, 0x03, 0x04]) {
                self = .zip
            } else if magics.contains(where: head.starts(with:)) {
                self = .compression
            } else {
                return nil
            }
        }

        package static let headSize = 512
    }

    package struct Member {
        package var path: String
        /// Seconds since 1970.
        package var modified: Int
        /// Nil for anything but a regular file.
        package var contents: ByteStream?
        package var linkTarget: String?
    }

    private let archive: OpaquePointer
    private let input: ByteStream
    /// The error from `input`, which cannot be passed through libarchive.
    private var inputFailure: InputError?

    package init(_ layer: Layer, of input: ByteStream) throws(InputError) {
        guard let archive = archive_read_new() else { throw InputError("out of memory") }
        self.archive = archive
        self.input = input
        switch layer {
        case .compression:
            archive_read_support_filter_gzip(archive)
            archive_read_support_filter_xz(archive)
            archive_read_support_filter_bzip2(archive)
            archive_read_support_filter_zstd(archive)
            archive_read_support_filter_lz4(archive)
            archive_read_support_format_raw(archive)
            archive_read_support_format_empty(archive)
        case .tar:
            archive_read_support_format_tar(archive)
        case .zip:
            archive_read_support_format_zip_streamable(archive)
        }
        let status = archive_read_open(
            archive,
            Unmanaged.passUnretained(self).toOpaque(),
            nil,
            { _, context, bytes in
                guard let context else { return -1 }
                return Unmanaged<Unpacker>.fromOpaque(context).takeUnretainedValue().supply(bytes)
            },
            nil
        )
        guard status == ARCHIVE_OK else { throw failure }
        if layer == .compression, archive_filter_code(archive, 0) == ARCHIVE_FILTER_NONE {
            throw InputError("the header of the compressed data is damaged")
        }
    }

    deinit { archive_read_free(archive) }

    private func supply(_ bytes: UnsafeMutablePointer<UnsafeRawPointer?>?) -> Int {
        do {
            let block = try input.nextBlock()
            bytes?.pointee = block.baseAddress
            return block.count
        } catch {
            inputFailure = error
            return -1
        }
    }

    private var failure: InputError {
        inputFailure
            ?? InputError(
                "damaged or truncated (\(archive_error_string(archive).map { String(cString: $0) } ?? "no details"))"
            )
    }

    /// Reads what is left of a member. libarchive would unpack it to find the next one, without counting it.
    package static func skip(_ contents: ByteStream) throws(InputError) {
        while try !contents.nextBlock().isEmpty {}
    }

    /// The next member, whose contents can be read until the next call. Compressed data count as one member. `onRead`
    /// receives the number of unpacked bytes, and may throw to stop reading.
    package func next(onRead: @escaping (Int) throws(InputError) -> Void) throws(InputError) -> Member? {
        var entry: OpaquePointer?
        let status = archive_read_next_header(archive, &entry)
        if status == ARCHIVE_EOF { return nil }
        // A name that does not fit the locale is a warning.
        guard status == ARCHIVE_OK || status == ARCHIVE_WARN, let entry else { throw failure }
        var member = Member(
            path: archive_entry_pathname(entry).map { String(cString: $0) } ?? "",
            modified: archive_entry_mtime(entry),
            linkTarget: archive_entry_symlink(entry).map { String(cString: $0) }
        )
        if archive_entry_filetype(entry) == S_IFREG {
            member.contents = ByteStream { [self] (room) throws(InputError) in
                let count = archive_read_data(archive, room.baseAddress, room.count)
                guard count >= 0 else { throw failure }
                try onRead(count)
                return count
            }
        }
        return member
    }
}
