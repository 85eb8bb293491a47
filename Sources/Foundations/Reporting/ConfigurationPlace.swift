/// A place in a configuration file.
public struct ConfigurationPlace: Sendable, Hashable, CustomStringConvertible {
    /// The file as the operator named it.
    public var file: String
    /// The line, from 1; nil where the whole file is meant.
    public var line: Int?

    /// Line `line` of `file`.
    public init(file: String, line: Int? = nil) {
        self.file = file
        self.line = line
    }

    /// `file:line`, as compilers write it.
    public var description: String { line.map { "\(file):\($0)" } ?? file }
}
