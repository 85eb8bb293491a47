import Configuration
import FoundationEssentials
import Glibc
import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeDriver

/// The directory of one upgrade: plan.json, the files for the nodes, saved CIBs, the journal and the hooks' output. It
/// holds keys.
package final class PlanDirectory {
    static let commandLog = "commands.ndjson"
    /// These have what `plan` and the runs print with `--verbose`.
    static let planText = "plan.txt"
    package static let runLog = "runs.log"

    /// Shell patterns for all that the directory can hold before its journal begins.
    private static let plannedNames = [
        "lock", "pause*", "plan.json*", "cib.xml*", "original-*", "corosync-*.conf*", "authkey*", "conversion.txt*",
        "members.txt*", "renumbered-*", "reload-*", "rehearsal.html*", "current-step.json*", commandLog,
        "bridge*", "services.json*", "plan-report.*", "availability.json*", "outages.json*", "report.*",
        "last-findings.txt*", "install-*agents.sh*", ShippedHooks.directoryName, RecordStore.name,
        NodeArchiver.name, "\(planText)*", runLog, "shown-notes.json*", "\(SiteScript.name)*",
    ]

    /// Absolute, and without links.
    package let path: String
    /// Kept open while this process is the driver.
    private var lock: Int32?

    var shippedHooksPath: String { "\(path)/\(ShippedHooks.directoryName)" }
    /// For the hooks of a move from cman that was planned without --hooks. The administrator creates it.
    var ownHooksPath: String { "\(path)/own-hooks" }
    private var planPath: String { "\(path)/plan.json" }
    private var journalPath: String { "\(path)/journal.ndjson" }
    private var lockPath: String { "\(path)/lock" }
    private var stepPath: String { "\(path)/current-step.json" }
    private var pausePath: String { "\(path)/pause" }

    package init(_ given: String) throws {
        guard let resolved = realpath(given, nil) else {
            throw Self.error(
                given,
                String(cString: strerror(errno)),
                "name the directory that `ringbridge upgrade plan` has written"
            )
        }
        defer { free(resolved) }
        path = String(cString: resolved)
        // Write access to this directory controls the hooks and the program that root runs on the nodes.
        try StrictModes().checkWithEntries(given)
    }

    /// Creates a new one, or uses an empty directory or one that only `plan` has written to. It never changes the mode
    /// of an existing directory: the files are private anyway.
    static func create(_ path: String) throws -> PlanDirectory {
        let isNew = mkdir(path, 0o700) == 0
        guard isNew || errno == EEXIST else { throw SystemCallError("create \(path)", code: errno) }
        // This removes only a directory that was refused, because any other has its lock file by then.
        defer { if isNew { rmdir(path) } }
        let names = try FileManager.default.contentsOfDirectory(atPath: path)
        guard !names.contains("journal.ndjson") else {
            let remedy =
                "continue it with `ringbridge upgrade apply`; if it has ended, pass a new directory with --output"
            throw error(path, "contains an upgrade that has already started", remedy)
        }
        let hasOurLock =
            (try? FileManager.default.attributesOfItem(atPath: "\(path)/lock")[.type]) as? FileAttributeType
            == .typeRegular
        let hasOnlyOurFiles = names.allSatisfy { name in plannedNames.contains { fnmatch($0, name, 0) == 0 } }
        guard names.isEmpty || hasOurLock && hasOnlyOurFiles else {
            throw error(path, "is not empty", "pass a new directory with --output")
        }
        let directory = try PlanDirectory(path)
        try directory.acquire()
        unlink(directory.planPath)
        unlink(directory.stepPath)
        return directory
    }

    deinit { if let lock { close(lock) } }

    private static func error(_ file: String, _ problem: String, _ remedy: String) -> ConfigurationError {
        ConfigurationError(ConfigurationPlace(file: file), problem, remedy: remedy)
    }

    /// Makes this process the only driver of the plan. The kernel releases the lock when the process ends, however that
    /// happens.
    package func acquire() throws {
        let number = open(lockPath, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw SystemCallError("open \(lockPath)", code: errno) }
        // `status` and `pause` hold it for a moment.
        for _ in 0..<5 where lock == nil {
            if flock(number, LOCK_EX | LOCK_NB) == 0 { lock = number } else { usleep(50_000) }
        }
        guard lock != nil else {
            close(number)
            throw Self.error(
                path,
                "another driver is working on this plan",
                "interrupt it, wait for it, or run `ringbridge upgrade pause \(Shell.word(path))`"
            )
        }
        unlink(pausePath)
    }

    /// Whether another process is the driver.
    package var isBeingDriven: Bool { Self.isLocked(lockPath) }

    static func isLocked(_ path: String) -> Bool {
        let number = open(path, O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { return false }
        defer { close(number) }
        return flock(number, LOCK_SH | LOCK_NB) != 0
    }

    var isPauseRequested: Bool { access(pausePath, F_OK) == 0 }

    package func requestPause() throws { try SmallFile.replace(pausePath, with: []) }

    /// The plan, whose files are checked against it. Only the driver saves it in the current version.
    package func plan() throws -> UpgradePlan {
        guard access(planPath, F_OK) == 0 else {
            throw Self.error(path, "has no plan.json", "run `ringbridge upgrade plan` until it passes")
        }
        let bytes = try SmallFile.read(planPath)
        let file = try PlanFile(bytes, at: planPath)
        var plan = file.plan
        guard !plan.isDraft else {
            throw Self.error(
                planPath,
                "is from a `plan` that has not ended",
                "run `ringbridge upgrade plan` until it passes"
            )
        }
        for file in plan.files { _ = try content(of: file) }
        if let file = plan.cman?.clusterConf { try plan.cman?.deriveProbes(from: content(of: file)) }
        // The directory may have been moved.
        if !plan.shippedHooks.isEmpty { plan.shippedHookDirectory = shippedHooksPath }
        if lock != nil, file.version < UpgradePlan.currentVersion {
            try write(bytes, as: "plan.json.version-\(file.version)")
            try save(plan)
        }
        return plan
    }

    /// Returns the file's name.
    package func saveFindings(of outcome: DriverOutcome) throws -> String {
        let name = "last-findings.txt"
        try write(Array(outcome.findingsInFull.utf8), as: name)
        return name
    }

    package func save(_ plan: UpgradePlan) throws { try write(PlanFile.bytes(of: plan), as: "plan.json") }

    /// A hook may read the nodes from plan.json. No command accepts this copy, in case `plan` is killed meanwhile.
    func withDraft(of plan: UpgradePlan, _ body: () -> Void) throws {
        var draft = plan
        draft.isDraft = true
        try save(draft)
        defer { unlink(planPath) }
        body()
    }

    /// Nil if no run has stopped at a step. The file is not durable, so a crash may also have emptied it.
    package var currentStep: StepStatus? { try? JSON.read(StepStatus.self, from: SmallFile.read(stepPath)) }

    func save(_ step: StepStatus?) throws {
        if let step { try SmallFile.replace(stepPath, with: Array(try JSON.line(step).utf8)) } else { unlink(stepPath) }
    }

    /// Empty if it is missing or damaged: no decision depends on it alone.
    func load<Record: PlanRecord>() -> Record {
        (try? JSON.read(Record.self, from: SmallFile.read("\(path)/\(Record.fileName)"))) ?? Record()
    }

    func store<Record: PlanRecord>(record: Record) throws {
        try write(Array(try JSON.line(record).utf8), as: Record.fileName)
    }

    /// Stores a file that belongs at `path` on the nodes.
    func store(_ bytes: [UInt8], as name: String, for path: String, isSecret: Bool = false) throws -> UpgradePlan.File {
        try write(bytes, as: name)
        return UpgradePlan.File(name: name, path: path, digest: AgentProtocol.digest(of: bytes), isSecret: isSecret)
    }

    func write(_ bytes: [UInt8], as name: String) throws {
        try SmallFile.replace("\(path)/\(name)", with: bytes, isDurable: true)
    }

    func content(of file: UpgradePlan.File) throws -> [UInt8] {
        let bytes = try SmallFile.read("\(path)/\(file.name)")
        guard AgentProtocol.digest(of: bytes) == file.digest else {
            throw Self.error(
                "\(path)/\(file.name)",
                "has changed since it was planned and checked",
                "undo the change, or plan again"
            )
        }
        return bytes
    }

    /// Reads the journal. A last line that a crash has cut short records nothing that was acted on, and the driver
    /// removes it.
    package func progress() throws -> UpgradeProgress {
        guard access(journalPath, F_OK) == 0 else { return UpgradeProgress() }
        let bytes = try SmallFile.read(journalPath)
        let whole = bytes[..<(bytes.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0)]
        if lock != nil, whole.count < bytes.count, truncate(journalPath, off_t(whole.count)) != 0 {
            throw SystemCallError("repair \(journalPath)", code: errno)
        }
        let entries = try whole.split(separator: UInt8(ascii: "\n")).enumerated().map { index, line in
            guard let entry = try? JSON.read(JournalEntry.self, from: line) else {
                throw ConfigurationError(
                    ConfigurationPlace(file: journalPath, line: index + 1),
                    "is damaged",
                    remedy: "restore the line"
                )
            }
            return entry
        }
        return UpgradeProgress(entries)
    }

    func append(_ entry: JournalEntry) throws {
        if access(journalPath, F_OK) != 0 { try write([], as: "journal.ndjson") }
        let number = open(journalPath, O_WRONLY | O_APPEND | O_CLOEXEC)
        guard number >= 0 else { throw SystemCallError("write \(journalPath)", code: errno) }
        defer { close(number) }
        guard SmallFile.write(Array(try JSON.line(entry).utf8), to: number), fdatasync(number) == 0 else {
            throw SystemCallError("write \(journalPath)", code: errno)
        }
    }
}
