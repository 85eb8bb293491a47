import Configuration
import LinuxRuntime

extension StateFile {
    /// The state file of the member that `configuration` describes; nil if it keeps no state.
    static func ofMember(_ configuration: NodeConfiguration) throws(SystemCallError) -> StateFile? {
        guard let folder = configuration.stateFolder ?? RuntimeFolder.ofService else { return nil }
        let path = "\(folder)/\(configuration.name).state"
        try RuntimeFolder.make(containing: path)
        return try StateFile(path: path)
    }
}
