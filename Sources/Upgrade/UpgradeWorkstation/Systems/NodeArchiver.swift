import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Streams the nodes' archives into the directory `archives` of a plan. It never replaces or deletes one.
struct NodeArchiver: NodeArchives {
    /// It is written last, so an archive without one does not count.
    private struct Receipt: Codable {
        var plan: String
        var subject: NodeArchive.Subject
        var summary: NodeArchive.Summary
    }

    private struct Estimate: Decodable { var bytes: Int }

    static let name = "archives"
    private static let draftName = "incomplete"
    /// `NodeStream` needs a deadline, but only silence ends this transfer.
    private static let tenYears = 10 * 365 * 86_400
    private static let bytesBetweenLooksAtSpace = 8 << 20

    let planID: String
    let path: String
    let shared: ExcludedStorage
    let access: (_ node: String) -> SystemRecorder.Access
    /// Whether the hook `restore-system` is known to leave the other disks alone.
    var readsOnlySystem = false
    var silenceLimit = Interval.seconds(Int64(SystemRecorder.seconds))
    /// The bytes that stay free, because the journal needs room too.
    var reserve = 128 << 20

    init(
        plan: String,
        in planDirectory: String,
        shared: ExcludedStorage,
        access: @escaping (_ node: String) -> SystemRecorder.Access
    ) {
        planID = plan
        path = "\(planDirectory)/\(Self.name)"
        self.shared = shared
        self.access = access
    }

    /// How many bytes the archives may still take.
    func room() throws -> Int {
        var space = statvfs()
        guard statvfs(path, &space) == 0 || statvfs(FilePaths.directory(of: path), &space) == 0 else {
            throw SystemCallError("measure the free space of \(path)", code: errno)
        }
        return max(0, Int(space.f_bavail) * Int(space.f_frsize) - reserve)
    }

    /// For each node, the size of its old system's archive, without reading a directory.
    func estimates(of nodes: [String]) -> [Result<Int, DriverFinding>] {
        let arguments = ["estimate=yes"] + shared.arguments(for: .old)
        return Parallel.run(
            nodes.map { node -> @Sendable () -> Result<Int, DriverFinding> in
                let shell = access(node).shell
                return {
                    do throws(DriverFinding) {
                        let estimate: Estimate = try RecordProgram.archive.ask(
                            arguments,
                            over: shell,
                            waiting: SystemRecorder.seconds,
                            text: "the estimate of the archive"
                        )
                        // The sum of all nodes must not overflow.
                        return .success(min(max(0, estimate.bytes), 1 << 55))
                    } catch {
                        return .failure(error)
                    }
                }
            }
        )
    }

    func all(of node: String) throws -> [NodeArchive] {
        try files(of: node).filter { $0.path.hasSuffix(".json") }.compactMap { _, file in
            guard let receipt = try? JSON.read(Receipt.self, from: SmallFile.read(file)) else { return nil }
            let archive = "\(file.dropLast("json".count))tar"
            var status = stat()
            guard receipt.plan == planID, stat(archive, &status) == 0, status.st_size == receipt.summary.bytes else {
                return nil
            }
            return NodeArchive(receipt.subject, path: archive, summary: receipt.summary)
        }
    }

    func take(_ subject: NodeArchive.Subject, after base: NodeArchive?, progress: (Int) -> Void) throws -> NodeArchive {
        let directory = directory(of: subject.node)
        for each in [path, directory] {
            guard mkdir(each, 0o700) == 0 || errno == EEXIST else {
                throw SystemCallError("create \(each)", code: errno)
            }
            try synchronise(FilePaths.directory(of: each))
        }
        let draft = "\(directory)/\(Self.draftName)"
        defer { for suffix in ["tar", "txt"] { unlink("\(draft).\(suffix)") } }
        var arguments = shared.arguments(for: subject.system) + (base.map { ["base=\($0.summary.mark)"] } ?? [])
        // The node's clock may differ from this host's.
        if let since = subject.changedSince { arguments.append("age=\(max(0, time(nil) - since))") }
        if readsOnlySystem { arguments.append("volumes=system") }
        let summary = try receive(from: subject.node, arguments, into: "\(draft).tar", progress: progress)
        guard base != nil || !summary.isSupplement, try list("\(draft).tar", into: "\(draft).txt") >= summary.entries
        else { throw DriverFinding(.stepFailed, "the archive lacks files that the node has selected") }
        let number = try (files(of: subject.node).last?.number ?? 0) + 1
        let stem = "\(directory)/\(number)-\(subject.system.rawValue)\(summary.isSupplement ? "-changes" : "")"
        for suffix in ["tar", "txt"] {
            try synchronise("\(draft).\(suffix)")
            guard rename("\(draft).\(suffix)", "\(stem).\(suffix)") == 0 else {
                throw SystemCallError("write \(stem).\(suffix)", code: errno)
            }
        }
        let receipt = try JSON.line(Receipt(plan: planID, subject: subject, summary: summary))
        try SmallFile.replace("\(stem).json", with: Array(receipt.utf8), isDurable: true)
        return NodeArchive(subject, path: "\(stem).tar", summary: summary)
    }

    private func receive(from node: String, _ arguments: [String], into file: String, progress: (Int) -> Void) throws
        -> NodeArchive.Summary
    {
        let descriptor = try create(file)
        defer { close(descriptor) }
        var frames = ArchiveFrames()
        var written = 0
        var nextLook = 0
        var heardAt = MonotonicClock.now()
        let script = RecordProgram.archive.script(arguments)
        try access(node).stream.run(script, limit: .max, seconds: Self.tenYears) { bytes in
            try frames.read(bytes) { data in
                if written >= nextLook {
                    guard try room() > 0 else {
                        let remedy = "make room, or let \(path) be a link to a larger disk"
                        throw DriverFinding(
                            .stepFailed,
                            "this host is full after \(NodeArchive.size(written)): \(remedy)"
                        )
                    }
                    nextLook = written + Self.bytesBetweenLooksAtSpace
                }
                guard SmallFile.write(data, to: descriptor) else { throw SystemCallError("write \(file)", code: errno) }
                written += data.count
            }
            progress(written)
            if !bytes.isEmpty { heardAt = MonotonicClock.now() }
            guard MonotonicClock.now() - heardAt < silenceLimit else {
                let seconds = silenceLimit.milliseconds / 1000
                throw DriverFinding(.stepFailed, "the node has made no progress for \(seconds) s, so a disk may hang")
            }
        }
        // Only this descriptor is sure to learn of a failed write.
        guard fsync(descriptor) == 0 else { throw SystemCallError("write \(file)", code: errno) }
        guard let text = frames.summary, let summary = try? JSON.read(NodeArchive.Summary.self, from: text),
            summary.bytes == written
        else { throw DriverFinding(.stepFailed, "only a part of the archive has arrived") }
        return summary
    }

    /// Returns the number of entries. tar escapes a newline in a name.
    private func list(_ archive: String, into listing: String) throws -> Int {
        guard let tar = ClusterTool.path(of: "tar") else { throw DriverFinding(.stepFailed, "this host has no tar") }
        close(try create(listing))
        let child = try ChildProcess(tar, ["-tvf", archive], output: .file(listing), error: .null)
        while child.exitStatus() == nil { usleep(10_000) }
        guard child.exitStatus() == 0 else {
            throw DriverFinding(.stepFailed, "this host's tar cannot list the archive that the node has sent")
        }
        var count = 0
        try ProgramFile.read(listing) { count += $0.count { $0 == UInt8(ascii: "\n") } }
        return count
    }

    private func directory(of node: String) -> String { "\(path)/\(RecordStore.fileName(of: node))" }

    /// In the order of their numbers.
    private func files(of node: String) throws -> [(number: Int, path: String)] {
        let directory = directory(of: node)
        guard Glibc.access(directory, F_OK) == 0 else { return [] }
        let files = try FileManager.default.contentsOfDirectory(atPath: directory).compactMap { name in
            Int32(name.prefix { $0 != "-" }).map { (number: Int($0), path: "\(directory)/\(name)") }
        }
        return files.sorted { $0.number < $1.number }
    }

    private func create(_ file: String) throws -> Int32 {
        unlink(file)
        let descriptor = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw SystemCallError("write \(file)", code: errno) }
        return descriptor
    }

    private func synchronise(_ file: String) throws {
        let descriptor = open(file, O_RDONLY | O_CLOEXEC)
        defer { close(descriptor) }
        guard descriptor >= 0, fsync(descriptor) == 0 else { throw SystemCallError("write \(file)", code: errno) }
    }
}
