extension CmanReplay {
    /// The results of replaying `life` with the daemon's rules, with ours and, for captures with the kernel switch,
    /// with the kernel module's. `role` names the life.
    func results(of life: Life, as role: ReplayResult.Role) -> [ReplayResult] {
        let outcome = run(life)
        var daemon = ReplayResult(role)
        daemon.role.engine = Profile.recorded.rawValue
        (daemon.sent, daemon.equal, daemon.differences) = (outcome.sent, outcome.equal, outcome.differences.count)
        if let first = outcome.differences.first {
            let place = first.frame.map { "frame \($0)" } ?? "behind the last frame"
            daemon.finding = "\(place): \(first.message), \(first.difference.field)"
        }
        let others = recording.isKernelLike ? [Profile.kernel, .ringbridge] : [.ringbridge]
        return [daemon]
            + others.map { profile in
                let outcome = run(life, as: profile, isKnown: daemon.differences > 0)
                var result = ReplayResult(role)
                result.role.engine = profile.rawValue
                result.sent = daemon.sent
                result.equal = outcome.equal
                result.differences = outcome.causes.reduce(outcome.known + outcome.unexplained.count) { $0 + $1.count }
                result.finding = outcome.words
                return result
            }
    }
}

extension CmanProfileOutcome {
    /// The rules with the number of differences that each makes: `announcesWhenForming 1, copiesInTime+forgetsDeadNodes
    /// 9 from frame 166`.
    fileprivate var words: String {
        var words = causes.map { cause in
            let names = cause.deviations.map(\.rawValue).joined(separator: "+")
            let place =
                cause.leavesRecording ? cause.frame.map { " from frame \($0)" } ?? " from a message of its own" : ""
            return "\(names) \(cause.count)\(place)"
        }
        if known > 0 { words.append("\(known) as with the daemon's rules") }
        return (words + unexplained.map { ReplayResult.unexplained + $0 }).joined(separator: ", ")
    }
}
