/// The servers of MySQL and MariaDB that a node has installed.
package enum MySQLServers {
    /// From this major version on, MySQL cannot return to an earlier patch release either.
    private static let firstWithoutDowngrade = 8

    package static let query = ShellCommand(.serviceFacts, ["list_mysql_servers"], text: "mysqld --version")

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
