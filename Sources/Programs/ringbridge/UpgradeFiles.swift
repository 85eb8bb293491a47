import ArgumentParser

/// The options of commands that look at an upgrade of either kind.
enum UpgradeFiles {
    /// Throws unless the files of one kind are named. `forRelay` are the values of options that mean nothing to a bridge.
    static func validate(old: String?, new: String?, config: String?, forRelay: [String?]) throws {
        guard config != nil ? ([old, new] + forRelay).allSatisfy({ $0 == nil }) : old != nil && new != nil else {
            throw ValidationError("name the files: --old and --new for an upgrade with the relay, or --config for one with the bridge")
        }
    }
}
