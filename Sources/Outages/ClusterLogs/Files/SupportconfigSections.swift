/// Follows the sections in a file of SUSE's supportconfig. Each holds a log, a configuration file or a command's
/// output:
///
///     #==[ Configuration File ]===========================#
///     # /etc/corosync/corosync.conf
struct SupportconfigSections {
    private enum Position {
        case elsewhere, title, corosyncConf
    }

    private var position = Position.elsewhere
    private var text: [UInt8] = []

    /// The section that holds corosync.conf, unless it exceeds the size limit for a separate file.
    var configuration: String? {
        text.isEmpty || text.count >= ByteStream.capacity ? nil : String(decoding: text, as: UTF8.self)
    }

    /// Returns whether the line begins a section.
    mutating func process(_ line: Cursor) -> Bool {
        if line.starts(with: "#==[ ") {
            position = .title
            return true
        }
        switch position {
        case .title:
            var title = line
            title.trimEnd()
            position = title.equals("# /etc/corosync/corosync.conf") && text.isEmpty ? .corosyncConf : .elsewhere
        case .corosyncConf where text.count < ByteStream.capacity:
            text += line.bytes
            text.append(UInt8(ascii: "\n"))
        case .corosyncConf, .elsewhere: break
        }
        return false
    }
}
