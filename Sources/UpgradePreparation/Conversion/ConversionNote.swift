import Configuration
import Reporting

/// What an operator must know about a conversion.
public struct ConversionNote: Sendable, Hashable, CustomStringConvertible {
    /// Why it is told, in the order of telling.
    public enum Kind: String, Sendable, Hashable, CaseIterable {
        /// It is another than in the old file.
        case changed
        /// corosync 3 has nothing like it.
        case leftOut
        /// The operator has to see to it.
        case toDo

        /// What stands above the notes of this kind.
        public var heading: String {
            switch self {
            case .changed: "Changed:"
            case .leftOut: "Left out, because corosync 3 has no counterpart:"
            case .toDo: "To do:"
            }
        }
    }

    /// Why it is told.
    public var kind: Kind
    /// Where it stands in the old file, with a line where there is one.
    public var place: ConfigurationPlace
    /// What, and why.
    public var text: String

    /// One line for a terminal. It names no file: all notes are of one.
    public var description: String { (place.line.map { "line \($0): \(text)" } ?? text).visible }
}
