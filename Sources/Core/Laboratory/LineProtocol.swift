import FoundationEssentials

/// A laboratory that is controlled with lines of JSON, for scripts in other languages. ``help`` describes the requests.
public struct LineProtocol {
    /// The requests and their replies.
    public static let help = """
        Each request is a JSON object on one line, and gets a JSON object on one line as its reply: {"error":TEXT} if it fails.

          {"op":"switch","networks":2}
              Creates the bridges br0, br1, ... Must be the first request.
              Reply: {"enter":[command prefix that runs a program of this machine in the switch's network namespace]}
          {"op":"add","host":"node1","number":1,"interfaces":[["10.83.0.1/24"],["10.83.1.1/24","fd83:1::1/64"]]}
              Adds a host that is off. eth0 is connected to the port p1-0 of br0, eth1 to p1-1 of br1.
              Reply: {"disk":"DIRECTORY/node1"}
          {"op":"boot","host":"node1","root":DIR,"prefix":DIR,"layers":[DIR,...],"binds":[PATH,...]}
              Boots or reboots the host. All paths are optional: the root of a system (default: this machine's), an
              installation prefix, directories to copy over the root, and files or directories to mount at the same path.
              Reply: {"init":PID,"enter":[command prefix that runs a program on the host],
                      "enterNetwork":[command prefix that runs a program of this machine in the host's network namespace]}
          {"op":"power-off","host":"node1"}
              Kills all processes of the host, and replies when they are gone.
          {"op":"pause","host":"node1"}, {"op":"resume","host":"node1"}
              Stops or continues all processes of the host.
          {"op":"cable","host":"node1","network":0,"plugged":false}
              Pulls or plugs a cable. The setting lasts across boots.
          {"op":"replug","host":"node1"}
              Deletes the host's interfaces and creates them again.
          {"op":"processes","host":"node1"}
              Reply: {"processes":[{"pid":PID on this machine,"name":NAME,"arguments":[...]},...]}

        A boot keeps only these directories, which are on the disk at the same relative paths:
          \(Boot.persistentDirectories.map { "/" + $0 }.joined(separator: " "))
        DIRECTORY/shared is /mnt on every host.
        """

    private struct Request: Decodable {
        var op: String
        var networks, number, network: Int?
        var host, root, prefix: String?
        var interfaces: [[String]]?
        var layers, binds: [String]?
        var plugged: Bool?
    }

    private struct Reply: Encodable {
        var error, disk: String?
        var `init`: Int32?
        var enter, enterNetwork: [String]?
        var processes: [HostProcess]?
    }

    private let directory: String
    private var laboratory: Laboratory?

    /// Prepares for a laboratory in `directory`, which the first request creates.
    public init(directory: String) { self.directory = directory }

    /// Carries out one request and returns the reply, without a line break.
    public mutating func reply(to line: String) -> String {
        let reply: Reply
        do {
            reply = try perform(Self.request(from: line))
        } catch {
            reply = Reply(error: error.description)
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return (try? encoder.encode(reply)).map { String(decoding: $0, as: UTF8.self) }
            ?? #"{"error":"cannot encode the reply"}"#
    }

    private static func request(from line: String) throws(LaboratoryError) -> Request {
        do {
            return try JSONDecoder().decode(Request.self, from: Data(line.utf8))
        } catch DecodingError.typeMismatch(_, let context) where !context.codingPath.isEmpty {
            throw LaboratoryError(
                "\"\(context.codingPath[0].stringValue)\" has the wrong type; see ringbridge-lab --help"
            )
        } catch {
            throw LaboratoryError("the line is not a request: a JSON object with an \"op\"; see ringbridge-lab --help")
        }
    }

    private mutating func perform(_ request: Request) throws(LaboratoryError) -> Reply {
        func required<Value>(_ value: Value?, _ key: String) throws(LaboratoryError) -> Value {
            guard let value else { throw LaboratoryError("the request \"\(request.op)\" needs \"\(key)\"") }
            return value
        }
        func existing() throws(LaboratoryError) -> Laboratory {
            guard let laboratory else {
                throw LaboratoryError("there is no switch yet; the first request must be \"switch\"")
            }
            return laboratory
        }
        func host() throws(LaboratoryError) -> Laboratory.Host {
            let name = try required(request.host, "host")
            guard let host = try existing().host(named: name) else {
                throw LaboratoryError("there is no host \(name); add it first")
            }
            return host
        }

        switch request.op {
        case "switch":
            guard laboratory == nil else { throw LaboratoryError("the switch exists already") }
            laboratory = try Laboratory(directory: directory, networks: required(request.networks, "networks"))
            return Reply(enter: laboratory?.enterSwitch)
        case "add":
            let name = try required(request.host, "host")
            let number = try required(request.number, "number")
            return Reply(
                disk: try existing().addHost(
                    name,
                    number: number,
                    interfaces: required(request.interfaces, "interfaces")
                ).disk
            )
        case "boot":
            let system = Laboratory.System(
                root: request.root,
                prefix: request.prefix,
                layers: request.layers ?? [],
                binds: request.binds ?? []
            )
            let access = try host().boot(system)
            return Reply(init: access.initPID, enter: access.enter, enterNetwork: access.enterNetwork)
        case "processes": return Reply(processes: try host().processes)
        case "power-off": try host().powerOff()
        case "pause": try host().pause()
        case "resume": try host().resume()
        case "cable":
            try host().setCable(
                network: required(request.network, "network"),
                plugged: required(request.plugged, "plugged")
            )
        case "replug": try host().replug()
        default: throw LaboratoryError("unknown request \"\(request.op)\"; see ringbridge-lab --help")
        }
        return Reply()
    }
}
