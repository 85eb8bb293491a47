import Foundation
import LinuxRuntime
import StatusAPI
import TestSupport
import Testing

/// Given the same status, the monitor offers the routes, metrics, labels and event keys that a released monitor
/// offered.
@Suite(.slow, Lanes(2), .enabled(if: access(Monitor.curl, X_OK) == 0, "needs curl")) struct MonitorCompatibilityTests {
    private static let cases: [(Release, String)] =
        Release.having("monitor").flatMap { release in ["bridge", "relay", "gateway", "none"].map { (release, $0) } }

    /// `program` answers the monitor: `bridge`, `relay`, `gateway` or `none`.
    @Test(arguments: cases)
    func everyRouteAnswers(_ release: Release, _ program: String) throws {
        let monitor = try Monitor(release, program)
        let routes = try release.rows(of: "monitor/routes.txt").filter { $0[0] == program }
        try #require(!routes.isEmpty)
        for route in routes {
            let (method, path, file) = (route[1], route[2], route[5])
            let response = try monitor.request(method, path)
            #expect(response.statusAndType == Array(route[3...4]), "\(method) \(path)")
            guard file != "-" else { continue }
            let old = try release.text(of: "monitor/\(file)")
            if file.hasSuffix(".metrics") {
                #expect(series(in: old).subtracting(series(in: response.body)).sorted() == [])
            } else {
                #expect(try JSONValue(response.body).missingKeys(of: try JSONValue(old)) == [])
            }
        }
    }

    @Test(arguments: Release.having("monitor")) func theEventStreamKeepsItsFields(_ release: Release) throws {
        let monitor = try Monitor(release, "relay")
        let old = fields(inStream: try release.text(of: "monitor/relay.stream"))
        try #require(old.contains("event: status"))
        let file = try monitor.folder.write("stream", "")
        let client = try monitor.startClient(
            ["--no-buffer", "--header", "Accept: text/event-stream", "--output", file],
            "/events"
        )
        defer { client.send(signal: SIGKILL) }
        try Program.wait(for: "a stream with \(old.sorted())", in: monitor.folder.path) {
            old.isSubset(of: fields(inStream: try String(contentsOfFile: file, encoding: .utf8)))
        }
    }

    /// The type of each metric, and the name and labels of each series without its value.
    private func series(in metrics: String) -> Set<Substring> {
        let lines = metrics.split(separator: "\n").filter { !$0.hasPrefix("# HELP") }
        return Set(
            lines.map { line in line.hasPrefix("#") ? line : line[..<(line.lastIndex(of: " ") ?? line.endIndex)] }
        )
    }

    /// The event names, the keys of the data, and the names of the other fields of server-sent events.
    private func fields(inStream text: String) -> Set<String> {
        var fields: Set<String> = []
        for line in text.split(separator: "\n") {
            if line.hasPrefix("data: ") {
                fields.formUnion((try? JSONValue(String(line.dropFirst(6))))?.keyTypes() ?? [])
            } else {
                fields.insert(String(line.hasPrefix("event: ") ? line : line.prefix { $0 != ":" }))
            }
        }
        return fields
    }
}

/// A running `ringbridge monitor` that gets a released status.
private final class Monitor {
    static let curl = "/usr/bin/curl"

    let folder: TemporaryFolder
    private let endpoint: StatusEndpoint?
    private let process: ChildProcess

    init(_ release: Release, _ program: String) throws {
        let folder = try TemporaryFolder()
        self.folder = folder
        try Program.installCorosyncTools(in: folder)
        let names = ["bridge": "status", "relay": "relay-status", "gateway": "gateway-status"]
        let status = names[program].map { "outputs/\($0).json" }
        endpoint = try status.map { try release.serveStatus($0, at: "\(folder.path)/program.sock") }
        process = try Program.start(
            ["monitor", "--socket", "program.sock", "--listen", "\(folder.path)/http"],
            in: folder.path
        )
        try Program.wait(for: "the monitor", in: folder.path) {
            try request("GET", "/status").statusAndType.first == (status == nil ? "503" : "200")
        }
    }

    func startClient(_ options: [String], _ path: String, output: ChildProcess.Stream = .null) throws -> ChildProcess {
        let arguments =
            ["--silent", "--noproxy", "*", "--unix-socket", "\(folder.path)/http"] + options + [
                "http://localhost\(path)"
            ]
        return try ChildProcess(Self.curl, arguments, output: output)
    }

    func request(_ method: String, _ path: String) throws -> (statusAndType: [String], body: String) {
        let (head, body) = (try folder.write("head", ""), try folder.write("body", ""))
        let options =
            (method == "HEAD" ? ["--head"] : ["--request", method]) + ["--write-out", "%{http_code} %{content_type}"]
        let client = try startClient(options + ["--output", body], path, output: .file(head))
        try Program.wait(for: "\(method) \(path)", in: folder.path) { client.exitStatus() != nil }
        let words = try String(contentsOfFile: head, encoding: .utf8).prefix { $0 != ";" }.split(separator: " ")
        return (words.map(String.init), try String(contentsOfFile: body, encoding: .utf8))
    }
}
