import EngineKit
import LinuxRuntime
import TestSupport
import Testing
import UpgradeAgent
import UpgradeDriver

@testable import UpgradeWorkstation

/// A root directory with this host's programs, read-only. Each command has namespaces of its own, and first runs the
/// system's /boot.sh.
final class MockSystem {
    private static let entry = """
        set -e
        cd "$0"
        for part in bin lib lib64; do [ ! -d /usr/$part ] || mount --bind -o ro /usr/$part usr/$part; done
        mount --bind /dev/null dev/null
        mount --bind /dev/urandom dev/urandom
        mount --bind srv/shared srv/shared
        mount -t proc -o ro proc proc
        exec chroot . env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin sh -c '. /boot.sh < /dev/null; (eval "$0"); exit' "$1"
        """
    private static let installation = """
        cd "$0"
        mkdir -p usr/bin usr/sbin usr/lib usr/lib64 usr/local/bin dev proc run tmp opt srv/shared var/lib var/log
        mkdir -p etc/alternatives etc/ssh var/cache var/tmp
        ln -s usr/bin usr/sbin usr/lib usr/lib64 .
        ln -s ../run var/run
        touch dev/null dev/urandom boot.sh etc/login.defs
        cp -P /etc/alternatives/awk etc/alternatives
        for tool in useradd usermod groupadd groupmod chpasswd killall5; do cp /usr/sbin/$tool usr/sbin; done
        printf '%s\\n' root:x:0:0::/root:/bin/sh nobody:x:65534:65534::/:/bin/false > etc/passwd
        printf '%s\\n' root:x:0: nogroup:x:65534: > etc/group
        echo 'root:*:1::::::' > etc/shadow
        chmod 755 .
        """

    /// The driver prefers `python3`, so Python 2 takes that name. The record ignores these places.
    private static let oldEntry = """
        mkdir -p "$0/usr/src" "$0/dev/bin" && mount --bind -o ro "${2%/*/*}" "$0/usr/src" || exit
        [ -L "$0/dev/bin/python3" ] || ln -s "/usr/src/bin/${2##*/}" "$0/dev/bin/python3"
        set -- "PATH=/dev/bin:\\$PATH; $1"
        \(entry)
        """

    private let folder: TemporaryFolder
    private let oldPython: String?

    var root: String { folder.path }

    /// The driver's scripts run under Python 2 on a system that `isOld`, if this host has it.
    init(_ setup: String, isOld: Bool = false) throws {
        oldPython = isOld ? OldPython.path : nil
        folder = try TemporaryFolder()
        _ = try ClusterTool.output(of: "sh", ["-ec", Self.installation, root], timeout: .seconds(120))
        try must(setup)
    }

    var access: SystemRecorder.Access {
        let (root, python) = (root, oldPython)
        let shell = NodeShell { script, _, timeout in
            var output = AgentOutput()
            let arguments = Self.entering(root, script, oldPython: python)
            let text = (try? ClusterTool.output(of: "unshare", arguments, timeout: timeout)) ?? ""
            try? Array(text.utf8).withUnsafeBytes { try output.append($0) }
            return if case .response(let response) = output.next() { response.reply } else { .done }
        }
        let stream = NodeStream {
            try AgentConnection("/usr/bin/unshare", Self.entering(root, NodeStream.launcher, oldPython: python))
        }
        return SystemRecorder.Access(shell: shell, stream: stream)
    }

    func run(_ script: String) throws -> ClusterTool.Answer {
        let deadline = MonotonicClock.now() + .seconds(300)
        return try ClusterTool.run("unshare", Self.entering(root, script), withErrors: true, until: deadline)
    }

    /// `put PATH LINE...` writes a file, which is executable if it is a script.
    @discardableResult func must(_ script: String, at place: SourceLocation = #_sourceLocation) throws -> String {
        let put = """
            put() {
                file=$1; shift; mkdir -p "${file%/*}/"; printf '%s\\n' "$@" > "$file"
                case $1 in '#!'*) chmod +x "$file" ;; esac
            }
            """
        let answer = try run("set -e\n\(put)\n\(script)")
        try #require(answer.status == 0, "\(answer.output)", sourceLocation: place)
        return answer.output
    }

    /// Nil if there is no such file.
    subscript(path: String) -> String? { try? String(decoding: SmallFile.read(root + path), as: UTF8.self) }

    /// Copies a node's directory to /tmp/copy.
    func receive(_ directory: String) throws {
        _ = try ClusterTool.output(of: "cp", ["-rT", directory, "\(root)/tmp/copy"], timeout: .seconds(120))
    }

    private static func entering(_ root: String, _ script: String, oldPython: String? = nil) -> [String] {
        let namespaces = ["--mount", "--uts", "--net", "--pid", "--kill-child", "sh", "-c"]
        guard let oldPython else { return namespaces + [entry, root, script] }
        return namespaces + [oldEntry, root, script, oldPython]
    }
}
