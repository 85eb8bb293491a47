import Glibc
import LinuxRuntime
import Reporting
import UpgradeDriver

/// Keeps a second driver off a node, also across reboots, and lets only one step run at a time.
struct NodeLock {
    var directory = NodePaths.lockDirectory

    private var ownerPath: String { "\(directory)/owner.json" }

    /// Whether a step is running.
    var isBusy: Bool {
        let number = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard number >= 0 else { return false }
        defer { close(number) }
        return flock(number, LOCK_SH | LOCK_NB) != 0
    }

    /// Runs `step` for `owner`, who gets the lock if it is free.
    func holding(for owner: AgentProtocol.Owner, takesOver: Bool = false, log: CommandLog, _ step: () throws -> Void)
        throws
    {
        try exclusively {
            let holder = try holder()
            // A plan that has replaced another in the same directory inherits its lock.
            if let holder, holder.driver != owner.driver, !takesOver {
                let what = holder.plan == owner.plan ? "a copy of this plan" : "another plan"
                throw DriverFinding(.locked, "is being upgraded by \(what), at \(holder.driver)")
            }
            if holder != owner {
                let bytes = Array(try JSON.line(owner).utf8)
                try log.run("write \(ownerPath)") { try SmallFile.replace(ownerPath, with: bytes, isDurable: true) }
            }
            try step()
        }
    }

    /// Runs `step` without taking the lock, unless the node belongs to another plan.
    func unlessForeign(to owner: AgentProtocol.Owner, _ step: () throws -> Void) throws {
        try exclusively { if try holder() ?? owner == owner { try step() } }
    }

    func holder() throws -> AgentProtocol.Owner? {
        guard access(ownerPath, F_OK) == 0 else { return nil }
        let bytes = try SmallFile.read(ownerPath)
        return (try? JSON.read(AgentProtocol.Owner.self, from: bytes))
            ?? AgentProtocol.Owner(plan: "", driver: "an unknown host")
    }

    private func exclusively(_ body: () throws -> Void) throws {
        guard mkdir(directory, 0o700) == 0 || errno == EEXIST else {
            throw SystemCallError("create \(directory)", code: errno)
        }
        let number = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard number >= 0 else { throw SystemCallError("open \(directory)", code: errno) }
        defer { close(number) }
        while flock(number, LOCK_EX) != 0 {
            guard errno == EINTR else { throw SystemCallError("lock \(directory)", code: errno) }
        }
        try body()
    }
}
