/// Why a capture could not be read or written. Its description is one line.
public struct CaptureError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The position in a capture file at which reading stopped.
    public struct Place: Hashable, Sendable {
        /// How many frames were read before, which is the number of the last one.
        public var framesBefore: Int
        /// The byte offset; in a compressed file, the offset in the decompressed data.
        public var offset: Int
    }

    /// The file or interface, as the caller named it.
    public var path: String
    /// The position of the error; nil if the file could not be opened.
    public var place: Place?
    public var reason: String

    public init(path: String, reason: String) {
        self.path = path
        self.reason = reason
    }

    init(path: String, place: Place, reason: String) {
        self.path = path
        self.place = place
        self.reason = reason
    }

    public var description: String {
        let path = path.unicodeScalars.map {
            $0.properties.generalCategory == .control ? $0.escaped(asASCII: true) : "\($0)"
        }.joined()
        guard let place else { return "\(path): \(reason)" }
        return "\(path): after frame \(place.framesBefore), at byte \(place.offset): \(reason)"
    }
}
