import CLinuxNet
import Glibc

/// The program that this process runs.
package enum ThisProcess {
    /// Its executable, also after a package upgrade has replaced or removed the file.
    package static let executable = "/proc/self/exe"

    /// A process started through `executable` would otherwise be named `exe`.
    package static func restoreName() {
        if CommandLine.arguments.first == executable { linuxnet_process_name("ringbridge") }
    }

    /// Starts the program again in this process, with the same arguments. Returns only if that fails.
    package static func restart() -> SystemCallError {
        let arguments = ([executable] + CommandLine.arguments.dropFirst()).map { strdup($0) }
        defer { for argument in arguments { free(argument) } }
        execv(executable, arguments + [nil])
        return SystemCallError("restart this process", code: errno)
    }
}
