import Foundation
import Laboratory
import LaboratorySupport
import TestSupport

/// A laboratory with two networks in a temporary directory.
struct Bench {
    let folder: TemporaryFolder
    let laboratory: Laboratory

    init() throws {
        folder = try TemporaryFolder()
        laboratory = try Laboratory(directory: folder.path + "/laboratory", networks: 2)
    }

    /// Adds the host `node<number>`, which is off.
    func addHost(_ number: Int) throws -> Laboratory.Host {
        let interfaces = [["10.83.0.\(number)/24"], ["10.83.1.\(number)/24", "fd83:1::\(number)/64"]]
        return try laboratory.addHost("node\(number)", number: number, interfaces: interfaces)
    }
}

extension Laboratory.Host.Access {
    /// Runs a bash script on the host and returns its output, without the last line break. Throws unless it exits with
    /// 0.
    @discardableResult
    func shell(_ script: String) throws -> String {
        try run(enter + ["bash", "-ec", script]).trimmingCharacters(in: .newlines)
    }

    /// Whether a bash script exits with 0 on the host.
    func succeeds(_ script: String) -> Bool { (try? shell(script)) != nil }

    /// Whether the kernel at `address` answers within a second: it refuses a connection to a closed port.
    func reaches(_ address: String) throws -> Bool {
        try shell("timeout 1 bash -c ': > /dev/tcp/\(address)/9' 2>&1 || true").contains("Connection refused")
    }
}

/// The state of a process of this machine as ps(1) shows it, or nil if it is gone.
func state(of pid: Int32) -> Character? {
    let line = try? String(contentsOfFile: "/proc/\(pid)/stat", encoding: .utf8)
    return line?.split(separator: ")").last?.dropFirst().first
}
