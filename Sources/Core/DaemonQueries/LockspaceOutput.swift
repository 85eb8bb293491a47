import UpgradeModel

extension Lockspace {
    /// Reads the output of `dlm_tool ls`. It shows a change that dlm_controld is still working on as `new change`.
    public static func list(_ text: String) -> [Lockspace] {
        var lockspaces: [Lockspace] = []
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ")
            if words.first == "name" {
                lockspaces.append(Lockspace(name: String(line.dropFirst(4).drop { $0 == " " }), isRecovering: false))
            } else if !lockspaces.isEmpty, words.first == "new" || words.first == "flags" && words.contains("kern_stop")
            {
                lockspaces[lockspaces.count - 1].isRecovering = true
            }
        }
        return lockspaces
    }
}
