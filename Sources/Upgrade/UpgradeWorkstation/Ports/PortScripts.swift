import CmanTools
import LinuxRuntime
import UpgradeAgent
import UpgradeDriver

/// Asks a node about TCP ports.
extension NodeShell {
    /// For how long probe.py may wait for a silent server.
    private static let secondsPerPort = 8

    /// Probes for `seconds`, or with 0 until all ports have answered.
    func probe(_ targets: [PortTarget], for seconds: Int = 0, from node: String) throws(DriverFinding)
        -> [PortRound]
    {
        let arguments = targets.flatMap { target in
            let plain = target.asksPrograms ? "rpc" : "tcp"
            let kind = target.asksStatus ? "http" : target.greetingTime.map(String.init) ?? plain
            return [target.endpoint.address, "\(target.endpoint.port)", kind]
        }
        let waiting = targets.reduce(seconds) { $0 + Self.secondsPerPort * ($1.greetingTime ?? 1) }
        let output = try python(
            Sandbox.portProbe,
            ["\(seconds)"] + arguments,
            waiting: waiting,
            text: "the probe of the ports"
        )
        guard
            let rounds = PortRound.list(
                output,
                of: targets.map(\.endpoint),
                from: node,
                endingAt: Double(WallClock.now()) / 1e9
            )
        else {
            throw DriverFinding(.stepFailed, "the output of the probe of the ports cannot be read")
        }
        return rounds
    }

    func listeners(mounts: [String]) throws(DriverFinding) -> [Listener] {
        let output = try python(EmbeddedFiles.listeners_py, mounts, text: "the listing of the ports")
        let end = "end"
        guard output.hasSuffix(end) else {
            throw DriverFinding(.stepFailed, "the listing of the ports is incomplete: check its Python")
        }
        return Listener.list(String(output.dropLast(end.count)), mounts: mounts)
    }

    private func python(_ source: String, _ arguments: [String], waiting: Int = 0, text: String) throws(DriverFinding)
        -> String
    {
        let answer = try ask([ShellCommand(python: source, arguments, text: text)], waiting: waiting)[0]
        guard answer.status == 0 else { throw DriverFinding(.stepFailed, "\(text) has failed (\(answer.reason))") }
        return answer.output
    }
}
