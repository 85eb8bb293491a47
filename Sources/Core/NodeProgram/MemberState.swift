import Configuration
import LinuxRuntime

extension StateFile {
    /// The state file of the member that `configuration` describes; nil if it keeps no state.
    static func ofMember(_ configuration: NodeConfiguration) throws(SystemCallError) -> StateFile? {
        guard let directory = configuration.stateDirectory ?? RuntimeDirectory.ofService else { return nil }
        let path = "\(directory)/\(configuration.name).state"
        try RuntimeDirectory.make(containing: path)
        return try StateFile(path: path)
    }
}
