import EngineKit
import LinuxRuntime

/// Finds the options with which ssh accepts an old sshd. ssh names one mismatch at a time, so this asks repeatedly,
/// without ever logging in.
enum OldSSHD {
    static let symptom = "Their offer: "

    /// ssh's words for each kind of algorithm, its option, and its name for `ssh -Q`.
    private static let kinds = [
        ("key exchange method", "KexAlgorithms", "kex"), ("host key type", "HostKeyAlgorithms", "key"),
        ("cipher", "Ciphers", "cipher"), ("MAC", "MACs", "mac"),
    ]
    /// The best of what RHEL 4 to 6 offer.
    private static let preferred = ["diffie-hellman-group14-sha1", "ssh-rsa", "aes256-cbc", "hmac-sha1"]

    static func remedy(for destination: String, configuration: String?) -> String? {
        let safeguards = ["BatchMode=yes", "ConnectTimeout=10", "PreferredAuthentications=none"]
        func ssh(_ arguments: [String]) -> String {
            let deadline = MonotonicClock.now() + .seconds(20)
            return (try? ClusterTool.run("ssh", arguments, withErrors: true, until: deadline))?.output ?? ""
        }
        let options = options { kind in
            ssh(["-Q", kind])
        } connect: { options in
            let file = configuration.map { ["-F", $0] } ?? []
            return ssh(file + (safeguards + options).flatMap { ["-o", $0] } + ["-T", "--", destination, "true"])
        }
        guard !options.isEmpty else { return nil }
        let lines = options.map { "`\($0)`" }.joined(separator: ", ")
        return "add \(lines) for the old nodes to \(configuration ?? "~/.ssh/config")"
    }

    /// Both functions return the output of ssh.
    static func options(supported: (_ kind: String) -> String, connect: (_ options: [String]) -> String) -> [String] {
        var options: [String] = []
        for _ in kinds {
            let error = connect(options)
            guard let (_, option, kind) = kinds.first(where: { error.contains("no matching \($0.0) found") }),
                let start = error.firstRange(of: symptom)?.upperBound
            else { break }
            let known = supported(kind).split(whereSeparator: \.isNewline)
            let offer = error[start...].prefix { !$0.isWhitespace }.split(separator: ",").filter(known.contains)
            guard let choice = offer.first(where: { preferred.contains(String($0)) }) ?? offer.first else { break }
            options.append("\(option) +\(choice)")
            // Such an sshd also verifies the user's RSA key only with SHA-1.
            if kind == "key" { options.append("PubkeyAcceptedKeyTypes +ssh-rsa") }
        }
        return options
    }
}
