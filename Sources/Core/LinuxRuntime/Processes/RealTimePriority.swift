import CLinuxNet
import Glibc

/// Real-time priority and locked memory, as corosync uses: a process between corosync and its peers must not be starved
/// by it.
public enum RealTimePriority {
    /// Acquires both, and returns a warning for each failure.
    ///
    /// Kernels that budget real-time work by control group (CONFIG_RT_GROUP_SCHED) give no budget to services. corosync
    /// then moves to the root group, and so does this process (corosync 3.1.7, exec/main.c,
    /// corosync_move_to_root_cgroup).
    public static func acquire() -> [String] {
        var problems: [String] = []
        var refusal = schedule()
        if refusal == EPERM, moveToRootGroup() { refusal = schedule() }
        if let refusal {
            problems.append(
                """
                no real-time priority: \(String(cString: strerror(refusal))); it needs CAP_SYS_NICE, \
                and a control group with real-time budget
                """
            )
        }
        let result = linuxnet_memory_lock()
        if result < 0 { problems.append("memory is not locked: \(String(cString: strerror(-result)))") }
        return problems
    }

    /// The errno, when the kernel refuses.
    private static func schedule() -> Int32? {
        var parameter = sched_param()
        parameter.sched_priority = sched_get_priority_max(SCHED_RR)
        return sched_setscheduler(0, SCHED_RR, &parameter) == 0 ? nil : errno
    }

    private static func moveToRootGroup() -> Bool {
        // cgroup v1, then cgroup v2.
        for file in ["/sys/fs/cgroup/cpu/tasks", "/sys/fs/cgroup/cgroup.procs"] {
            let number = open(file, O_WRONLY | O_CLOEXEC)
            guard number >= 0 else { continue }
            defer { close(number) }
            let text = Array("\(getpid())\n".utf8)
            if write(number, text, text.count) == text.count { return true }
        }
        return false
    }
}
