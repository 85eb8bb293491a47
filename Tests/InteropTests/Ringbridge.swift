import Foundation
import LaboratorySupport
import TestSupport

/// The program under test.
enum Ringbridge {
    /// Its absolute path, which is the same on every host.
    static let program = URL(fileURLWithPath: BuiltProgram.path).path

    /// Runs it to its end and gives what it printed.
    @discardableResult
    static func run(_ arguments: [String]) throws -> String { try LaboratorySupport.run([program] + arguments) }
}
