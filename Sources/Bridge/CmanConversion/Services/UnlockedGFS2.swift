/// GFS2 with `lock_nolock` is safe on one node at a time, but the conversion mounts every GFS2 on all nodes.
package enum UnlockedGFS2 {
    package static let sharedProtocol = "lock_dlm"
    package static let problem = "does not use \(sharedProtocol), so mounting it on all nodes would destroy it"
    package static let remedy =
        "give it \(sharedProtocol), a lock table and a journal for each node, or move its data to an <fs> with ext4 or XFS"

    static func isChosen(byOptions options: String) -> Bool {
        options.split { $0 == "," || $0.isWhitespace }.contains {
            $0.hasPrefix("lockproto=") && $0 != "lockproto=\(sharedProtocol)"
        }
    }
}
