import Dispatch
import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import Synchronization
import UpgradeModel

/// Queries this node's daemons through their own tools. It is read-only, and never runs in a relay's event loop.
package struct DaemonQuery: Sendable {
    /// Runs a tool. The Boolean includes its standard error in the output.
    package typealias Tools = @Sendable (String, [String], Bool) throws(ClusterTool.Failure) -> ClusterTool.Answer
    /// Adds the state of the replicas to that of Pacemaker, given the XML of crm_mon.
    package typealias Replicas = @Sendable (inout PacemakerState, String, @escaping Tools) -> Void

    private static let watchdogQuery = ["--query", "--quiet", "--name", "have-watchdog", "--default", "false"]

    private let tools: Tools
    private let replicas: Replicas?
    /// Where the kernel lists the DLM's lockspaces.
    var kernelLockspaces = "/sys/kernel/dlm"
    var findSBD: @Sendable () -> Int32? = Self.sbdProcess

    /// Tools that have not answered by `deadline` are killed.
    package init(until deadline: Instant, replicas: Replicas? = nil) {
        self.replicas = replicas
        tools = { (name, arguments, withErrors) throws(ClusterTool.Failure) in
            try ClusterTool.run(name, arguments, withErrors: withErrors, until: deadline)
        }
    }

    package init(tools: @escaping Tools) {
        replicas = nil
        self.tools = tools
    }

    /// Queries all daemons concurrently, so that one that hangs does not hide the others.
    package func observe() -> ClusterObservation {
        let sbd = findSBD()
        let pacemaker = Later { self.pacemaker(hasSBD: sbd != nil) }
        let dlm = Later { self.dlm() }
        var observation = ClusterObservation(
            corosync: corosync(),
            sbd: sbd.map(Observed.running) ?? .absent,
            dlm: dlm.value
        )
        let (groups, answer) = pacemaker.value
        observation.pacemaker = answer
        if var state = observation.corosync.value {
            state.pacemakerNodes = groups?.nodes.sorted()
            observation.corosync = .running(state)
            // crm_mon also fails while Pacemaker starts, and for a user who may not connect.
            if let groups, state.node.map({ !groups.nodes.contains($0) }) ?? groups.nodes.isEmpty {
                observation.pacemaker = .absent
            } else if answer == .absent {
                observation.pacemaker = .unknown(
                    groups == nil ? "corosync-cpgtool did not answer" : "crm_mon cannot connect to it"
                )
            }
        }
        return observation
    }

    package func corosync() -> Observed<CorosyncState> {
        do {
            let cmap = try tools("corosync-cmapctl", CorosyncState.cmapKeys, true)
            guard cmap.status == 0 else {
                let isStopped = cmap.output.split(whereSeparator: \.isWhitespace).last == "CS_ERR_LIBRARY"
                return isStopped
                    ? .absent : .unknown("corosync-cmapctl: \(cmap.output.prefix(200).prefix { $0 != "\n" })")
            }
            // corosync 2 has no stats map.
            let first = CmapKeys(cmap.output).below("runtime.totem.pg.").isEmpty ? try statistics() : ""
            var isRetransmitting = false
            if CmapKeys(first).count("mcast_retx") > 0 {
                usleep(150_000)
                isRetransmitting = CorosyncState.keepsRetransmitting(
                    from: CmapKeys(first),
                    to: CmapKeys(try statistics())
                )
            }
            // The exit status of corosync-quorumtool reports quorum, not success.
            var state = try CorosyncState(
                cmap: cmap.output + first,
                quorumtool: try tools("corosync-quorumtool", ["-s", "-i"], false).output,
                resolve: addresses(of:)
            )
            state.isRetransmitting = isRetransmitting
            return .running(state)
        } catch {
            return .unknown("\(error)")
        }
    }

    /// Resolves through getent, which can be killed at the deadline.
    private func addresses(of name: String) -> [String] {
        let lines = (try? output(of: "getent", ["--", "ahosts", name]))?.split(separator: "\n") ?? []
        return lines.map { String($0.prefix { !$0.isWhitespace }) }
    }

    private func statistics() throws(ClusterTool.Failure) -> String {
        try output(of: "corosync-cmapctl", ["-m", "stats", "stats.srp."])
    }

    package func pacemakerGroups() throws(ClusterTool.Failure) -> PacemakerGroups {
        let listing = try output(of: "corosync-cpgtool", ["-d", "|"])
        guard listing.contains("GRP_NAME|") else { throw ClusterTool.Failure("corosync-cpgtool printed no list") }
        return PacemakerGroups(listing)
    }

    package func output(of tool: String, _ arguments: [String]) throws(ClusterTool.Failure) -> String {
        let answer = try tools(tool, arguments, false)
        guard answer.status == 0 else { throw ClusterTool.Failure("\(tool) failed with exit status \(answer.status)") }
        return answer.output
    }

    private func pacemaker(hasSBD: Bool) -> (PacemakerGroups?, Observed<PacemakerState>) {
        let groups = try? pacemakerGroups()
        guard groups?.nodes.isEmpty != true else { return (groups, .absent) }
        do {
            var answer = try tools("crm_mon", ["--output-as=xml", "--inactive"], false)
            // Before Pacemaker 2.0.3.
            if answer.status != 0, !answer.output.hasPrefix("<") {
                answer = try tools("crm_mon", ["--as-xml", "--inactive"], false)
            }
            // CRM_EX_DISCONNECT, and ENOTCONN from Pacemaker 1.1.
            guard ![102, 107].contains(answer.status) else { return (groups, .absent) }
            guard answer.status == 0 else {
                return (groups, .unknown("crm_mon failed with exit status \(answer.status)"))
            }
            var state = try PacemakerState(crmMon: answer.output)
            guard let dc = state.dc else { return (groups, .running(state)) }
            let watchdog = hasSBD ? nil : Later { try? tools("crm_attribute", Self.watchdogQuery, false) }
            let controller = try? tools("crmadmin", ["--status=\(dc)", "--quiet"], true)
            state.isIdle = controller?.output.split(whereSeparator: \.isWhitespace).last { $0.hasPrefix("S_") }.map {
                $0 == "S_IDLE"
            }
            if let watchdog {
                guard let option = watchdog.value, option.status == 0,
                    let value = option.output.split(whereSeparator: \.isNewline).last
                else {
                    return (groups, .unknown("crm_attribute did not answer"))
                }
                state.hasWatchdog = value.hasPrefix("true")
            }
            replicas?(&state, answer.output, tools)
            return (groups, .running(state))
        } catch let failure as ClusterTool.Failure where failure.isMissing && groups == nil {
            return (groups, .absent)
        } catch {
            return (groups, .unknown("\(error)"))
        }
    }

    private func dlm() -> Observed<[Lockspace]> {
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: kernelLockspaces), !names.isEmpty else {
            return .absent
        }
        do {
            let lockspaces = Lockspace.list(try tools("dlm_tool", ["ls"], false).output)
            guard let lost = Set(names).subtracting(lockspaces.map(\.name)).min() else { return .running(lockspaces) }
            return .unknown("the kernel has the lockspace \(lost), which dlm_controld does not list")
        } catch {
            return .unknown("\(error)")
        }
    }

    /// The monitor's sandbox hides other processes, but not the pid file of sbd.service.
    private static func sbdProcess() -> Int32? {
        let text = (try? SmallFile.read("/run/sbd.pid")).map { String(decoding: $0, as: UTF8.self) }
        let recorded = text?.split(whereSeparator: \.isWhitespace).first.flatMap { Int32($0) }
        return HostProcesses.named(["sbd"]).first?.id ?? recorded.flatMap { HostProcesses.exists($0) ? $0 : nil }
    }
}

/// A value computed on another thread, or on this one if no thread can be started.
private final class Later<Value: Sendable>: Sendable {
    private let result = Mutex<Value?>(nil)
    private let isDone = DispatchSemaphore(value: 0)
    private let compute: @Sendable () -> Value

    init(_ compute: @escaping @Sendable () -> Value) {
        self.compute = compute
        do {
            try BackgroundThread.start {
                self.result.withLock { $0 = compute() }
                self.isDone.signal()
            }
        } catch {
            isDone.signal()
        }
    }

    /// Blocks until the value is ready. Read it only once.
    var value: Value {
        isDone.wait()
        return result.withLock { $0 } ?? compute()
    }
}
