import Glibc
import LinuxRuntime

/// The machine that the driver runs on.
enum ThisHost {
    static var name: String { field { $0.nodename } }
    static var architecture: String { field { $0.machine } }

    static var bootID: String {
        String(decoding: (try? SmallFile.read("/proc/sys/kernel/random/boot_id")) ?? [], as: UTF8.self).filter {
            !$0.isWhitespace
        }
    }

    private static func field<Field>(_ choose: (utsname) -> Field) -> String {
        var names = utsname()
        uname(&names)
        return withUnsafeBytes(of: choose(names)) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }
}
