import DaemonQueries
import EngineKit
import LinuxRuntime
import UpgradeAgent

/// An account's fields in /etc/shadow of an old node. Scripts/new_logins.py restores and compares them.
struct Login: Equatable {
    private static let numberCount = 6
    /// With so many days or more, a password never expires.
    private static let unlimitedAge = 10_000

    let name: String
    private let password: String
    /// The last change, the least and the greatest age, the periods of warning and of inactivity, and the expiry.
    private let days: [Int?]

    /// For the file `shadow` beside prepare.sh.
    var line: String { ([name, password] + days.map(Self.text) + ["\n"]).joined(separator: ":") }

    /// What decides whether it can log in. It travels in a command line, so its checksum is too short to confirm a guess.
    var summary: String {
        var secret = password.hasPrefix("!") ? "!" : password
        if !["!", "*", ""].contains(secret) { secret = "#" + AgentProtocol.digest(of: Array(password.utf8)).prefix(3) }
        let ages = days[0] == 0 || (days[2] ?? .max) < Self.unlimitedAge
        let ageing = ages ? [days[0], days[2], days[4]].map(Self.text).joined(separator: "/") : ""
        return [secret, ageing, Self.text(days[5])].joined(separator: ":")
    }

    /// By name, from the lines of /etc/passwd and /etc/shadow. A site without shadow passwords has them in the former.
    static func all(in text: String) -> [String: Login] {
        let rows = text.utf8.split(separator: UInt8(ascii: "\n")).map { line in
            line.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false).map { String(Substring($0)) }
        }
        let unshadowed = rows.filter { $0.count == 7 && $0[1] != "x" }.map { Login(Array($0.prefix(2))) }
        let shadowed = rows.filter { $0.count == 9 }.map(Login.init)
        return Dictionary((unshadowed + shadowed).map { ($0.name, $0) }) { first, _ in first }
    }

    private init(_ fields: [String]) {
        (name, password) = (fields[0], fields[1])
        days = (2..<2 + Self.numberCount).map { fields.dropFirst($0).first.flatMap { UInt32($0) }.map { Int($0) } }
    }

    private static func text(_ days: Int?) -> String { days.map { "\($0)" } ?? "" }
}

/// Reads the logins from the records, each at most once.
struct RecordedLogins {
    /// A file need not end with a newline.
    private static let extraction = #"for file in passwd shadow; do tar -xOf "$0" ./etc/$file; echo; done"#

    private let store: RecordStore
    private var byNode: [String: [String: Login]] = [:]

    init(in store: RecordStore) { self.store = store }

    /// By account, the fields that its services have had. The first are those of the node that ran one last.
    mutating func of(_ needs: [NodeNeeds], on node: String) throws -> [String: [Login]] {
        var found: [String: [Login]] = [:]
        for need in needs {
            for name in need.accounts {
                var logins: [Login] = []
                for owner in need.owners { if let login = try all(on: owner)[name] { logins.append(login) } }
                if logins.isEmpty, let own = try all(on: node)[name] { logins = [own] }
                if !logins.isEmpty { found[name, default: []] += logins }
            }
        }
        return found
    }

    private mutating func all(on node: String) throws -> [String: Login] {
        if let known = byNode[node] { return known }
        guard store.has(RecordStore.etcArchive, of: node) else { return [:] }
        let archive = "\(store.directory(of: node))/\(RecordStore.etcArchive)"
        let deadline = MonotonicClock.now() + .seconds(Int64(SystemRecorder.seconds))
        let answer = try ClusterTool.run("sh", ["-c", Self.extraction, archive], until: deadline)
        let logins = Login.all(in: answer.output)
        byNode[node] = logins
        return logins
    }
}
