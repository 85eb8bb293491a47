/// Turns the traceback of one of Ringbridge's scripts into a cause that an administrator can act on.
package enum PythonFailure {
    /// These report the state of the node, such as a full disk.
    private static let systemErrors: Set<Substring> = [
        "IOError", "OSError", "MemoryError", "PermissionError", "FileNotFoundError", "ImportError",
        "ModuleNotFoundError",
    ]
    private static let messageLimit = 200

    /// Nil unless `output` has a frame of a traceback. Its last two lines may have been joined.
    package static func explaining(_ output: String) -> String? {
        guard let frame = output.matches(of: #/File "([^"\n]{1,200})", line (\d{1,9})(?:, in (\S{1,100}))?/#).last
        else { return nil }
        // The quoted source is indented, and what the script has printed before may be flushed after the error.
        let lines = output[frame.range.upperBound...].split(whereSeparator: \.isNewline)
        guard let line = lines.first(where: { !$0.hasPrefix("  ") }) else { return nil }
        let error = line.drop { $0 == " " }
        let kind = error.prefix { $0 != ":" }
        // A message may quote a line of a configuration file.
        let text = (error.contains("passw") ? kind : error).prefix(messageLimit)
        let place = "line \(frame.2) of \(frame.3 ?? frame.1)"
        return systemErrors.contains(kind)
            ? "the node has stopped Ringbridge's script with \(text), in \(place)"
            : "Ringbridge's own script has crashed with \(text), in \(place); report that as a bug, "
                + "with the node's version of Python"
    }
}
