import Configuration
import Glibc
import Reporting

/// Writes a shell script that installs files on an upgraded node. It needs neither Ringbridge nor tar.
package enum AgentInstaller {
    package struct File: Sendable, Equatable {
        package var path: String
        package var mode: UInt16
        package var bytes: [UInt8]

        package init(_ path: String, mode: UInt16, bytes: [UInt8]) {
            self.path = path
            self.mode = mode
            self.bytes = bytes
        }
    }

    /// Where rgmanager has its agents, and where the wrapper looks for their copies.
    package static let oldAgents = "/usr/share/cluster"
    /// It always fails (Agents/confirm.sh), so that Pacemaker waits for a person, as fenced did.
    package static let confirmingAgent = "fence_confirm"
    package static let wrapper = File(
        "\(provider)/wrapper",
        mode: 0o755,
        bytes: Array(EmbeddedFiles.wrapper_sh.utf8)
    )
    private static let confirmation = File(
        "/usr/sbin/\(confirmingAgent)",
        mode: 0o755,
        bytes: Array(EmbeddedFiles.confirm_sh.utf8)
    )
    private static let provider = "/usr/lib/ocf/resource.d/rgmanager"
    private static let delimiter = "END-OF-FILE"
    private static let header = """
        #!/bin/sh
        # Installs the agents that cib.xml needs besides those of your distribution. Run it as root on each upgraded node.
        # DESTDIR names another root directory.
        set -eu
        umask 022

        # Usage: put MODE PATH < CONTENT
        put() {
            file=${DESTDIR:-}$2
            mkdir -p "${file%/*}"
            (umask 077 && cat > "$file.new")
            chmod "$1" "$file.new"
            sync "$file.new"
            mv -f "$file.new" "$file"
        }

        """

    /// Nil if `cib` needs no agent of ours. `root` is the outermost element of cluster.conf.
    static func text(for cib: PacemakerConfiguration, root: SourceElement) -> String? {
        var files: [File] = []
        if cib.uses(WrapperTranslation.agent) {
            files += [wrapper, File("\(oldAgents)/services.xml", mode: 0o600, bytes: Array(services(of: root).utf8))]
        }
        for companion in CompanionAgent.allCases where cib.uses(companion.agent) {
            files.append(File("\(provider)/\(companion.rawValue)", mode: 0o755, bytes: Array(companion.script.utf8)))
        }
        if cib.fenceDevices.contains(where: { $0.agent.type == confirmingAgent }) {
            files.append(confirmation)
        }
        return files.isEmpty ? nil : text(installing: files)
    }

    package static func text(installing files: [File]) -> String { header + files.map(command).joined() }

    /// Whether the script `text` has the path of `file`, but with another content or mode.
    package static func script(_ text: String, hasOtherVersionOf file: File) -> Bool {
        func has(_ part: String) -> Bool { text.withCString { strstr($0, part) != nil } }
        return !has(command(file)) && [" <<", "\n"].contains { has(" \(Shell.quoted(file.path))\($0)") }
    }

    /// A format for printf in which all but plain ASCII is in octal, because the bytes may have any encoding.
    package static func format(printing bytes: [UInt8]) -> String {
        let printable = UInt8(ascii: " ")...UInt8(ascii: "~")
        return bytes.enumerated().map { index, byte in
            let isOption = index == 0 && byte == UInt8(ascii: "-")
            if printable.contains(byte), !isOption, !"%\\'".utf8.contains(byte) { return String(Unicode.Scalar(byte)) }
            let digits = String(byte, radix: 8)
            return "\\" + String(repeating: "0", count: 3 - digits.count) + digits
        }.joined()
    }

    /// Plain text stays readable.
    private static func command(_ file: File) -> String {
        let put = "put \(String(file.mode, radix: 8)) \(Shell.quoted(file.path))"
        let newline = UInt8(ascii: "\n")
        let isText =
            file.bytes.last == newline
            && file.bytes.allSatisfy {
                (UInt8(ascii: " ")...UInt8(ascii: "~")).contains($0) || "\t\n".utf8.contains($0)
            }
            && !file.bytes.split(separator: newline).contains { $0.elementsEqual(delimiter.utf8) }
        guard isText else { return "\nprintf '\(format(printing: file.bytes))' | \(put)\n" }
        return "\n\(put) << '\(delimiter)'\n\(String(decoding: file.bytes, as: UTF8.self))\(delimiter)\n"
    }

    /// What agents can ask `ccs_tool` for: cluster.conf without the fencing and its passwords.
    private static func services(of root: SourceElement) -> String {
        var text = ""
        func write(_ element: SourceElement) {
            guard !["fence", "unfence", "fencedevices", "fence_devices"].contains(element.name) else { return }
            let attributes = element.attributes.sortedByKey.map { " \($0.key)=\"\(XMLText.attribute($0.value))\"" }
            text += "<\(element.name)\(attributes.joined())\(element.children.isEmpty ? "/" : "")>\n"
            guard !element.children.isEmpty else { return }
            element.children.forEach(write)
            text += "</\(element.name)>\n"
        }
        write(root)
        return text
    }
}
