import Foundation
import Laboratory
import Synchronization
import TestSupport

extension Testbed {
    /// A host that has booted. Whatever its system, it can run the program under test and sees the testbed's directory.
    package final class Host: Sendable {
        private let machine: Laboratory.Host
        private let folder: String
        private let booted: Mutex<(system: Laboratory.System, access: Laboratory.Host.Access)>

        init(_ machine: Laboratory.Host, system: Laboratory.System, folder: String) throws {
            self.machine = machine
            self.folder = folder
            booted = Mutex((system, try machine.boot(Self.completing(system, folder: folder))))
        }

        /// The directory on this machine with what survives a boot, such as `etc/corosync` and `var/log`.
        package var disk: String { machine.disk }

        /// Its `eth0`.
        package var interface: Laboratory.Interface { machine.interfaces[0] }

        /// Its processes.
        package var processes: [HostProcess] { machine.processes }

        /// The system of its last boot.
        package var system: Laboratory.System { booted.withLock { $0.system } }

        /// The command prefix that runs a program of this machine in the host's network namespace only.
        package var enterNetwork: [String] { booted.withLock { $0.access.enterNetwork } }

        private var enter: [String] { booted.withLock { $0.access.enter } }

        /// Kills every process and boots `system`.
        package func reboot(into system: Laboratory.System) throws {
            try booted.withLock { $0 = (system, try machine.boot(Self.completing(system, folder: folder))) }
        }

        /// Kills every process at once.
        package func powerOff() { machine.powerOff() }

        /// Runs a program on the host to its end, and returns its output.
        @discardableResult
        package func run(_ arguments: [String], mayFail: Bool = false) throws -> String {
            try LaboratorySupport.run(enter + arguments, mayFail: mayFail)
        }

        /// Starts a program on the host.
        package func start(_ name: String, _ arguments: [String]) throws -> TestProcess {
            try TestProcess(name, arguments, entering: enter)
        }

        /// Runs this machine's ip(8) in the host's network namespace, and returns its output.
        @discardableResult
        package func ip(_ arguments: String...) throws -> String { try ip(arguments) }

        @discardableResult
        package func ip(_ arguments: [String]) throws -> String {
            try LaboratorySupport.run(enterNetwork + ["ip"] + arguments)
        }

        /// Runs commands of this machine's nft(8) in the host's network namespace.
        package func nft(_ commands: String) throws { try LaboratorySupport.run(enterNetwork + ["nft", commands]) }

        private static let librariesOfProgram = sharedLibraries(of: BuiltProgram.path)

        /// Adds the testbed's directory, the program under test, and those of its libraries that the system lacks.
        private static func completing(_ system: Laboratory.System, folder: String) -> Laboratory.System {
            let libraries = librariesOfProgram.compactMap { path -> String? in
                // The Swift runtime, which may be on a file system of its own.
                guard path.hasPrefix("/lib") || path.hasPrefix("/usr/lib") else {
                    return URL(fileURLWithPath: path).deletingLastPathComponent().path
                }
                // Without following links: an absolute one, such as the dynamic loader, has its target only inside the
                // root.
                return (try? FileManager.default.attributesOfItem(atPath: (system.root ?? "") + path)) == nil
                    ? path : nil
            }
            var system = system
            system.binds += [folder, URL(fileURLWithPath: BuiltProgram.path).path] + Set(libraries).sorted()
            return system
        }
    }
}
