import FoundationEssentials
import LinuxRuntime

/// Asks a running bridge for its status.
public enum StatusClient {
    /// Nobody answers, or not with a status.
    public struct Failure: Error, CustomStringConvertible {
        public var description: String
    }

    /// The answer of the bridge at the Unix socket `path`.
    public static func ask(_ path: String) throws -> StatusDocument { try document(in: answer(at: path), of: path) }

    /// What the bridge or relay at the Unix socket `path` answers.
    public static func answer(at path: String) throws(Failure) -> [UInt8] {
        do throws(SystemCallError) {
            return try StatusEndpoint.ask(path)
        } catch {
            throw Failure(
                description:
                    "no bridge answers at \(path), and no relay (\(error.reason)); is `ringbridge run` or `ringbridge relay` running, and may you read the socket?"
            )
        }
    }

    /// The status in the `answer` of the bridge at `path`.
    public static func document(in answer: [UInt8], of path: String) throws -> StatusDocument {
        guard !answer.isEmpty, var document = try? StatusCoding.decode(answer) else {
            throw Failure(
                description:
                    "the bridge or relay at \(path) did not answer; try again in a second, and start it again if it stays like this"
            )
        }
        document.noteAge(at: WallClock.now(), clock: MonotonicClock.now())
        return document
    }

    /// The one admin socket of this host.
    public static func onlySocket(in folder: String = "/run/ringbridge") throws -> String {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        let sockets = names.filter { $0.hasSuffix(".sock") }.sorted()
        guard let only = sockets.first, sockets.count == 1 else {
            throw Failure(
                description: sockets.isEmpty
                    ? "no bridge or relay of this host has a socket in \(folder); name it with --socket or --config"
                    : "several bridges or relays run on this host: \(sockets.joined(separator: ", ")); name one with --socket or --config"
            )
        }
        return "\(folder)/\(only)"
    }

    /// The status as lines for people, with a table of nodes that fits into `width` columns.
    public static func text(_ document: StatusDocument, width: Int = .max) -> String { StatusText.render(document, width: width) }

    /// The status as one JSON object.
    public static func json(_ document: StatusDocument) throws -> String {
        try StatusCoding.encode(document)
    }
}
