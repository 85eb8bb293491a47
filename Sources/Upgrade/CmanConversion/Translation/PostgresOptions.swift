/// The `postmaster_options` of a `<postgres-8>`, as ocf:heartbeat:pgsql needs them.
struct PostgresOptions {
    private(set) var directory = "/var/lib/pgsql/data"
    /// The agent's monitor must know these, or it waits for a server that is elsewhere.
    private(set) var port: String?
    private(set) var socketDirectory: String?
    /// All but the data directory.
    private(set) var others: [String] = []

    init(_ text: String?) {
        var rest = (text ?? "").split(separator: " ").map(String.init)[...]
        while let word = rest.popFirst() {
            guard let flag = ["-D", "-p", "-k", "-c", "--"].first(where: word.hasPrefix) else {
                others.append(word)
                continue
            }
            let separate = word == flag ? rest.popFirst() : nil
            let value = separate ?? String(word.dropFirst(flag.count))
            if flag != "-D" { others += [word, separate].compactMap(\.self) }
            let setting = value.split(separator: "=", maxSplits: 1).map(String.init)
            switch (flag, setting.first?.replacing("-", with: "_")) {
            case ("-D", _): directory = value
            case ("-p", _): port = value
            case ("-k", _): socketDirectory = value
            case (_, "port"): port = setting.last
            case (_, "unix_socket_directory"), (_, "unix_socket_directories"): socketDirectory = setting.last
            default: break
            }
        }
    }
}
