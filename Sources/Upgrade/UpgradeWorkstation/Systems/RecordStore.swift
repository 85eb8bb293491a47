import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import Reporting
import UpgradeDriver

/// The directory `systems` of a plan. Each node has one below it, which holds all that its prepare.sh needs.
struct RecordStore: Sendable {
    static let name = "systems"
    static let etcArchive = "etc.tar"
    static let filesArchive = "files.tar"

    /// It reads the whole archive, whose listing may be of any length.
    private static let firstMember = #"tar -tf "$0" > /dev/null && tar -tf "$0" 2> /dev/null | head -n 1"#

    let path: String
    let siteScript: SiteScript
    /// So many bytes stay free, because the journal must never lack room.
    var reserve: UInt64 = 16 << 20

    init(in planDirectory: String) {
        path = "\(planDirectory)/\(Self.name)"
        siteScript = SiteScript(in: planDirectory)
    }

    /// A node's name comes from cluster.conf, and could be a path.
    static func fileName(of node: String) -> String {
        node.utf8.enumerated().map { index, byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isLetter || character.isNumber || index > 0 && "._-".contains(character)
            return character.isASCII && isPlain ? String(character) : "%" + Hex.digits(byte, width: 2)
        }.joined()
    }

    func directory(of node: String) -> String { "\(path)/\(Self.fileName(of: node))" }

    func has(_ name: String, of node: String) -> Bool { access("\(directory(of: node))/\(name)", F_OK) == 0 }

    /// Those of an earlier `plan` may be from another cluster.
    func removeAll() throws {
        if access(path, F_OK) == 0 { try FileManager.default.removeItem(atPath: path) }
    }

    /// Without the nodes that have none.
    func records(of nodes: [String]) throws -> [String: SystemRecord] {
        var records: [String: SystemRecord] = [:]
        for node in nodes where has("record.json", of: node) {
            let file = "\(directory(of: node))/record.json"
            records[node] = try? JSON.read(SystemRecord.self, from: SmallFile.read(file))
            guard records[node]?.version == SystemRecord.currentVersion else {
                throw DriverFinding(.stepFailed, "\(file) is damaged, or from a later release: restore or delete it")
            }
        }
        return records
    }

    func save(_ record: SystemRecord, of node: String) throws {
        func listing(_ rows: [String: String]) -> String {
            rows.map { "\($0.key) \($0.value)".visible + "\n" }.sorted().joined()
        }
        try write(listing(record.survey.packages), as: "packages.txt", of: node)
        let cuts = record.survey.cuts.map { "The survey \($0)".visible + "\n" }.joined()
        try write(cuts + listing(record.survey.leftOut), as: "left-out.txt", of: node)
        try write(JSON.line(record), as: "record.json", of: node)
    }

    func save(_ script: PreparationScript, of node: String, records: [String: SystemRecord], logins: [Login]) throws {
        for (name, text) in PreparationScript.libraries { try write(text, as: name, of: node) }
        let own = directory(of: node)
        for name in try FileManager.default.contentsOfDirectory(atPath: own) where name.hasPrefix("files-of-") {
            unlink("\(own)/\(name)")
        }
        for source in script.sources {
            let name = script.archive(of: source)
            try write(records[source]?.survey.stockList ?? "", as: "\(name).stock", of: node)
            let original = "\(directory(of: source))/\(Self.filesArchive)"
            guard source != node, link(original, "\(own)/\(name).tar") != 0 else { continue }
            try FileManager.default.copyItem(atPath: original, toPath: "\(own)/\(name).tar")
        }
        try write(logins.map(\.line).sorted().joined(), as: "shadow", of: node)
        try shareSiteScript(with: node)
        try write(script.text, as: "prepare.sh", of: node)
    }

    func shareSiteScript(with node: String) throws { try siteScript.share(with: makeDirectory(of: node)) }

    /// Nil before `finish`. A damaged one only makes the list of the remaining work longer.
    func finalState(of node: String) -> FinalState? {
        try? JSON.read(FinalState.self, from: SmallFile.read("\(directory(of: node))/\(FinalState.fileName)"))
    }

    func save(_ state: FinalState, of node: String) throws {
        try write(JSON.line(state), as: FinalState.fileName, of: node)
    }

    /// The former archive stays until `fill` has delivered a whole one.
    func replaceArchive(_ name: String, of node: String, fill: (_ append: ([UInt8]) throws -> Void) throws -> Void)
        throws
    {
        try replace(name, of: node, fill: fill) { draft in
            let deadline = MonotonicClock.now() + .seconds(Int64(SystemRecorder.seconds))
            let listing = try ClusterTool.run("sh", ["-c", Self.firstMember, draft], until: deadline)
            guard listing.status == 0, !listing.output.isEmpty else {
                throw DriverFinding(.stepFailed, "the workstation's tar cannot read the archive that the node has sent")
            }
        }
    }

    /// The former file stays unless `fill` and `check`, which gets the new one's path, have succeeded.
    func replace(
        _ name: String,
        of node: String,
        fill: (_ append: ([UInt8]) throws -> Void) throws -> Void,
        check: (String) throws -> Void = { _ in }
    ) throws {
        let final = try "\(makeDirectory(of: node))/\(name)"
        let draft = "\(final).new"
        defer { unlink(draft) }
        try write(to: draft, isDurable: true, fill: fill)
        try check(draft)
        guard rename(draft, final) == 0 else { throw SystemCallError("write \(final)", code: errno) }
    }

    /// Gives `body` the path of a file with all that `fill` has delivered, and removes that file afterwards.
    func withSpool<Value>(
        _ name: String,
        of node: String,
        fill: (_ append: ([UInt8]) throws -> Void) throws -> Void,
        _ body: (String) throws -> Value
    ) throws -> Value {
        let file = try "\(makeDirectory(of: node))/\(name)"
        defer { unlink(file) }
        try write(to: file, isDurable: false, fill: fill)
        return try body(file)
    }

    private func write(to file: String, isDurable: Bool, fill: (_ append: ([UInt8]) throws -> Void) throws -> Void)
        throws
    {
        let number = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw SystemCallError("write \(file)", code: errno) }
        defer { close(number) }
        try fill { bytes in
            var space = statvfs()
            guard fstatvfs(number, &space) == 0 else { throw SystemCallError("examine \(file)", code: errno) }
            guard UInt64(space.f_bavail) * UInt64(space.f_frsize) >= reserve + UInt64(bytes.count) else {
                throw DriverFinding(.stepFailed, "the workstation has no room left in \(path)")
            }
            guard SmallFile.write(bytes, to: number) else { throw SystemCallError("write \(file)", code: errno) }
        }
        guard !isDurable || fsync(number) == 0 else { throw SystemCallError("write \(file)", code: errno) }
    }

    private func makeDirectory(of node: String) throws -> String {
        for each in [path, directory(of: node)] where mkdir(each, 0o700) != 0 && errno != EEXIST {
            throw SystemCallError("create \(each)", code: errno)
        }
        return directory(of: node)
    }

    private func write(_ text: String, as name: String, of node: String) throws {
        let file = try "\(makeDirectory(of: node))/\(name)"
        guard (try? SmallFile.read(file)).map({ String(decoding: $0, as: UTF8.self) }) != text else { return }
        try SmallFile.replace(file, with: Array(text.utf8), isDurable: true)
    }
}
