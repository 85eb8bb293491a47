import Glibc
import Synchronization

extension Laboratory {
    /// A host of a ``Laboratory``. It is off until it boots, and can be used from several threads.
    ///
    /// Every boot gives it:
    /// - new network, PID, mount, IPC and UTS namespaces, with an init process that reaps orphans;
    /// - a writable root that forgets all changes at power-off, and an empty /run, /tmp and /dev/shm;
    /// - /etc/corosync, /var/log, /var/lib/corosync, /var/lib/pacemaker and /var/lib/ringbridge from its ``disk``;
    /// - the laboratory's shared directory as /mnt.
    ///
    /// A host cannot reset this machine by accident: it has no watchdog device, /proc/sysrq-trigger is hidden, /sys and
    /// /proc/sys are read-only except for the host's network settings, and reboot(2) only powers the host off. It is no
    /// sandbox for hostile programs, which run as root.
    public final class Host: Sendable {
        /// How to run programs on a host until its next power-off. After that, the command prefixes fail.
        public struct Access: Sendable, Equatable {
            /// The host's init process, as this machine numbers it.
            public let initPID: Int32
            /// The command prefix that runs a program on the host, with a clean environment and signal mask.
            ///
            /// The process that the caller starts is the program's parent. It passes on the exit status, and SIGTERM,
            /// SIGINT, SIGHUP, SIGQUIT and SIGKILL. For other signals, find the program with
            /// ``HostProcess/started(by:)``.
            public let enter: [String]
            /// The command prefix that runs a program of this machine in the host's network namespace only. The program
            /// replaces the process that the caller starts. It is no process of the host: the caller has to end it.
            public let enterNetwork: [String]
        }

        private struct State {
            var namespaces: Namespaces?
            var unpluggedNetworks: Set<Int> = []
            var paused: Set<pid_t> = []
        }

        /// The host name.
        public let name: String
        /// The number in the names of its switch ports and in its MAC addresses.
        public let number: Int
        /// One interface for each of the first networks.
        public let interfaces: [Interface]
        /// The directory on this machine that holds what survives a boot, at the same relative paths as on the host.
        public let disk: String

        private let shared: String
        private let networkSwitch: Switch
        private let state = Mutex(State())

        init(name: String, number: Int, interfaces: [Interface], disk: String, shared: String, networkSwitch: Switch) {
            self.name = name
            self.number = number
            self.interfaces = interfaces
            self.disk = disk
            self.shared = shared
            self.networkSwitch = networkSwitch
        }

        deinit { state.withLock { $0.namespaces?.end() } }

        /// Boots `system`. A host that is on is powered off first.
        @discardableResult
        public func boot(_ system: System = System()) throws(LaboratoryError) -> Access {
            try system.validate()
            return try state.withLock { state throws(LaboratoryError) in
                powerOff(&state)
                do throws(LaboratoryError) {
                    let namespaces = try Boot.start(system, name: name, disk: disk, shared: shared)
                    state.namespaces = namespaces
                    try createInterfaces(in: namespaces, unplugged: state.unpluggedNetworks)
                    let enter = namespaces.enter(environment: system.environment)
                    return Access(initPID: namespaces.initPID, enter: enter, enterNetwork: namespaces.enterNetwork)
                } catch {
                    powerOff(&state)
                    throw LaboratoryError("\(name) does not boot: \(error)")
                }
            }
        }

        /// Kills every process at once, and returns when all are gone. Does nothing if the host is off.
        public func powerOff() { state.withLock { powerOff(&$0) } }

        /// Stops every process, as when a hypervisor pauses a guest. Unlike there, the kernel still answers ARP and
        /// ping, and clocks keep running.
        public func pause() throws(LaboratoryError) {
            try state.withLock { state throws(LaboratoryError) in
                let namespaces = try running(state)
                var signalled: Set<pid_t> = []
                // A process may fork between the listing and the signal.
                while case let rest = namespaces.processes.filter({ !$0.isStopped && !signalled.contains($0.pid) }),
                    !rest.isEmpty
                {
                    for process in rest { kill(process.pid, SIGSTOP) }
                    signalled.formUnion(rest.map(\.pid))
                }
                state.paused.formUnion(signalled)
            }
        }

        /// Continues the processes that ``pause()`` has stopped. A process that was stopped before stays stopped.
        public func resume() {
            state.withLock { state in
                for process in state.namespaces?.processes ?? [] where state.paused.contains(process.pid) {
                    kill(process.pid, SIGCONT)
                }
                state.paused = []
            }
        }

        /// Pulls or plugs the cable to a network: the interface loses or regains its carrier. The setting lasts across
        /// boots.
        public func setCable(network: Int, plugged: Bool) throws(LaboratoryError) {
            guard interfaces.indices.contains(network) else {
                throw LaboratoryError("\(name) has no interface on network \(network)")
            }
            try state.withLock { state throws(LaboratoryError) in
                if state.namespaces?.exist == true {
                    try networkSwitch.namespaces.ip(["link set \(interfaces[network].port) \(plugged ? "up" : "down")"])
                }
                if plugged { state.unpluggedNetworks.remove(network) } else { state.unpluggedNetworks.insert(network) }
            }
        }

        /// Deletes the interfaces and creates them again with the same names and addresses, as a network restart does
        /// with bonds and VLANs.
        public func replug() throws(LaboratoryError) {
            try state.withLock { state throws(LaboratoryError) in
                let namespaces = try running(state)
                changePorts { "link delete \($0)" }
                try createInterfaces(in: namespaces, unplugged: state.unpluggedNetworks)
            }
        }

        /// The processes of the host, without init and zombies. Empty if the host is off.
        public var processes: [HostProcess] { state.withLock { $0.namespaces?.processes ?? [] }.map(\.process) }

        private func running(_ state: State) throws(LaboratoryError) -> Namespaces {
            guard let namespaces = state.namespaces, namespaces.exist else {
                throw LaboratoryError("\(name) is off; boot it first")
            }
            return namespaces
        }

        private func powerOff(_ state: inout State) {
            guard let namespaces = state.namespaces else { return }
            // The kernel closes the TCP connections of a killed process, which a host without power would not do.
            changePorts { "link set \($0) nomaster" }
            namespaces.end()
            // The kernel removes a network namespace some time after its last process, and the next boot needs the
            // names of the ports.
            changePorts { "link delete \($0)" }
            state.namespaces = nil
            state.paused = []
        }

        /// Runs an ip(8) command for each of the host's ports that still exists.
        private func changePorts(_ command: (_ port: String) -> String) {
            try? networkSwitch.namespaces.ip(interfaces.map { command($0.port) }, continuingAfterErrors: true)
        }

        private func createInterfaces(in namespaces: Namespaces, unplugged: Set<Int>) throws(LaboratoryError) {
            try networkSwitch.namespaces.ip(
                interfaces.flatMap { $0.creation(in: namespaces.network, plugged: !unplugged.contains($0.network)) }
            )
            try namespaces.ip(["link set lo up"] + interfaces.flatMap(\.configuration))
        }
    }
}
