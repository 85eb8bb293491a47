/// A service's storage and data, as the node that runs it has them.
public struct ServiceFacts: Codable, Sendable, Equatable {
    package struct Volume: Codable, Sendable, Equatable {
        package var volume: ServiceStorage.Volume
        /// That of its group.
        package var uuid: String
        package var tags: [String]
    }

    package struct FileSystem: Codable, Sendable, Equatable {
        package var mount: String
        package var device: String
        package var uuid: String?
        package var label: String?
        package var type: String?
        /// The SELinux context of its root.
        package var context: String?
        /// Whether the node that has it mounted runs SELinux. Nil in a plan of version 1.0.0.
        package var labelsNewFiles: Bool?
        /// Nil unless that node enforces the labels, and in a plan of version 1.1.0.
        package var enforcesLabels: Bool?
        /// Nil for a writable mount, and in a plan of version 1.0.0.
        package var isReadOnly: Bool?

        /// The kernel shows these types for a file without a label.
        package var isLabelled: Bool {
            let type = context?.split(separator: ":").dropFirst(2).first
            return type != nil && type != "file_t" && type != "unlabeled_t"
        }

        package var isShare: Bool { !device.hasPrefix("/dev/") }

        /// What a `DeviceQuery` finds it by. A name such as /dev/sdb may be that of another disk on the next node.
        package var identity: String? {
            let isStable = device.hasPrefix("/dev/drbd") || device.split(separator: "/").count > 2
            return uuid ?? (isStable && !isShare ? device : nil)
        }

        /// The device mapper joins the names of group and volume with a hyphen, and doubles their own.
        package var volumeGroup: String? {
            let parts = device.split(separator: "/")
            guard parts.count == 3, parts[0] == "dev" else { return nil }
            guard parts[1] == "mapper" else { return String(parts[1]) }
            return String(parts[2].replacing("--", with: "/").prefix { $0 != "-" }).replacing("/", with: "-")
        }
    }

    package struct Directory: Codable, Sendable, Equatable {
        package var path: String
        package var uid: UInt32
        package var user: String

        package init(_ path: String, uid: UInt32, user: String) {
            self.path = path
            self.uid = uid
            self.user = user
        }
    }

    package struct Database: Codable, Sendable, Equatable {
        package enum Kind: String, Codable, Sendable {
            case postgresql, mysql

            package var name: String { self == .postgresql ? "PostgreSQL" : "MySQL" }
        }

        package var kind: Kind
        /// Of its files.
        package var version: String?
        package var directory: Directory

        package init(_ kind: Kind, version: String?, in directory: Directory) {
            self.kind = kind
            self.version = version
            self.directory = directory
        }
    }

    /// The line with which service_facts.sh ends a search at its limit.
    private static let cutMark: Substring = "cut-short"

    package var volumes: [Volume] = []
    package var fileSystems: [FileSystem] = []
    /// For each user but root, one directory that only that user can read.
    package var privateDirectories: [Directory] = []
    package var databases: [Database] = []
    /// By configuration file, the lines that say what Apache serves.
    package var settings: [String: String] = [:]
    /// What could not be measured, with the cause. A file system without a UUID shows that itself.
    package var gaps: [String] = []
    /// The mount points with more directories than the search for databases and owners has looked at.
    package var partlySearched: [String]?

    package init() {}

    /// `answers` are those to the `queries` of `storage`.
    package init(of storage: ServiceStorage, answers: [ShellAnswer]) {
        var rest = answers[...]
        var unread: [String] = []
        func read<Value>(_ subject: String, _ parse: (String) -> Value?) -> Value? {
            let answer = rest.popFirst() ?? ShellAnswer(status: 0, output: "")
            guard answer.verdict != .no else { return nil }
            let value = answer.verdict == .yes ? parse(answer.body.output) : nil
            if value == nil { unread.append("\(subject) (\(answer.verdict.cause ?? "the output cannot be read"))") }
            return value
        }
        volumes = storage.volumes.compactMap { volume in
            read("the volume \(volume.path)") { Self.volume(volume, listing: $0) }
        }
        for mount in storage.mounts {
            let fileSystem = read("the file system at \(mount)") { Self.fileSystem(at: mount, listing: $0) }
            let owners = read("the owners in \(mount)") { Self.lines($0) } ?? []
            let data = read("the databases in \(mount)") { Self.lines($0) } ?? []
            if (owners + data).contains(Self.cutMark) { partlySearched = (partlySearched ?? []) + [mount] }
            guard let fileSystem else { continue }
            fileSystems.append(fileSystem)
            privateDirectories = Self.distinct(privateDirectories + owners.compactMap(Self.directory)) { "\($0.uid)" }
            databases = Self.distinct(databases + data.compactMap(Self.database), by: \.directory.path)
        }
        for file in storage.files {
            settings[file] = read("the settings in \(file)") { (text: String) -> String? in text }
        }
        gaps = unread
    }

    /// The mounts of the disks whose UUID is unknown.
    package var unidentifiedMounts: [String] { fileSystems.filter { $0.uuid == nil && !$0.isShare }.map(\.mount) }

    /// For the fuzz target: the facts if each query printed `text`.
    public init(everyOutput text: String) {
        var storage = ServiceStorage()
        storage.volumes = [.init(group: "g", name: nil)]
        storage.mounts = ["/m"]
        self.init(of: storage, answers: storage.queries.map { _ in ShellAnswer(listing: text) })
    }

    /// Without repeated and trailing slashes.
    package static func normal(_ path: some StringProtocol) -> String {
        "/" + path.split(separator: "/").joined(separator: "/")
    }

    /// A directory counts as below itself.
    package static func isPath(_ path: String, below directory: String) -> Bool {
        path.split(separator: "/").starts(with: directory.split(separator: "/"))
    }

    private static func lines(_ text: String) -> [Substring] { text.split(separator: "\n") }

    private static func distinct<Item>(_ items: [Item], by key: (Item) -> String) -> [Item] {
        var seen: Set<String> = []
        return items.filter { seen.insert(key($0)).inserted }
    }

    private static func volume(_ volume: ServiceStorage.Volume, listing: String) -> Volume? {
        let fields = lines(listing).first?.filter { $0 != " " }.split(separator: ";", omittingEmptySubsequences: false)
        guard let fields, fields.count == 2, !fields[0].isEmpty else { return nil }
        return Volume(volume: volume, uuid: String(fields[0]), tags: fields[1].split(separator: ",").map(String.init))
    }

    /// The device, and then what blkid prints.
    private static func fileSystem(at mount: String, listing: String) -> FileSystem? {
        guard let device = lines(listing).first else { return nil }
        func value(_ name: String) -> String? {
            listing.firstRange(of: " \(name)=\"").map { String(listing[$0.upperBound...].prefix { $0 != "\"" }) }
        }
        return FileSystem(
            mount: normal(mount),
            device: String(device),
            uuid: value("UUID"),
            label: value("LABEL"),
            type: value("TYPE"),
            context: value("CONTEXT"),
            labelsNewFiles: value("SELINUX").map { $0 == "yes" },
            enforcesLabels: value("ENFORCING").map { $0 == "yes" },
            isReadOnly: value("READONLY").map { $0 == "yes" }
        )
    }

    /// `UID USER PATH`.
    private static func directory(_ line: Substring) -> Directory? {
        let fields = line.split(separator: " ", maxSplits: 2)
        guard fields.count == 3, let uid = UInt32(fields[0]) else { return nil }
        return Directory(normal(fields[2]), uid: uid, user: String(fields[1]))
    }

    /// `KIND VERSION`, and a directory.
    private static func database(_ line: Substring) -> Database? {
        let fields = line.split(separator: " ", maxSplits: 2)
        guard fields.count == 3, let kind = Database.Kind(rawValue: String(fields[0])) else { return nil }
        return directory(fields[2]).map { Database(kind, version: fields[1] == "-" ? nil : String(fields[1]), in: $0) }
    }
}
