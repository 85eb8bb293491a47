import CmanTools
import LinuxRuntime
import UpgradeDriver

/// Asks a node about TCP ports.
extension NodeShell {
    /// Probes for `seconds`, or with 0 until all ports have answered.
    func probe(_ targets: [PortTarget], for seconds: Int = 0, from node: String) throws(Obstacle)
        -> [PortRound]
    {
        let arguments = targets.flatMap {
            [$0.endpoint.address, "\($0.endpoint.port)", $0.asksStatus ? "http" : "tcp"]
        }
        let output = try python(EmbeddedFiles.probe_py, ["\(seconds)"] + arguments, text: "the probe of the ports")
        guard
            let rounds = PortRound.list(
                output,
                of: targets.map(\.endpoint),
                from: node,
                endingAt: Double(WallClock.now()) / 1e9
            )
        else {
            throw Obstacle(.stepFailed, "the output of the probe of the ports cannot be read")
        }
        return rounds
    }

    func listeners(mounts: [String]) throws(Obstacle) -> [Listener] {
        let output = try python(EmbeddedFiles.listeners_py, mounts, text: "the listing of the ports")
        return Listener.list(output, mounts: mounts)
    }

    private func python(_ source: String, _ arguments: [String], text: String) throws(Obstacle) -> String {
        let answer = try ask([ShellCommand(python: source, arguments, text: text)])[0]
        guard answer.status == 0 else { throw Obstacle(.stepFailed, "\(text) has failed (\(answer.lastLines))") }
        return answer.output
    }
}
