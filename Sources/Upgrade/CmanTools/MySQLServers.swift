import Reporting

/// The servers of MySQL and MariaDB that a node has installed, or runs.
package enum MySQLServers {
    /// From this major version on, MySQL cannot return to an earlier patch release either.
    private static let firstWithoutDowngrade = 8

    package static let query = ShellCommand(.serviceFacts, ["list_mysql_servers"], text: "mysqld --version")

    /// For the node on which rgmanager runs the `<mysql>` called `name`.
    package static func query(about name: String, pidDirectory: String = "/var/run/cluster/mysql") -> ShellCommand {
        let file = "\(pidDirectory)/mysql:\(name).pid"
        return ShellCommand(.serviceFacts, ["describe_mysql_server", file], text: "read \(file)")
    }

    /// Those of ocf:heartbeat:mysql, from the answer to that query. The agent passes them to a shell without quotes.
    package static func parameters(in answer: ShellAnswer) -> [String: String]? {
        let names = ["datadir", "socket", "user", "group"]
        let values = ((try? answer.listing()) ?? "").split(separator: "\n").map(String.init)
        guard values.count == names.count, values.allSatisfy({ Shell.word($0) == $0 }) else { return nil }
        return Dictionary(uniqueKeysWithValues: zip(names, values))
    }

    /// The release whose files they all write, such as "MariaDB 10.11"; nil unless there is exactly one.
    package static func format(in output: String) -> String? {
        let rows = CmanOutput.rows(output)
        let formats = Set(rows.dropLast().map(format(ofLine:)))
        return rows.last == ["end"] && formats.count == 1 ? formats.first ?? nil : nil
    }

    /// From `mysqld  Ver 10.11.6-MariaDB-0+deb12u1 for ...`.
    private static func format(ofLine words: [String]) -> String? {
        guard let version = words.drop(while: { $0 != "Ver" }).dropFirst().first else { return nil }
        let numbers = version.split { !$0.isNumber }.prefix(3).compactMap { Int($0) }
        guard numbers.count == 3 else { return nil }
        let isMariaDB = version.contains("MariaDB")
        let release = numbers.prefix(isMariaDB || numbers[0] < firstWithoutDowngrade ? 2 : 3)
        return "\(isMariaDB ? "MariaDB" : "MySQL") \(release.map(String.init).joined(separator: "."))"
    }
}
