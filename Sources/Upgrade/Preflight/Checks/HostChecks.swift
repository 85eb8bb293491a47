import Configuration
import Glibc
import Reporting

extension UpgradeCheck {
    /// Whether the host lets the new corosync.conf stay in place.
    static let platformCheck = UpgradeCheck(subject: "platform") { plan in
        (Proxmox.refusal(of: plan.old.file.file)?.finding ?? Proxmox.suspicion(of: plan.old)).map { [$0] } ?? []
    }

    /// The key files, which the relay has found usable.
    static func keys(_ plan: PreflightInput) -> [Finding] {
        let paths = Set([plan.old, plan.new].filter { $0.protection != nil }.map(\.keyPath))
        var results: [Finding] = paths.sorted().compactMap { path in
            var status = stat()
            guard plan.readsKeys, stat(path, &status) == 0 else { return nil }
            guard status.st_mode & 0o077 != 0 else {
                return .ok("\(path) has \(status.st_size) bytes, and only its owner can read it")
            }
            let summary =
                "the key file has mode 0\(String(status.st_mode & 0o777, radix: 8)), so other users can access it"
            return .fail(ConfigurationPlace(file: path), summary, remedy: "run `chmod 0400 \(path)` on all nodes")
        }
        if plan.new.protection == nil, plan.new.transport == .knet {
            let summary = "upgraded nodes would neither authenticate nor encrypt packets"
            results.append(
                .warn(
                    plan.new.place,
                    summary,
                    remedy: "set crypto_cipher: aes256 and crypto_hash: sha256 in the new file"
                )
            )
        }
        return paths.isEmpty && results.isEmpty ? [.ok("not needed: neither file enables encryption")] : results
    }
}
