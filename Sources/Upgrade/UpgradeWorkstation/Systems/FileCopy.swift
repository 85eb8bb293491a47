import UpgradeDriver

/// Carries what differs in a service's local files from one node to another, with Scripts/file_copy.py.
struct FileCopy {
    /// A copy ahead is repeated while it has more bytes than this, because more may have changed meanwhile.
    private static let smallChange = 4 << 20
    private static let mostRounds = 3

    let files: LocalFiles
    let store: RecordStore
    let access: (_ node: String) -> SystemRecorder.Access

    private var seconds: Int { SystemRecorder.seconds(for: files.trees) }
    private var parcel: String { "\(RecordStore.fileName(of: files.service.name)).parcel" }

    func run(from giver: FileHolder, to receiver: FileHost, isLast: Bool) throws -> FileUpdate {
        var update = FileUpdate()
        for _ in 0..<(isLast ? 1 : Self.mostRounds) {
            var bytes = 0
            update = try round(from: giver, to: receiver, isLast ? ["last=yes"] : [], sent: &bytes)
            try requireAgreement(in: update)
            if bytes <= Self.smallChange { break }
        }
        return update
    }

    /// For a node whose old system comes back only after its new one is gone.
    func pack(from giver: FileHost) throws {
        let script = script("pack", on: giver, ["last=yes"])
        try store.replace(parcel, of: giver.node) {
            try access(giver.node).stream.run(script, limit: .max, seconds: seconds, receive: $0)
        }
    }

    func unpack(from giver: FileHost, on receiver: FileHost) throws -> FileUpdate {
        try deliver(parcel, of: giver, by: "unpack", on: receiver)
    }

    /// For a giver that is lost, whose record stands in for it.
    func restore(from giver: FileHost, on receiver: FileHost) throws -> FileUpdate {
        try deliver(RecordStore.filesArchive, of: giver, by: "restore", on: receiver)
    }

    func rest(on host: FileHost, hasLeftSide: Bool) throws -> FileUpdate {
        let script = script(hasLeftSide ? "leave" : "rest", on: host, ["last=yes"])
        return try access(host.node).stream.update(by: script, seconds: seconds)
    }

    private func deliver(_ file: String, of giver: FileHost, by command: String, on receiver: FileHost) throws
        -> FileUpdate
    {
        let update = try access(receiver.node).stream.update(
            by: script(command, on: receiver, ["last=yes"]),
            input: "\(store.directory(of: giver.node))/\(file)",
            seconds: seconds
        )
        try requireAgreement(in: update)
        return update
    }

    private func round(from giver: FileHolder, to receiver: FileHost, _ options: [String], sent: inout Int) throws
        -> FileUpdate
    {
        let (source, target) = (access(giver.host.node).stream, access(receiver.node).stream)
        let since = giver.recordStart.map { ["since=\($0)"] } ?? []
        let listing = script("list", on: receiver, options)
        let sending = script("send", on: giver.host, options + since)
        let receiving = script("receive", on: receiver, options)
        var count = 0
        defer { sent = count }
        return try store.withSpool("listing", of: receiver.node) { append in
            try naming(receiver) { try target.run(listing, limit: .max, seconds: seconds, receive: append) }
        } _: { present in
            try store.withSpool("changes", of: receiver.node) { append in
                try naming(giver.host) {
                    try source.run(sending, input: present, limit: .max, seconds: seconds) { bytes in
                        count += bytes.count
                        try append(bytes)
                    }
                }
            } _: { changes in
                try naming(receiver) { try target.update(by: receiving, input: changes, seconds: seconds) }
            }
        }
    }

    private func requireAgreement(in update: FileUpdate) throws {
        guard let first = update.disputed?.first else { return }
        if let dispute = files.dispute(in: update) { throw dispute }
        // A name that is not UTF-8 may not match its tree.
        throw DriverFinding(.stepFailed, "\(first) differs, and may be another service's")
    }

    private func script(_ command: String, on host: FileHost, _ options: [String]) -> String {
        RecordProgram.fileCopy.script(["do=\(command)"] + files.arguments(on: host) + options)
    }

    private func naming<Value>(_ host: FileHost, _ body: () throws -> Value) throws -> Value {
        do { return try body() } catch let finding as DriverFinding {
            throw DriverFinding(.stepFailed, "on \(host.node), \(finding.text)")
        }
    }
}
