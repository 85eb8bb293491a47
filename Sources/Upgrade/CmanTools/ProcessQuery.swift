/// Asks a node's kernel which processes of a service live.
package struct ProcessQuery: Codable, Sendable {
    /// What ties a process to a service.
    package struct Clues: Codable, Sendable {
        package var name: String
        /// What its agents have in their environment, as NAME=VALUE.
        package var variables: [String] = []
        package var scripts: [String] = []
        /// The paths at which rgmanager's agents keep their pid files, without `.pid`.
        package var daemons: [String] = []
        package var units: [String] = []
        /// Each is an address and a port, with a blank between them.
        package var endpoints: [String] = []
        /// What earlier queries have found, on any node. A node takes only those of its own boot.
        package var noted: [ProcessList] = []

        /// Nil if none of these resources of rgmanager starts a daemon that only its own word shows to have stopped.
        package init?(of service: String, probes: [ShellProbe]) {
            let calls = probes.filter(\.trustsAgent).map(\.words).sorted { $0.lexicographicallyPrecedes($1) }
            guard !calls.isEmpty else { return nil }
            name = service
            variables = ["OCF_RESKEY_service_name=\(service.drop { $0 != ":" }.dropFirst())"]
            for words in calls { add(words) }
        }

        /// `words` are a call from `ShellProbe.init(ofResource:)`. rgmanager calls each instance TYPE:NAME.
        private mutating func add(_ words: [String]) {
            func parameter(_ name: String) -> Substring? {
                let prefix = "OCF_RESKEY_\(name)="
                return words.first { $0.hasPrefix(prefix) }?.dropFirst(prefix.count)
            }
            var instance: String?
            if words.first == ShellProbe.scriptFunction, words.count > 2 {
                // rgmanager's script.sh lets the file have arguments.
                scripts.append(String(words[1].prefix { $0 != " " }))
                instance = "script:\(words[2])"
            } else if words.first == ShellProbe.daemonFunction, words.count > 1 {
                daemons.append(words[1])
                instance = words[1].split(separator: "/").last.map(String.init)
            } else if let type = parameter("rgmanager_type"), let name = parameter("name") {
                instance = "\(type):\(name)"
            }
            if let instance { variables.append("OCF_RESOURCE_INSTANCE=\(instance)") }
        }

        fileprivate var arguments: [String] {
            let processes = noted.flatMap { list in
                list.processes.map { "\(list.boot),\($0.id),\($0.start),\($0.session ?? ""),\($0.image ?? "")" }
            }
            let lists: KeyValuePairs<String, [String]> = [
                "service": [name], "variable": variables, "script": scripts, "daemon": daemons, "unit": units,
                "endpoint": endpoints, "noted": processes,
            ]
            return lists.flatMap { key, values in values.map { "\(key)=\($0)" } }
        }
    }

    package var service: Clues
    /// The services that stay on the node. Nil after the stop, when pid files and ports no longer lead to a process.
    package var neighbours: [Clues]?

    package init(_ service: Clues, beside neighbours: [Clues]? = nil) {
        self.service = service
        self.neighbours = neighbours
    }

    /// For living_processes.py and process_clues.py. Any user of the node can read them, so they have no password.
    package var arguments: [String] { ([service] + (neighbours ?? [])).flatMap(\.arguments) }
}

/// The answer to a `ProcessQuery`.
package struct ProcessList: Codable, Sendable, Equatable {
    package struct Entry: Codable, Sendable, Equatable {
        package var id: Int
        package var name: String
        /// In clock ticks since the boot. It tells the process from a later one with the same id.
        package var start: UInt64
        /// What its descendants keep once they are orphans; nil if other processes have the same.
        package var session: String?
        package var image: String?

        package init(_ id: Int, name: String, start: UInt64) {
            self.id = id
            self.name = name
            self.start = start
        }
    }

    package var boot: String
    package var processes: [Entry]

    package init(boot: String, processes: [Entry]) {
        self.boot = boot
        self.processes = processes
    }
}
